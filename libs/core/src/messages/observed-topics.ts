/** Messages as Observables. All subscribers of a pattern share one handler, because each client of a route may be one. */
import { Observable, share } from 'rxjs';
import { OBSERVED_TOPIC } from '../channels/bus/own-topics.js';
import { starGlob } from '../channels/bus/topic-pattern.js';
import type { TopicHandler, TopicHandlers } from '../channels/bus/topic-handlers.js';
import type { ClusterMessage } from './cluster-message.js';

/** A message of `ClusterBus.observe()`. An `@Sse()` route can send it as it is. */
export interface ObservedMessage<Body = unknown> {
  /** The topic of the message. */
  readonly topic: string;
  /** Name of the sender, which may be this node. */
  readonly from: string;
  /** The body. The subscribers of a pattern share it. */
  readonly body: Body;
  /** What `@Sse()` sends: the body if it is a string or an object, and else its JSON. */
  readonly data: string | object;
}

type CreateHandler = (pattern: string, handle: (message: ClusterMessage) => void) => TopicHandler;

export class ObservedTopics {
  private readonly byPattern = new Map<string, Observable<ObservedMessage>>();
  private readonly completions = new Set<() => void>();
  private isClosed = false;

  constructor(
    private readonly handlers: TopicHandlers,
    private readonly createHandler: CreateHandler,
  ) {}

  observe(pattern: string): Observable<ObservedMessage> {
    return new Observable((subscriber) => {
      if (this.isClosed) return subscriber.complete();
      const messages = this.byPattern.getOrInsertComputed(pattern, () => this.listen(pattern).pipe(share()));
      return messages.subscribe(subscriber);
    });
  }

  close(): void {
    this.isClosed = true;
    for (const complete of this.completions) complete();
  }

  private listen(pattern: string): Observable<ObservedMessage> {
    return new Observable((subscriber) => {
      const handler = this.createHandler(pattern, ({ topic, from, body }) =>
        subscriber.next({ topic, from, body, data: dataOf(body) }),
      );
      // Under the pattern's own name, it would draw the requests for that topic.
      const remove = this.handlers.add({ ...handler, topic: OBSERVED_TOPIC, glob: starGlob(pattern) });
      const complete = (): void => subscriber.complete();
      this.completions.add(complete);
      return () => {
        this.completions.delete(complete);
        this.byPattern.delete(pattern);
        remove();
      };
    });
  }
}

/** Nest fails on a number or a boolean, and a browser ignores an event without data. */
function dataOf(body: unknown): string | object {
  if (typeof body === 'string' || (typeof body === 'object' && body !== null)) return body;
  return typeof body === 'bigint' ? body.toString() : JSON.stringify(body ?? null);
}
