/** The queue of an iterator in graphql-subscriptions has no limit. This one counts what waits in it, and ends its reads. */
import type { Logger } from '@nestjs/common';
import { PubSubEngine } from 'graphql-subscriptions';

const WAITING_MAX = 10_000;
const DONE = { value: undefined, done: true } as const;

/** Subscriptions of one iterator. */
export class IteratorEvents extends PubSubEngine {
  private waiting = 0;
  private dropped = 0;
  private hasEnded = false;
  private readonly reads = new Set<(result: typeof DONE) => void>();

  constructor(
    private readonly source: PubSubEngine,
    private readonly logger: Logger,
    private readonly options: object,
  ) {
    super();
  }

  publish(trigger: string, payload: unknown): Promise<void> {
    return this.source.publish(trigger, payload);
  }

  subscribe(trigger: string, onMessage: (payload: unknown) => unknown): Promise<number> {
    const listener = (payload: unknown): unknown => {
      if (this.waiting < WAITING_MAX) {
        this.waiting++;
        return onMessage(payload);
      }
      if (this.dropped++ === 0)
        this.logger.warn(`a subscriber of ${trigger} is too slow: events are dropped`);
      return undefined;
    };
    return this.source.subscribe(trigger, listener, this.options);
  }

  unsubscribe(id: number): void {
    this.source.unsubscribe(id);
  }

  override asyncIterableIterator<Payload>(
    triggers: string | readonly string[],
  ): ReturnType<typeof PubSubEngine.prototype.asyncIterableIterator<Payload>> {
    const events = super.asyncIterableIterator<Payload>(triggers);
    const next = events.next.bind(events);
    const [finish, fail] = [events.return.bind(events), events.throw.bind(events)];
    events.next = () => this.readEvent(next);
    events.return = () => this.endReads(finish);
    events.throw = (error: unknown) => this.endReads(() => fail(error));
    return events;
  }

  /** The library's iterator never answers a read just before or after its end, and a first read after it subscribes for good. */
  private readEvent<Payload>(next: () => Promise<IteratorResult<Payload>>): Promise<IteratorResult<Payload>> {
    if (this.hasEnded) return Promise.resolve(DONE);
    return new Promise((resolve, reject) => {
      this.reads.add(resolve);
      next().then((result) => {
        this.reads.delete(resolve);
        if (--this.waiting === 0) this.caughtUp();
        resolve(result);
      }, reject);
    });
  }

  /** A read that has its event already gets it first. */
  private endReads<Result>(end: () => Promise<Result>): Promise<Result> {
    this.hasEnded = true;
    return end().finally(() => {
      for (const resolve of this.reads) resolve(DONE);
      this.reads.clear();
    });
  }

  private caughtUp(): void {
    if (this.dropped > 0)
      this.logger.log(`a slow subscriber has caught up; it missed ${this.dropped} events`);
    this.dropped = 0;
  }
}
