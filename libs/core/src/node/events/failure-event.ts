/** The one event for errors that the cluster catches from the application's code. */
import { describeError } from '../../support/unknown-value.js';

/** The kind of code that threw. */
export type FailureSource =
  'job' | 'schedule' | 'message' | 'request' | 'listener' | 'leaderWork' | 'observable' | 'resolver';

/** Code of the application threw, and the cluster caught the error. Only the node that ran the code emits it. */
export class HandlerFailedEvent {
  readonly type = 'handlerFailed';
  constructor(
    /** What the code threw. */
    readonly error: unknown,
    /** The kind of that code. */
    readonly source: FailureSource,
    /** Name of the job or of the handler of schedules. For other sources, the method or function, as the log calls it. */
    readonly handler: string,
    /** What it worked on: the name of the schedule, the topic, the type of the event, or the key or pattern in the store. */
    readonly subject: string | undefined,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}

  /** Has the error as a text, for logs and streams. */
  toJSON(): object {
    const { type, error, source, handler, subject, at } = this;
    return { type, error: describeError(error), source, handler, subject, at };
  }
}

declare module './cluster-event.js' {
  interface ClusterEventMap {
    /** Code of the application threw. */
    readonly handlerFailed: HandlerFailedEvent;
  }
}
