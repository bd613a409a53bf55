/** Logs each limit of a guarantee once. Limits may appear later, for example when a server gets a replica. */
import { Once } from '../support/once.js';
import { TextLogger } from '../telemetry/text-logger.js';

/** A system with a guarantee, such as a `LeaseServer` or a `StoreEngine`. */
interface Guaranteed {
  readonly guarantee?: 'engine' | 'best-effort';
  readonly limits?: readonly string[];
}

export class LimitLog {
  private readonly logged = new Once<string>();
  private readonly logger: TextLogger;

  constructor(
    context: string,
    /** What has the guarantee, such as `redis-lease`. */
    private readonly subject: string,
  ) {
    this.logger = new TextLogger(context);
  }

  note({ guarantee = 'engine', limits = [] }: Guaranteed): void {
    for (const limit of limits)
      if (this.logged.isFirst(limit))
        this.logger.log(`the guarantee of ${this.subject} is ${guarantee}, with a limit: ${limit}`);
  }
}
