/** What warnings must say about single schedules. Only the engine has indexed ones, so a page of them is read when there is a reason. */
import type { Runtime } from '../../support/runtime.js';
import type { CronStatus, JobStatus } from './job-status.js';

const PAGE = 20;
/** Minimum interval of the reads for one handler, in milliseconds. */
const REST_MS = 5_000;

interface Sample {
  /** Why the page was last read; undefined after a read that has failed. */
  reason: string | undefined;
  restsUntil: number;
  page: readonly CronStatus[];
}

export class ScheduleSamples {
  private readonly samples = new Map<string, Sample>();

  constructor(
    private readonly status: JobStatus,
    private readonly runtime: Runtime,
    private readonly onlyFailing: boolean,
  ) {}

  /** The first schedules of a handler, as last read. They are read again when the reason has changed. */
  readPage(handler: string, reason: string): readonly CronStatus[] {
    const sample = this.samples.get(handler) ?? { reason: undefined, restsUntil: 0, page: [] };
    this.samples.set(handler, sample);
    if (sample.reason === reason || this.runtime.mono() < sample.restsUntil) return sample.page;
    sample.reason = reason;
    const query = [handler, this.onlyFailing, '', PAGE] as const;
    const own = this.status.schedules(...query);
    if (own.length > 0) return (sample.page = own);
    sample.restsUntil = this.runtime.mono() + REST_MS;
    // The regular reads of the index warn if the engine fails.
    this.status.listSchedules(...query).then(
      (page) => (sample.page = page.map((each) => ({ ...each, data: undefined }))),
      () => (sample.reason = undefined),
    );
    return sample.page;
  }

  forgetOthers(handlers: readonly { readonly name: string }[]): void {
    const names = new Set(handlers.map(({ name }) => name));
    for (const handler of this.samples.keys()) if (!names.has(handler)) this.samples.delete(handler);
  }
}
