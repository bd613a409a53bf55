/** An engine that refuses one kind of write still renews leases, so the node stays green. This makes it warn (N7). */
import type { StoreEngine } from './store-engine.js';
import { messageOf } from '../support/unknown-value.js';

export class Refusals {
  constructor(
    private readonly engine: Pick<StoreEngine, 'isRefusal'>,
    /** Raises the warning with its cause. Undefined lets it end. */
    readonly report: (cause: string | undefined) => void,
    private readonly reportUnanswered: (cause: string | undefined) => void,
  ) {}

  /** Settles like the request. An outage is not reported here, because the node's own requests notice it. */
  async watch<Answer>(request: Promise<Answer>): Promise<Answer> {
    try {
      return await request;
    } catch (error) {
      if (this.engine.isRefusal?.(error)) this.report(messageOf(error));
      throw error;
    }
  }

  /** Also warns of writes that keep failing for another reason. */
  async watchWrite<Answer>(request: Promise<Answer>): Promise<Answer> {
    try {
      const answer = await request;
      this.reportUnanswered(undefined);
      return answer;
    } catch (error) {
      (this.engine.isRefusal?.(error) ? this.report : this.reportUnanswered)(messageOf(error));
      throw error;
    }
  }

  /** The engine has taken something new. Other writes prove nothing, because a full engine takes them too. */
  noteRoom(): void {
    this.report(undefined);
  }
}
