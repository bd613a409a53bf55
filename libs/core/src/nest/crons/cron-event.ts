/** What a scheduled job receives, and the events about it. They are classes, so that handlers can name them as parameter types. */

/** One scheduled run of a job. Instants are wall clock times in milliseconds since 1970. */
export class ClusterTick {
  /** Identifies the tick on all nodes, such as `invoices@2026-11-30T02:00:00.000Z`. A repeated run has the same id. */
  readonly id: string;

  constructor(
    /** Name of the job. */
    readonly job: string,
    /** The instant at which the job was due. For a manual run: the time of the request. */
    readonly scheduledAt: number,
    /** Number of missed ticks that this run replaces; 100 stands for 100 or more. */
    readonly missed: number,
    /** 1, or more if an earlier run of this tick was interrupted. */
    readonly attempt: number,
    /** True for `ClusterCrons.run()`. */
    readonly isManual: boolean,
    /** Fencing token of the leader. Pass it to the resources that the job changes. */
    readonly token: number,
    /** Aborts when this node stops leading. Then throw, and the next leader repeats the tick. */
    readonly signal: AbortSignal,
  ) {
    this.id = `${job}@${new Date(scheduledAt).toISOString()}`;
  }
}

/** Ticks of a job did not run in time. The leader emits it. */
export class CronMissedEvent {
  readonly type = 'cronMissed';
  constructor(
    /** Name of the job. */
    readonly job: string,
    /** Number of ticks that do not run; 100 stands for 100 or more. */
    readonly missed: number,
    /** The instant of the first of them, in milliseconds since 1970. */
    readonly since: number,
    /** One run replaces them. */
    readonly isReplaced: boolean,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** A leader stopped leading, or died, while a job ran. The next leader emits it. */
export class CronInterruptedEvent {
  readonly type = 'cronInterrupted';
  constructor(
    /** Name of the job. */
    readonly job: string,
    /** The instant at which the job was due, in milliseconds since 1970. */
    readonly scheduledAt: number,
    /** Name of the node that ran it. */
    readonly node: string,
    /** The tick runs again. False with the guarantee `atMostOnce`. */
    readonly isRepeated: boolean,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

declare module '../events/cluster-event.js' {
  interface ClusterEventMap {
    /** Ticks of a job did not run in time. */
    readonly cronMissed: CronMissedEvent;
    /** A leader stopped while a job ran. */
    readonly cronInterrupted: CronInterruptedEvent;
  }
}
