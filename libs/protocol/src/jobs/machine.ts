/**
 * The inputs and effects with which one node claims, runs and records the ticks of a record (C2 to C5). The driver encodes the record,
 * executes the writes, and runs the method. The states of the record itself are in `states.ts`.
 */
import type { Instant } from '../instant.js';
import type { EndedRun } from './ended-runs.js';
import type { Claimant, CronRecord, StoredRun, JobChange, JobPlan, RunEnd } from './cron-record.js';

/** The register of a job with its decoded record. */
export interface JobRegister {
  /** The decoded value. */
  readonly record: CronRecord;
  /** Version of the last write. */
  readonly revision: number;
}

/** Configuration of a job on a node. All functions are called when they matter. */
export interface JobConfig {
  /** The schedule, and what happens to missed and interrupted ticks. A function finds it for a record; undefined: nothing runs. */
  readonly plan: JobPlan | ((record: CronRecord | undefined) => JobPlan | undefined);
  /** This node. */
  readonly self: () => Claimant;
  /** Whether this node is the one that runs the job, and work may begin. */
  readonly leads: () => boolean;
  /** Whether the node with this incarnation may still work on its run. */
  readonly isUp: (incarnation: string, run: StoredRun) => boolean;
  /** For how many milliseconds this node leaves a due tick to another one, if several may claim it. Default 0. */
  readonly delayMs?: ((record: CronRecord | undefined) => number) | undefined;
  /** Whether this change may be written now. Otherwise it is decided again. Default true. */
  readonly admits?: ((change: JobChange) => boolean) | undefined;
  /** Wall clock time since which the record has waited for a free slot. Default: it has not waited. */
  readonly waitedSince?: number;
  /** The register as this node knows it. It may be older than that of the leader. */
  readonly register: () => JobRegister | undefined;
}

/** The result of a write. */
export type JobOutcome =
  /** `register`: the register after the operation. */
  | { readonly type: 'done' | 'conflict'; readonly register: JobRegister | undefined }
  /** The write may have been executed. */
  | { readonly type: 'failed' }
  /** This node has left the cluster. */
  | { readonly type: 'left' };

/** Inputs of the machine. */
export type JobInput =
  /** The register, the leader or a member has changed. The job decides again with the next `tick`. */
  | { readonly type: 'changed' }
  | { readonly type: 'answered'; readonly outcome: JobOutcome }
  /** The method has ended, or did not begin. */
  | ({ readonly type: 'ended' } & Omit<RunEnd, 'run' | 'endedAt' | 'definitionId'>)
  | { readonly type: 'flush' }
  | { readonly type: 'tick' };

/** Effects that the driver must execute. */
export type JobEffect =
  /** Write the record if the register still has this revision; undefined: if it is absent. Ends with `answered`. */
  | {
      readonly type: 'write';
      /** The new record; null deletes it. */
      readonly record: CronRecord | null;
      readonly revision: number | undefined;
      /** The write records how a run ended. */
      readonly isResult: boolean;
      /** What the write adds to the history. */
      readonly runs: readonly EndedRun[];
    }
  /** These runs have ended on this node, but change the record no more. */
  | { readonly type: 'outdated'; readonly runs: readonly EndedRun[] }
  /** A quorum has stored this change. */
  | { readonly type: 'decided'; readonly change: JobChange; readonly runs: readonly EndedRun[] }
  /** Call the method. `revision` is that of the claim. Ends with `ended`. */
  | { readonly type: 'run'; readonly run: StoredRun; readonly record: CronRecord; readonly revision: number }
  /** Ask the method to stop. */
  | { readonly type: 'abort'; readonly reason: 'cancelled' | 'takenOver' | 'done' };

/** A job, as one node sees it. */
export interface JobMachine {
  /**
   * Handles one input, and returns the resulting effects in order. `now.wall` is the time that the schedule follows. Throws if the
   * record is invalid. The machine then tries again after a second.
   */
  step(input: JobInput, now: Instant): JobEffect[];
  /** Monotonic time in milliseconds by which `tick` must be stepped. */
  nextDeadline(): number;
  /** No run is under way, and the last result is recorded. */
  readonly isIdle: boolean;
  /** Wall clock time until which there is nothing to do, unless the record changes. Undefined if that depends on something else. */
  readonly dueAt: number | undefined;
}
