/** The messages between the leader and its deputies. */
import type { DeputyReport } from '@nest-cluster/protocol';

/** A request to the leader with a `DeputyRequest`. */
export const REPORT_TOPIC = 'nest-cluster:deputies';
/** The leader asks a deputy to report at once. */
export const RECALL_TOPIC = 'nest-cluster:recall';

/** Since when some node has had each method, by the clock of the cluster. */
export type MethodTimes = readonly (readonly [label: string, since: number])[];

export interface DeputyRequest extends DeputyReport {
  readonly incarnation: string;
  readonly kind: string;
  /** The token of the term that the report is about. */
  readonly token: number;
  /** Grows with each request of an incarnation. */
  readonly serial: number;
  /** A step down of the leader would restart the run of a job on this node (C14). */
  readonly hasJobRun: boolean;
  readonly times: MethodTimes;
}

export interface DeputyAnswer {
  readonly granted: readonly string[];
  readonly leaseMs: number;
  /** The leader waits for the deputy to end its work. */
  readonly isEnding: boolean;
  /** The leader wants to step down, so the deputy should end its work unless it runs a job. */
  readonly isDismissing: boolean;
  readonly deputies: readonly (readonly [label: string, name: string, incarnation: string])[];
  readonly times: MethodTimes;
}
