/** What a job is made of: the application's method, the parts of its node, and the receiver of its reports. */
import type {
  CronRecord,
  EndedRun,
  JobChange,
  JobOffer,
  JobPlan,
  SchedulerEffect,
} from '@nest-cluster/protocol';
import type { ClusterClock } from '../../coordination/cluster-clock.js';
import type { NodeLeadership } from '../../leadership/node-leadership.js';
import type { Declaration } from '../../methods/methods.js';
import type { JobSettings } from '../declaring/job-options.js';
import type { JobPlacement } from '../placing/job-placement.js';
import type { ClusterTick, CronFailedEvent } from '../declaring/tick-and-events.js';
import type { RecordCache } from '../storing/record-cache.js';
import type { Quarantine } from './quarantine.js';
import type { OwnerParts } from './run-owners.js';

export type Effect<Type> = Extract<SchedulerEffect, { readonly type: Type }>;

export interface TimerState {
  /** What the other nodes must know. */
  describe(): Pick<JobOffer, 'runningSince' | 'isStopped' | 'isBusy'>;
  /** Nest's shutdown waits for its runs, so they may outlast the handover. */
  readonly waitsForRun: boolean;
  /** A tick that waits longer for a leader is skipped, in milliseconds. */
  readonly threshold: number;
  /** Returns undefined while the ticks must wait. */
  adjustPlan(plan: JobPlan, record: CronRecord | undefined): JobPlan | undefined;
}

export interface JobMethod extends JobSettings {
  /** The names of the class and the method, for messages. */
  readonly label: string;
  /** With `@LeaderOnly()`: no other node than the leader of its election may run it. */
  readonly isLeaderOnly: boolean;
  /** A hash of the method's source, if it is a job without the option `name`. */
  readonly source?: string | undefined;
  /** What the decorators of the method share. */
  readonly declaration?: Declaration | undefined;
  /** When the method could first have been due on this node, in monotonic time. Default: when the job is made. */
  readonly since?: number | undefined;
  /** Set for a timer of Nest, whose times and state change at run time. */
  readonly timer?: TimerState | undefined;
  handle(tick: ClusterTick): unknown;
}

export interface JobParts extends OwnerParts {
  readonly records: Pick<
    RecordCache,
    | 'keysOf'
    | 'countsOf'
    | 'findKey'
    | 'isHeld'
    | 'peek'
    | 'readable'
    | 'readCurrent'
    | 'write'
    | 'change'
    | 'receiveWrites'
    | 'passWrites'
  > & {
    readonly index?: Pick<
      RecordCache['index'],
      'isActive' | 'backlogSince' | 'follow' | 'postpone' | 'passOn'
    >;
  };
  readonly placement: Pick<JobPlacement, 'offer' | 'findPlacement' | 'offersOf'>;
  /** The election of the method. */
  readonly leadership: NodeLeadership;
  readonly clock: ClusterClock;
  /** In maintenance mode the job starts no run, as on a node that is still starting (R9). */
  readonly holdsWork?: boolean;
  readonly quarantine: Quarantine;
  /** The time that a run gets to finish before an abort that can wait, in milliseconds. */
  readonly graceMs: number;
}

/** Receives what happens to the runs of a method. `id` identifies the job or schedule. */
export interface JobListener {
  decided(id: string, change: JobChange): void;
  /** An attempt has ended. `key` identifies the job or schedule. */
  ended?(key: string, run: EndedRun): void;
  /** These runs have ended without changing their record, so the history must store them separately. */
  outdated?(key: string, runs: readonly EndedRun[]): void;
  threw(event: CronFailedEvent): void;
  /** The record could not be read or written. It is tried again. */
  failed(id: string, error: unknown): void;
  /** A run is left to the named node, which is not up but may be blocked. */
  awaited(id: string, node: string): void;
  /** This process did not run for so many milliseconds, during a run. */
  blocked(id: string, ms: number): void;
}
