/**
 * Messages between applications over the bus (B1, B2). A bus frame is one byte that names the channel and the version,
 * followed by messages: a type byte, then the fields in a fixed order. Their order, and that of the types, is the
 * wire format.
 */
import type { ClusterErrorCode } from '@nest-cluster/protocol';
import type { EncodedParts } from './value-encoder.js';

/** How the node that handles a request was chosen. */
export type RequestRoute =
  | { readonly by: 'name' }
  /** Runs as leader work, or not at all (B3). */
  | { readonly by: 'leader' }
  | { readonly by: 'key'; readonly key: string };

/**
 * Bodies are encoded like store values. A received body is one text. `traceparent` names the sender's span as in W3C Trace Context, and is
 * empty without one.
 */
export type BusMessage =
  /** Has no answer. */
  | {
      readonly type: 'message';
      readonly topic: string;
      readonly traceparent: string;
      readonly body: EncodedParts;
    }
  | {
      readonly type: 'request';
      readonly id: number;
      readonly topic: string;
      readonly route: RequestRoute;
      readonly traceparent: string;
      readonly body: EncodedParts;
    }
  | { readonly type: 'answer'; readonly id: number; readonly body: EncodedParts }
  | { readonly type: 'failure'; readonly id: number; readonly failure: Failure }
  /** The requester has stopped waiting. */
  | { readonly type: 'abort'; readonly id: number }
  /** `count` messages of this topic were dropped, because the peer did not read. */
  | { readonly type: 'missed'; readonly topic: string; readonly count: number };

export type BusMessageOf<Type extends BusMessage['type']> = Extract<BusMessage, { type: Type }>;

/** Why a request failed. */
export interface Failure {
  readonly code: FailureCode;
  readonly reason: string;
  /** The error code that the handler threw, or the name of the leader; empty when there is none. */
  readonly detail: string;
}

export const FAILURES = [
  'CLUSTER_NO_HANDLER',
  'CLUSTER_BUSY',
  'CLUSTER_NOT_LEADER',
  'CLUSTER_HANDLER_FAILED',
] as const satisfies readonly ClusterErrorCode[];
export type FailureCode = (typeof FAILURES)[number];

export const TYPES: readonly BusMessage['type'][] = [
  'message',
  'request',
  'answer',
  'failure',
  'abort',
  'missed',
];
export const ROUTES: readonly RequestRoute['by'][] = ['name', 'leader', 'key'];

/** Limits of a topic and of a routing key, in bytes of UTF-8. */
export const TOPIC_BYTES_MAX = 255;
export const ROUTE_KEY_BYTES_MAX = 1_024;
/** Length of a `traceparent` of version 00, in bytes. */
export const TRACEPARENT_BYTES_MAX = 55;

/**
 * One frame goes to several peers, and may be written before there is a link. So it names its own version: the low bits of
 * its first byte count from this one.
 */
export const BUS_BASE_PROTOCOL = 5;
