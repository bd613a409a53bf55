/** What a scheduled job receives, and the events about it. They are classes, so that handlers can name them as parameter types. */
import { describeError } from '../../support/unknown-value.js';

/** One scheduled run of a job. Instants are wall clock times in milliseconds since 1970. */
export class ClusterTick<Data = unknown> {
  /** Identifies the tick on all nodes, such as `invoices@2026-11-30T02:00:00.000Z`. A repeated run has the same id. */
  readonly id: string;
  /** Name of the schedule, or of the job. */
  readonly name: string;
  /** The data of the schedule. */
  readonly data: Data;

  constructor(
    /** Name of the job, or of the handler of the schedule. */
    readonly job: string,
    /**
     * The instant at which the job was due. For a manual run, it is the time of the request. If `run()` brings forward a retry, or a
     * schedule with `at` or `delay`, the tick keeps its own time, which may lie in the future.
     */
    readonly scheduledAt: number,
    /** Number of missed ticks that this run replaces; 100 stands for 100 or more. */
    readonly missed: number,
    /** 1, or more if an earlier run of this tick threw or was interrupted. */
    readonly attempt: number,
    /** True for `ClusterCrons.run()`. */
    readonly isManual: boolean,
    /** Fencing token. It grows when another node takes over a run. Pass it to the resources that the job changes. */
    readonly token: number,
    /**
     * Aborts when this node must give up the run, after `timeoutMs`, and after `cancel()`. If you stop early, throw. A method that
     * returns also counts as stopped early if it may have noticed the abort, so its tick can be repeated although it has done all its work.
     * After `timeoutMs`, the run has failed even if it returns. A cancelled run is never repeated.
     */
    readonly signal: AbortSignal,
    schedule?: { readonly name: string; readonly data: Data },
    /** The name in `id`. While a deploy renames a job, all nodes use the former one. */
    recordedAs = job,
  ) {
    this.name = schedule?.name ?? job;
    this.data = schedule?.data as Data;
    this.id = `${schedule ? `${job}/${schedule.name}` : recordedAs}@${new Date(scheduledAt).toISOString()}`;
  }
}

/** Ticks of a job did not run in time. The node that runs the job emits it. */
export class CronMissedEvent {
  readonly type = 'cronMissed';
  constructor(
    /** Name of the job, or `handler/name` of a schedule. */
    readonly job: string,
    /** Number of ticks that do not run; 100 stands for 100 or more. */
    readonly missed: number,
    /** The instant of the first missed tick, in milliseconds since 1970. */
    readonly since: number,
    /** One run replaces the missed ticks. */
    readonly isReplaced: boolean,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** A node gave up a run, or died in it. The node that takes over emits it. */
export class CronInterruptedEvent {
  readonly type = 'cronInterrupted';
  constructor(
    /** Name of the job, or `handler/name` of a schedule. */
    readonly job: string,
    /** The instant at which the job was due, in milliseconds since 1970. */
    readonly scheduledAt: number,
    /** Name of the node that ran it. */
    readonly node: string,
    /** The tick runs again. False after its last attempt, and with the guarantee `atMostOnce`. */
    readonly isRepeated: boolean,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** A run threw, or exceeded its `timeoutMs`. The node that ran it emits it. If that is lost first, another one does so for a last attempt. */
export class CronFailedEvent {
  readonly type = 'cronFailed';
  constructor(
    /** Name of the job, or `handler/name` of a schedule. */
    readonly job: string,
    /** What the method threw. Another node has only its message. */
    readonly error: unknown,
    /** The instant at which the job was due, in milliseconds since 1970. */
    readonly scheduledAt: number,
    /** 1 for the first run of the tick. */
    readonly attempt: number,
    /** The tick gets another attempt. */
    readonly isRepeated: boolean,
    /** The data of the schedule. */
    readonly data: unknown,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}

  /** Returns the event with its error as a text, and without its data, for logs and streams. */
  toJSON(): object {
    const { type, job, error, scheduledAt, attempt, isRepeated, at } = this;
    return { type, job, error: describeError(error), scheduledAt, attempt, isRepeated, at };
  }
}

declare module '../../node/events/cluster-event.js' {
  interface ClusterEventMap {
    /** Ticks of a job did not run in time. */
    readonly cronMissed: CronMissedEvent;
    /** A run threw or timed out. */
    readonly cronFailed: CronFailedEvent;
    /** A leader stopped while a job ran. */
    readonly cronInterrupted: CronInterruptedEvent;
  }
}
