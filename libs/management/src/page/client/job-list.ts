/** The scheduled jobs, and a page of the schedules that were made at run time. Hidden if there are none. */
import type { SchedulesResponse } from '@nest-cluster/management';
import type { Api } from './api.js';
import type { Finding } from './diagnosis.js';
import { ask } from './dialog.js';
import { arrange, button, field, part, setText, show } from './dom.js';
import { counted, named } from './format.js';
import { fillJobRow, jobRow, type JobAction, type ShownJob } from './job-row.js';
import { attempt } from './toast.js';

const SCHEDULES_PER_PAGE = 10;

export class JobList {
  /** The page reports the first failure, before the nodes warn. */
  findings: readonly Finding[] = [];
  /** The cursors of the pages up to the current one. */
  private cursors: string[] = [];
  private nextCursor: string | null = null;
  private handler: string | undefined;
  private requests = 0;
  private shownRequest = 0;

  constructor(
    private readonly api: Api,
    private readonly changed: () => void,
  ) {
    part('schedules-failing').addEventListener('change', () => this.turnTo([]));
    part('schedules-previous').addEventListener('click', () => this.turnTo(this.cursors.slice(0, -1)));
    part('schedules-next').addEventListener(
      'click',
      () => this.nextCursor && this.turnTo([...this.cursors, this.nextCursor]),
    );
  }

  async load(): Promise<void> {
    const request = ++this.requests;
    const cursor = this.cursors.at(-1);
    const query = new URLSearchParams({
      limit: String(SCHEDULES_PER_PAGE),
      failing: String(field('schedules-failing').checked),
      ...(cursor && { cursor }),
      ...(this.handler && { handler: this.handler }),
    });
    const answers = await Promise.all([this.api.jobs(), this.api.schedules(query)]).catch(() => undefined);
    if (answers === undefined || request < this.shownRequest) return;
    this.shownRequest = request;
    const [jobs, page] = answers;
    for (const id of ['jobs', 'jobs-link']) show(part(id), jobs.length + page.handlers.length > 0);
    this.drawRows('job-list', 'crons', jobs);
    this.drawSchedules(page);
    const troubled = [
      ...[...jobs, ...page.schedules].filter(
        ({ failures, paused, state }) =>
          state === 'blocked' || (failures > 0 && !paused && state !== 'disabled'),
      ),
      ...page.handlers.filter(({ failing, isBlocked }) => failing > 0 || isBlocked),
    ].map(({ name }) => name);
    this.findings =
      troubled.length > 0
        ? [{ weight: 'warning', text: `Jobs that failed or cannot run: ${named(troubled)}.`, target: 'jobs' }]
        : [];
    this.changed();
  }

  private turnTo(cursors: string[]): void {
    this.cursors = cursors;
    this.nextCursor = null;
    void this.load();
  }

  private choose(handler: string): void {
    this.handler = this.handler === handler ? undefined : handler;
    this.turnTo([]);
  }

  private drawSchedules({ handlers, schedules, cursor }: SchedulesResponse): void {
    if (this.handler && !handlers.some(({ name }) => name === this.handler)) return this.choose(this.handler);
    this.nextCursor = cursor;
    show(part('schedules'), handlers.length > 0);
    show(part('schedules-previous'), this.cursors.length > 0);
    show(part('schedules-next'), cursor !== null);
    setText(part('schedules-page'), schedules.length > 0 ? `Page ${this.cursors.length + 1}` : 'None.');
    arrange(
      part('schedule-handlers'),
      handlers,
      ({ name }) => name,
      ({ name }) => button(name, () => this.choose(name)),
      (made, { name, schedules: count, running, failing, isBlocked }) => {
        const facts = [
          counted(count, 'schedule'),
          running && `${running} running`,
          failing && `${failing} failing`,
          isBlocked && 'blocked',
        ];
        setText(made, `${name}: ${facts.filter(Boolean).join(', ')}`);
        made.setAttribute('aria-pressed', String(name === this.handler));
      },
    );
    this.drawRows('schedule-list', 'schedules', schedules);
  }

  private drawRows(list: string, kind: string, jobs: readonly ShownJob[]): void {
    arrange(
      part(list),
      jobs,
      ({ name, recorded }) => `${recorded} ${name}`,
      ({ name }) => jobRow(name, (action) => this.act(kind, name, action)),
      (row, job) => fillJobRow(row, job, Date.now()),
    );
  }

  private async act(kind: string, name: string, action: JobAction): Promise<void> {
    const question = {
      title: `Delete ${name}?`,
      text: ['It does not run again. A current run is asked to stop.'],
      confirm: 'Delete',
    };
    if (action === 'cancel' && !(await ask(question))) return;
    const done = { run: 'runs now', pause: 'is paused', resume: 'is resumed', cancel: 'is deleted' }[action];
    await attempt(`${name} ${done}`, () => this.api.changeJob(kind, name, action));
    await this.load();
  }
}
