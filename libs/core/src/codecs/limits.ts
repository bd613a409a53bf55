/**
 * Every limit that a peer, or time, can reach on a link (W5). Excess input is dropped and counted before
 * memory is allocated for it.
 */

/**
 * Longest frame of the control plane, in bytes. Holds a push/pull of 4,096 members with names of maximum
 * length.
 */
export const FRAME_BYTES_MAX = 4 * 1024 * 1024;

/** Longest frame before the handshake is complete, in bytes. */
export const HANDSHAKE_FRAME_BYTES_MAX = 4 * 1024;

/** Time from the first packet of a new connection to the end of its handshake, in milliseconds. */
export const HANDSHAKE_TIMEOUT_MS = 10_000;

/** Time that a peer that was linked before has to decide about an offered connection, in milliseconds. Further ones wait meanwhile. */
export const OFFER_TIMEOUT_MS = 2_000;

/** Maximum number of incoming connections in their handshake. One more evicts the oldest. */
export const HANDSHAKES_PENDING_MAX = 256;

/** Maximum number of linked peers. */
export const LINKS_MAX = 4_096;

/** Maximum number of concurrent dials. Further ones are reported as unreachable, and retried later. */
export const DIALS_MAX = 1_024;

/** Maximum number of remembered address aliases. */
export const ALIASES_MAX = 1_024;

/** Maximum backlog for one slow peer, in bytes. Beyond it the link is closed. */
export const BACKLOG_BYTES_MAX = 16 * 1024 * 1024;

/** Time to flush a link before it is closed, in milliseconds. */
export const CLOSE_TIMEOUT_MS = 500;

/** Node name, in bytes of UTF-8. */
export const NAME_BYTES_MAX = 255;

/** `host:port`, in bytes. */
export const ADDRESS_BYTES_MAX = 300;

/** Cluster name, in bytes of UTF-8. */
export const CLUSTER_BYTES_MAX = 255;

/** Maximum number of features in a handshake, and the length of each in bytes. */
export const FEATURES_MAX = 32;
export const FEATURE_BYTES_MAX = 64;

/** Maximum number of claims in one message. */
export const CLAIMS_MAX = 16_384;

/** Longest reason in a failed request or a rejection, in bytes of UTF-8. Longer texts are cut. */
export const REASON_BYTES_MAX = 1_024;

/** Number of decoded nodes to cache. */
export const KNOWN_NODES_MAX = 8_192;

/** Length of an incarnation, in bytes. */
export const INCARNATION_BYTES = 16;
