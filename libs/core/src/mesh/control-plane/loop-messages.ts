/**
 * Messages between the main thread and the control loop, also when both share a thread. At most one `update` is in
 * flight. The next one waits for `acknowledged`, so no queue grows while the main thread is blocked.
 */
import type {
  Address,
  ClusterErrorCode,
  Eagerness,
  Incarnation,
  NodeEvent,
  VoterCommand,
} from '@nest-cluster/protocol';
import type { ClusterView, ControlPlaneCounters } from '../../backend/control-plane.js';
import type { Rejection } from '../links/rejections.js';
import type { ControlPlaneConfig } from './config.js';

/** Requests to the control loop and their replies. */
export interface LoopRequests {
  listen: { readonly argument: undefined; readonly result: ListenResult };
  counters: { readonly argument: undefined; readonly result: ControlPlaneCounters };
  leave: { readonly argument: undefined; readonly result: undefined };
  rejoin: { readonly argument: Pick<ControlPlaneConfig, 'name' | 'directory'>; readonly result: ClusterView };
  close: { readonly argument: undefined; readonly result: undefined };
}

export interface ListenResult {
  readonly view: ClusterView;
  /** The bound port. The advertised one may differ. */
  readonly port: number;
}

export type LoopRequest = {
  [Kind in keyof LoopRequests]: {
    readonly type: 'request';
    readonly id: number;
    readonly kind: Kind;
    readonly argument: LoopRequests[Kind]['argument'];
  };
}[keyof LoopRequests];

export type Command =
  | LoopRequest
  | { readonly type: 'start' }
  /** The process exits. The main thread waits until `sent` is 1. */
  | { readonly type: 'will'; readonly sent: Int32Array }
  | {
      readonly type: 'contacts';
      readonly addresses: readonly Address[];
      readonly isAnswer?: boolean;
      readonly isAnnounced?: boolean;
    }
  | VoterCommand
  | { readonly type: 'move'; readonly host: string }
  | { readonly type: 'stepDown' }
  | { readonly type: 'eagerness'; readonly eagerness: Eagerness }
  | { readonly type: 'expectHandover'; readonly leader: Incarnation }
  | { readonly type: 'standBack'; readonly isOn: boolean }
  | { readonly type: 'workEnded'; readonly token: number }
  /** The latest `update` was processed. */
  | { readonly type: 'acknowledged' };

export type LoopReport =
  | { readonly type: 'reply'; readonly id: number; readonly result: unknown }
  | {
      readonly type: 'refusal';
      readonly id: number;
      readonly code: ClusterErrorCode | undefined;
      readonly message: string;
    }
  | { readonly type: 'update'; readonly update: Update };

/** What changed since the last update. */
export interface Update {
  readonly view: ClusterView;
  readonly events: readonly NodeEvent[];
  readonly rejections: readonly Rejection[];
}

/** The control loop's end of the message port. */
export interface ReportPort {
  postMessage(report: LoopReport): void;
}
