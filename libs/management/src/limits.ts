/** Limits for input. The calls enforce them, and the OpenAPI document contains them. */
export { RUN_CURSOR, TTL_MS_MAX } from '@nest-cluster/core/internal';

export const KEYS_PER_PAGE = 100;
export const KEYS_PER_PAGE_MAX = 1_000;
/** The store's limit, in bytes. A character has at least one. */
export const KEY_CHARS_MAX = 512;
/** The limit for names of groups, in bytes. A character has at least one. */
export const GROUP_CHARS_MAX = 512;
/** Maximum length of `host:port`, in characters. */
export const ADDRESS_CHARS_MAX = 300;
/** Maximum length of a node's name, in bytes. A character has at least one. */
export const NODE_NAME_CHARS_MAX = 200;
/** Maximum depth of JSON, as in the store. */
export const DEPTH_MAX = 64;
/** The same for JSON with types, in which a map takes three levels. The store checks the value. */
export const TYPED_DEPTH_MAX = 3 * DEPTH_MAX + 1;
export const ACKS = ['local', 'quorum', 'all'] as const;
export const JOB_STATES = [
  'scheduled',
  'running',
  'retrying',
  'failed',
  'blocked',
  'paused',
  'stopped',
  'disabled',
] as const;
export const RUN_PERIODS = ['hour', 'day', 'week', 'month'] as const;
export const CURSOR = /^[A-Za-z0-9_-]*$/;
export const SEPARATORS = /^[ -~]{1,8}$/;
/** All of these are safe integers. */
export const REVISION_TAG = /^"([0-8]?[0-9]{1,15})"$/;
