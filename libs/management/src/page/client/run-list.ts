/** The history of runs, filtered by name, handler, result and period. */
import type { RunsResponse } from '@nest-cluster/management';
import type { Api } from './api.js';
import { arrange, button, element, menu, part, setText, show } from './dom.js';
import { dateTime, named } from './format.js';
import { ResultChart } from './result-chart.js';
import { addressOf, bindField, parameterOf, setParameters } from './route.js';
import { RESULT_SIGNS, RUN_COLUMNS, runRow } from './run-row.js';

const RUNS_PER_PAGE = 50;
const PERIOD_HOURS: Readonly<Record<string, number>> = { hour: 1, day: 24, week: 7 * 24, month: 30 * 24 };
const FILTERS = ['name', 'handler', 'result'] as const;

export class RunList {
  private readonly chart: ResultChart;
  /** The address that `cursors` belong to. */
  private address = '';
  /** The cursors of the pages up to the current one. */
  private cursors: string[] = [];
  private next: string | null = null;
  private request: Promise<unknown> | undefined;

  constructor(private readonly api: Api) {
    this.chart = new ResultChart(api);
    bindField('history-name', 'runs', 'name');
    for (const name of ['handler', 'period'])
      menu(`history-${name}`).addEventListener('change', () =>
        setParameters({ [name]: menu(`history-${name}`).value }),
      );
    part('history-newer').addEventListener('click', () => void this.load(this.cursors.slice(0, -1)));
    part('history-older').addEventListener(
      'click',
      () => this.next && void this.load([...this.cursors, this.next]),
    );
    part('history-columns').append(...RUN_COLUMNS.map((title) => element('th', { scope: 'col' }, title)));
  }

  /** A slow search is not repeated before it has ended. */
  refresh(): void {
    const isNew = location.hash !== this.address;
    this.address = location.hash;
    if (isNew || this.request === undefined) void this.load(isNew ? [] : this.cursors);
  }

  /** `methods`: the names of the jobs and handlers. */
  drawFilters(methods: readonly string[]): void {
    arrange(
      part('history-results'),
      ['', ...Object.keys(RESULT_SIGNS)],
      String,
      (result) => button(result || 'all', () => setParameters({ result })),
      (made, result) => made.setAttribute('aria-pressed', String(result === parameterOf('result'))),
    );
    arrange(
      menu('history-handler'),
      [...new Set(['', ...methods, parameterOf('handler')])],
      String,
      (value) => element('option', { value }, value || 'All jobs and handlers'),
      () => undefined,
    );
    for (const name of ['handler', 'period'])
      if (menu(`history-${name}`).value !== parameterOf(name))
        menu(`history-${name}`).value = parameterOf(name);
  }

  private async load(cursors: string[]): Promise<void> {
    const request = (this.request = this.search(cursors.at(-1)).catch(String));
    const page = await request;
    if (request !== this.request) return;
    this.request = undefined;
    this.cursors = cursors;
    if (typeof page !== 'string') return this.draw(page);
    this.drawRows({ runs: [], cursor: null });
    show(part('history-none'), false);
    setText(part('history-text'), `The runs cannot be read: ${page}`);
  }

  /** The log and the other views show a schedule as `handler/name`, so that form is found too. */
  private async search(cursor: string | undefined): Promise<RunsResponse> {
    const hours = PERIOD_HOURS[parameterOf('period')];
    const query = {
      ...Object.fromEntries(FILTERS.filter(parameterOf).map((name) => [name, parameterOf(name)])),
      ...(hours && { since: String(Date.now() - hours * 3_600_000) }),
      ...(cursor && { cursor }),
      limit: String(RUNS_PER_PAGE),
    };
    const page = await this.api.runs(query);
    const [, handler, name] = /^([^/]+)\/(.+)$/s.exec(parameterOf('name')) ?? [];
    if (page.runs.length > 0 || !handler || !name) return page;
    const other = await this.api.runs({ ...query, handler, name });
    return other.runs.length > 0 ? other : page;
  }

  private draw(page: RunsResponse): void {
    const { runs, keptSince, notKept } = page;
    setText(part('history-text'), keptSince === null ? '' : `Complete since ${dateTime(keptSince)}.`);
    show(part('history-off'), keptSince === null || notKept.length > 0);
    setText(
      part('history-unkept'),
      `No history is kept${notKept.length > 0 ? ` for ${named(notKept)}` : ''}.`,
    );
    show(part('history-none'), runs.length === 0);
    part('history-pending').setAttribute(
      'href',
      addressOf('jobs', { handler: parameterOf('handler'), search: parameterOf('name') }),
    );
    this.drawRows(page);
    void this.chart.refresh(parameterOf('handler'), parameterOf('period') || choosePeriod(keptSince));
  }

  private drawRows({ runs, cursor }: Pick<RunsResponse, 'runs' | 'cursor'>): void {
    this.next = cursor;
    show(part('history-table'), runs.length > 0);
    show(part('history-newer'), this.cursors.length > 0);
    show(part('history-older'), cursor !== null);
    arrange(
      part('history-rows'),
      runs,
      (run) =>
        JSON.stringify([run.handler, run.name, run.scheduledAt, run.startedAt, run.attempt, run.result]),
      runRow,
      () => undefined,
    );
  }
}

/** A young history would fill only one bar of a week. */
function choosePeriod(keptSince: number | null): string {
  const hours = Math.round((Date.now() - (keptSince ?? 0)) / 60_000) / 60;
  return ['hour', 'day'].find((period) => hours <= Number(PERIOD_HOURS[period])) ?? 'week';
}
