/** The jobs, and a page of the schedules that were made at run time, filtered by state, name and handler. */
import type { ScheduleCountsResponse, SchedulesResponse } from '@nest-cluster/management/internal';
import type { Api } from './api.js';
import type { Finding } from './diagnosis.js';
import { arrange, button, field, part, setText, show } from './dom.js';
import { counted, named, quantity } from './format.js';
import { HandlerList } from './handler-list.js';
import { areMany, countOf, isInState, queryOf, type JobFilter } from './job-filter.js';
import { fillJobRow, jobRow, kindOf, type ShownJob } from './job-row.js';
import { JobSelection } from './job-selection.js';
import { addressOf, bindField, currentView, parameterOf, setParameters } from './route.js';
import { showToast } from './toast.js';

const SCHEDULES_PER_PAGE = 50;
const PAGE_MAX = 1_000;
/** Each selected schedule takes a request of its own. */
const SELECTED_MAX = 10_000;
const FINDINGS_MAX = 3;
const STATES = [
  '',
  'failed',
  'retrying',
  'blocked',
  'due',
  'running',
  'scheduled',
  'paused',
  'stopped',
  'disabled',
];

export class JobList {
  /** The page reports the first failure, before the nodes warn. */
  findings: readonly Finding[] = [];
  private readonly selection: JobSelection;
  private readonly handlers: HandlerList;
  private counts: ScheduleCountsResponse | undefined;
  private jobs: readonly ShownJob[] = [];
  private page: SchedulesResponse = { handlers: [], schedules: [], cursor: null };
  /** The filters as a query. */
  private filter = '';
  /** The cursors of the pages up to the current one. */
  private cursors: string[] = [];
  private requests = 0;
  private shownRequest = 0;
  private openRequests = 0;

  constructor(
    private readonly api: Api,
    private readonly changed: () => void,
  ) {
    this.selection = new JobSelection(api, () => void this.load());
    this.handlers = new HandlerList(api, () => void this.load());
    bindField('job-search', 'jobs', 'search');
    part('schedules-previous').addEventListener('click', () => this.turnTo(this.cursors.slice(0, -1)));
    part('schedules-next').addEventListener(
      'click',
      () => this.page.cursor && this.turnTo([...this.cursors, this.page.cursor]),
    );
    part('select-matching').addEventListener('click', () => void this.selectMatching());
    part('select-shown').addEventListener('change', () => {
      if (field('select-shown').checked) this.selection.selectJobs(this.shown, true);
      else this.selection.clear();
      this.draw();
    });
  }

  /** The names of the jobs and handlers that can have a history. */
  get methods(): readonly string[] {
    return [...this.page.handlers, ...this.jobs].map(({ name }) => name);
  }

  /** A slow search is not repeated before it has ended. */
  refresh(): void {
    if (this.openRequests === 0 || this.readFilter() !== this.filter) void this.load();
  }

  private async load(): Promise<void> {
    const request = ++this.requests;
    const isOpen = currentView() === 'jobs';
    this.takeFilter();
    this.openRequests++;
    try {
      const [jobs, page, counts] = await Promise.all([
        this.api.jobs(),
        this.readPage(isOpen ? SCHEDULES_PER_PAGE : 1, this.cursors.at(-1)),
        // The list is useful without the counts.
        isOpen ? this.api.scheduleCounts(parameterOf('handler')).catch(() => undefined) : undefined,
      ]);
      if (request < this.shownRequest) return;
      this.shownRequest = request;
      this.jobs = jobs;
      this.page = page;
      this.counts = counts ?? this.counts;
    } catch (error) {
      show(part('jobs'), true);
      return setText(part('job-count'), `This list may be outdated: ${String(error)}`);
    } finally {
      this.openRequests--;
    }
    // The counts decide how the filter asks.
    if (this.readFilter() !== this.filter) return this.load();
    this.noteTrouble();
    this.draw();
    this.changed();
  }

  private get matchingJobs(): readonly ShownJob[] {
    const [state, search] = [parameterOf('state'), parameterOf('search').toLowerCase()];
    if (parameterOf('handler')) return [];
    return this.jobs.filter((job) => isInState(job, state) && job.name.toLowerCase().includes(search));
  }

  private get shown(): readonly ShownJob[] {
    return [...this.matchingJobs, ...this.page.schedules];
  }

  private get pausedHandlers(): readonly string[] {
    return this.page.handlers.filter(({ isPaused }) => isPaused).map(({ name }) => name);
  }

  private readFilter(): string {
    if (currentView() !== 'jobs') return '';
    const filter: JobFilter = {
      state: parameterOf('state'),
      search: parameterOf('search'),
      handler: parameterOf('handler'),
    };
    return queryOf(filter, areMany(this.counts));
  }

  /** A new filter ends the selection, so no action hits what the operator no longer sees. */
  private takeFilter(): void {
    const filter = this.readFilter();
    if (filter === this.filter) return;
    this.filter = filter;
    this.cursors = [];
    this.page = { ...this.page, schedules: [], cursor: null };
    this.shownRequest = this.requests;
    this.selection.clear();
  }

  private readPage(limit: number, cursor: string | undefined): Promise<SchedulesResponse> {
    return this.api.schedules(
      new URLSearchParams(`${this.filter}&limit=${limit}${cursor ? `&cursor=${cursor}` : ''}`),
    );
  }

  private async selectMatching(): Promise<void> {
    const { filter } = this;
    const all = [...this.matchingJobs];
    try {
      for (let cursor: string | null = ''; cursor !== null;) {
        if (all.length >= SELECTED_MAX) {
          showToast(`More match, but only ${quantity(all.length)} are selected.`, 'failed');
          break;
        }
        const page = await this.readPage(PAGE_MAX, cursor);
        if (filter !== this.filter) return;
        all.push(...page.schedules);
        cursor = page.cursor;
      }
    } catch (error) {
      return showToast(String(error), 'failed');
    }
    this.selection.selectJobs(all, true);
    this.draw();
  }

  private noteTrouble(): void {
    const { handlers } = this.page;
    const failed = this.jobs.filter(({ failures, state }) => failures > 0 && state !== 'disabled');
    const troubled = new Set([
      ...failed,
      ...this.jobs.filter(({ state }) => state === 'blocked'),
      ...handlers.filter(({ failing, isBlocked }) => failing > 0 || isBlocked),
    ]);
    setText(part('jobs-alerts'), String(troubled.size || ''));
    const sentences = [
      ...failed.map(
        ({ name, history, paused }) =>
          `The ${paused ? 'paused ' : ''}job ${name} failed: ${history[0]?.error ?? 'its node went down'}`,
      ),
      ...handlers
        .filter(({ failing }) => failing > 0)
        .map(({ name, failing }) => `${counted(failing, 'schedule')} of ${name} failed`),
    ].map((sentence) => sentence.replace(/(?<![\s.])[\s.]*$/, '.'));
    if (sentences.length > FINDINGS_MAX)
      sentences.splice(FINDINGS_MAX, Infinity, `${sentences.length - FINDINGS_MAX} more failed.`);
    // A job that is retried, or runs again, is not in the state `failed`.
    const target = failed.every((job) => isInState(job, 'failed')) ? 'failedJobs' : 'jobs';
    const findings: Finding[] =
      sentences.length > 0 ? [{ weight: 'warning', text: sentences.join(' '), target }] : [];
    const paused = this.pausedHandlers;
    if (paused.length > 0)
      findings.push({
        weight: 'note',
        text: `The schedules of ${named(paused)} are paused.`,
        target: 'jobs',
      });
    this.findings = findings;
  }

  private turnTo(cursors: string[]): void {
    this.cursors = cursors;
    this.page = { ...this.page, cursor: null };
    void this.load();
  }

  private draw(): void {
    if (currentView() !== 'jobs') return;
    const { jobs, matchingJobs } = this;
    this.drawFilters();
    setText(
      part('job-count'),
      jobs.length === 0
        ? 'No node has a method with @ClusterCron().'
        : `${matchingJobs.length} of ${jobs.length} shown`,
    );
    show(part('jobs'), matchingJobs.length > 0 || this.page.handlers.length === 0);
    this.drawRows('job-list', matchingJobs);
    this.drawSchedules(this.page);
    this.selection.drawBar(this.shown);
  }

  private drawFilters(): void {
    const handler = parameterOf('handler');
    const jobs = handler ? [] : this.jobs;
    const handlers = this.page.handlers.filter(({ name }) => !handler || name === handler);
    arrange(
      part('job-states'),
      STATES,
      String,
      (state) => button(state || 'all', () => setParameters({ state })),
      (made, state) => {
        const { count, isLowerBound } = this.counts ? countOf(state, jobs, handlers, this.counts) : {};
        const number = count === undefined ? '' : ` ${quantity(count)}${isLowerBound ? '+' : ''}`;
        setText(made, `${state || 'all'}${number}`);
        made.setAttribute('title', isLowerBound ? 'At least so many. Not all schedules were counted.' : '');
        made.setAttribute('aria-pressed', String(state === parameterOf('state')));
        made.classList.toggle('bad', Boolean(count) && ['failed', 'blocked'].includes(state));
      },
    );
    field('job-search').placeholder = areMany(this.counts) ? 'handler/name…' : 'Filter by name';
  }

  private drawSchedules({ handlers, schedules, cursor }: SchedulesResponse): void {
    const handler = parameterOf('handler');
    if (handler && !handlers.some(({ name }) => name === handler))
      return setParameters({ handler: '' }, 'replaceState');
    show(part('select-matching'), cursor !== null || this.cursors.length > 0);
    show(part('schedules'), handlers.length > 0);
    show(part('schedules-previous'), this.cursors.length > 0);
    show(part('schedules-next'), cursor !== null);
    const nothing =
      cursor === null ? 'No schedule matches.' : 'None of these schedules matches. Next searches on.';
    const some =
      parameterOf('state') === 'due' ? 'These have waited longest.' : `Page ${this.cursors.length + 1}`;
    setText(part('schedules-page'), schedules.length > 0 ? some : nothing);
    show(part('schedules-past'), parameterOf('search') !== '');
    part('schedules-past').setAttribute('href', addressOf('runs', { handler, name: parameterOf('search') }));
    this.handlers.draw(handlers, this.counts);
    this.drawRows('schedule-list', schedules);
  }

  private drawRows(list: string, jobs: readonly ShownJob[]): void {
    const { selection, page } = this;
    const select = (job: ShownJob, isSelected: boolean): void => {
      selection.selectJobs([job], isSelected);
      selection.drawBar(this.shown);
    };
    arrange(
      part(list),
      jobs,
      ({ name }) => name,
      (job) =>
        jobRow(
          job.name,
          (action) => selection.changeJob(job, action),
          (isSelected) => select(job, isSelected),
        ),
      (row, job) =>
        fillJobRow(row, job, Date.now(), {
          isSelected: selection.has(job),
          handler: page.handlers.find(
            ({ name }) => kindOf(job) === 'schedules' && job.name.startsWith(`${name}/`),
          ),
        }),
    );
  }
}
