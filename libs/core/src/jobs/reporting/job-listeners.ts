/** Brings the events of schedules to the listeners of their handler, and all failed runs to the listeners of errors. */
import { Inject, Injectable } from '@nestjs/common';
import type { EventDispatcher } from '../../node/events/event-dispatcher.js';
import { HandlerExplorer } from '../../node/events/handler.explorer.js';
import { OWN_EVENTS } from '../../node/tokens.js';
import { CronJobs } from '../running/cron-jobs.js';
import { handlerKeyOf, keyOf } from '../storing/keys-and-encoding.js';

@Injectable()
export class JobListeners {
  constructor(
    @Inject(CronJobs) private readonly jobs: CronJobs,
    @Inject(OWN_EVENTS) events: EventDispatcher,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
  ) {
    explorer.registerAliases((event) => ('job' in event ? this.findHandler(event.job) : undefined));
    events.subscribe('cronFailed', ({ job, error }) => {
      const handler = this.findHandler(job);
      if (handler === undefined) events.emitFailure(error, 'job', job);
      else events.emitFailure(error, 'schedule', handler, job.slice(handler.length + 1));
    });
  }

  /** Returns the handler in the id of a schedule. Returns undefined for a job, whose name may also contain a slash. */
  private findHandler(id: string): string | undefined {
    const { all } = this.jobs;
    const [handler = id] = id.split('/', 1);
    return handler !== id && all.has(handlerKeyOf(handler)) && !all.has(keyOf(id)) ? handler : undefined;
  }
}
