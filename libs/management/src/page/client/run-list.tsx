/** The history of runs, filtered by name, handler, result and period. */
import type { RunsResponse } from '@nest-cluster/management/internal';
import type { Api } from './api.js';
import { arrange, button, element, field, menu, part, setText, show } from './dom.js';
import { dateTime, named } from './format.js';
import { ResultChart } from './result-chart.js';
import { addressOf, bindField, parameterOf, setParameters } from './route.js';
import { RESULT_SIGNS, RUN_COLUMNS, runRow } from './run-row.js';

const RUNS_PER_PAGE = 50;
const PERIOD_HOURS: Readonly<Record<string, number>> = { hour: 1, day: 24, week: 7 * 24, month: 30 * 24 };
const GIVEN_UP = 'given up';
/** A search may read thousands of runs, so the page rests so many times as long before it repeats one. */
const REST_FACTOR = 20;
const REST_MAX_MS = 60_000;

type FoundRuns = RunsResponse & { readonly isWholeName?: boolean };

export class RunList {
  private readonly chart: ResultChart;
  /** The address that `cursors` belong to. */
  private address = '';
  /** The cursors of the pages up to the current one. */
  private cursors: string[] = [];
  private next: string | null = null;
  private request: Promise<unknown> | undefined;
  private restsUntil = 0;

  constructor(private readonly api: Api) {
    this.chart = new ResultChart(api);
    bindField('history-name', 'runs', 'name');
    for (const name of ['handler', 'period'])
      menu(`history-${name}`).addEventListener('change', () =>
        setParameters({ [name]: menu(`history-${name}`).value }),
      );
    part('history-contains').addEventListener('change', () =>
      setParameters({ part: field('history-contains').checked ? 'true' : '' }),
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
    if (isNew || (this.request === undefined && performance.now() >= this.restsUntil))
      void this.load(isNew ? [] : this.cursors);
  }

  /** `methods`: the names of the jobs and handlers. */
  drawFilters(methods: readonly string[]): void {
    arrange(
      part('history-results'),
      ['', ...Object.keys(RESULT_SIGNS), GIVEN_UP],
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
    const begunAt = performance.now();
    const request = (this.request = this.search(cursors.at(-1)).catch(String));
    const page = await request;
    if (request !== this.request) return;
    this.request = undefined;
    this.cursors = cursors;
    const mayScan =
      typeof page !== 'string' && (parameterOf('name') !== '' || parameterOf('result') === GIVEN_UP);
    this.restsUntil = mayScan
      ? begunAt + Math.min(REST_FACTOR * (performance.now() - begunAt), REST_MAX_MS)
      : 0;
    if (typeof page !== 'string') return this.draw(page);
    this.drawRows({ runs: [], cursor: null });
    show(part('history-none'), false);
    setText(part('history-text'), `The runs cannot be read: ${page}`);
  }

  /** A whole name comes first, because it is found at any age. The log and the other views show it as `handler/name`. */
  private async search(cursor: string | undefined): Promise<FoundRuns> {
    const [text, result] = [parameterOf('name'), parameterOf('result')];
    const hours = PERIOD_HOURS[parameterOf('period')];
    const query = {
      ...(parameterOf('handler') && { handler: parameterOf('handler') }),
      ...(result === GIVEN_UP ? { givenUp: 'true' } : result && { result }),
      ...(hours && { since: String(Date.now() - hours * 3_600_000) }),
      ...(cursor && { cursor }),
      limit: String(RUNS_PER_PAGE),
    };
    const search = text.trim();
    const [, handler, name] = /^([^/]+)\/(.+)$/s.exec(search) ?? [];
    const names = [...new Set([text, search])].map((each): Record<string, string> => ({ name: each }));
    if (handler && name) names.push({ handler, name });
    for (const whole of search && !parameterOf('part') ? names : []) {
      const page = await this.api.runs({ ...query, ...whole });
      if (page.runs.length > 0) return { ...page, isWholeName: true };
    }
    return this.api.runs({ ...query, ...(search && { search }) });
  }

  private draw(page: FoundRuns): void {
    const { runs, keptSince, notKept, searchedSince, isWholeName = false } = page;
    const sentences = [
      parameterOf('name') && !isWholeName && `Names that contain “${parameterOf('name').trim()}”.`,
      searchedSince && `Searched back to ${dateTime(searchedSince)}. Older searches on.`,
      keptSince !== null && keptSince > (searchedSince ?? -1) && `Complete since ${dateTime(keptSince)}.`,
    ];
    setText(part('history-text'), sentences.filter(Boolean).join(' '));
    field('history-contains').checked = parameterOf('part') !== '';
    show(part('history-part'), isWholeName || parameterOf('part') !== '');
    show(part('history-off'), keptSince === null || notKept.length > 0);
    setText(
      part('history-unkept'),
      `No history is kept${notKept.length > 0 ? ` for ${named(notKept)}` : ''}.`,
    );
    show(part('history-none'), runs.length === 0 && searchedSince === undefined);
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
        JSON.stringify([
          run.handler,
          run.name,
          run.scheduledAt,
          run.startedAt,
          run.attempt,
          run.result,
          run.isGivenUp,
          run.durationMs,
        ]),
      runRow,
      () => undefined,
    );
    // The names get the room of empty columns.
    for (const at of RUN_COLUMNS.keys()) {
      const cells = Array.from(
        part('history-table').querySelectorAll<HTMLElement>(`tr > :nth-child(${at + 1})`),
      );
      const isUsed = cells.slice(1).some(({ textContent }) => textContent);
      for (const cell of cells) show(cell, isUsed);
    }
  }
}

/** A young history would fill only one bar of a week. */
function choosePeriod(keptSince: number | null): string {
  const hours = Math.round((Date.now() - (keptSince ?? 0)) / 60_000) / 60;
  return ['hour', 'day'].find((period) => hours <= Number(PERIOD_HOURS[period])) ?? 'week';
}
