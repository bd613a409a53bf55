/** Why a node aborts a run, and what that makes of the run. The application sees only the error in `signal.reason`. */
import type { RunResult } from '@nest-cluster/protocol';

export const ABORT_RESULTS = {
  /** The record shows that the run was cancelled, runs on another node, or has succeeded there. */
  cancelled: 'interrupted',
  takenOver: 'interrupted',
  done: 'interrupted',
  /** The run has scheduled its own name after it was cancelled or given up. */
  renewalRefused: 'interrupted',
  timeout: 'failed',
  /** The node shuts down, or its leader steps down. */
  stopped: 'moved',
  /** The run itself has begun that shutdown, and would stop one node after the other (C7). */
  closedNode: 'interrupted',
  /** A lease, session or lock was late (C18). That is counted if the run seems to be the cause, or must not begin twice. */
  lapse: 'moved',
  countedLapse: 'interrupted',
  /** The lock of the method has reached `holdMaxMs`, or is gone (C19). */
  lockLost: 'failed',
  /** The work has changed while the run waited for its lock or rate limit, or its claim is in doubt. */
  withdrawn: 'postponed',
  tickWithdrawn: 'notStarted',
  unconfirmed: 'postponed',
} as const satisfies Record<string, Exclude<RunResult, 'done'>>;

export type AbortReason = keyof typeof ABORT_RESULTS;

/** After these, the next attempt does not wait until the method has ended. */
export const UNAWAITED: readonly AbortReason[] = ['takenOver', 'done', 'timeout', 'lapse', 'countedLapse'];
