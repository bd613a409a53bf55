/** The results of the kept runs over time, as stacked bars. */
import type { RunCountsResponse } from '@nest-cluster/management/internal';
import type { Api } from './api.js';
import { element, part, setText, show } from './dom.js';
import { dateTime, duration, quantity } from './format.js';
import { RESULT_SIGNS } from './run-row.js';

type Step = RunCountsResponse['steps'][number];

const RESULTS = Object.keys(RESULT_SIGNS) as (keyof typeof RESULT_SIGNS)[];
/** The engine may count millions of rows, so the pause is this many times as long as the last request, and at least `PAUSE_MS`. */
const PAUSE_FACTOR = 100;
const PAUSE_MS = 5_000;

export class ResultChart {
  private query = '';
  private dueAt = 0;

  constructor(private readonly api: Api) {}

  async refresh(handler: string, period: string): Promise<void> {
    const query = String(new URLSearchParams({ period, ...(handler && { handler }) }));
    const begun = performance.now();
    if (query === this.query && begun < this.dueAt) return;
    [this.query, this.dueAt] = [query, Infinity];
    const counts = await this.api.runCounts(query).catch(() => undefined);
    if (query !== this.query) return;
    this.dueAt =
      performance.now() + Math.max(PAUSE_MS, counts ? PAUSE_FACTOR * (performance.now() - begun) : 0);
    show(part('results'), typeof counts?.keptSince === 'number');
    setText(part('results-title'), `Results of ${handler || 'all jobs and handlers'} in the last ${period}`);
    if (counts) drawBars(counts);
  }
}

function drawBars({ steps, stepMs, keptSince }: RunCountsResponse): void {
  const top = Math.max(1, ...steps.map((step) => RESULTS.reduce((sum, result) => sum + step[result], 0)));
  part('results-totals').replaceChildren(
    ...RESULTS.map((result) =>
      element(
        'span',
        { class: `badge ${result}` },
        `${quantity(steps.reduce((sum, step) => sum + step[result], 0))} ${result}`,
      ),
    ),
  );
  part('results-bars').replaceChildren(
    ...steps.map((step) => makeBar(step, top, step.at < (keptSince ?? 0))),
  );
  setText(
    part('results-scale'),
    `A bar stands for ${duration(stepMs)}, and the highest has ${quantity(top)}. Hatched times may lack runs.`,
  );
  setText(part('results-start'), dateTime(steps[0]?.at ?? 0));
}

function makeBar(step: Step, top: number, isPartial: boolean): Element {
  const results = RESULTS.filter((result) => step[result] > 0);
  const pieces = results.map((result) => {
    const piece = element('span', { class: result });
    piece.style.height = `${(100 * step[result]) / top}%`;
    return piece;
  });
  const counts = results.map((result) => `${quantity(step[result])} ${result}`).join(', ');
  return element(
    'div',
    { class: isPartial && 'partial', title: `${dateTime(step.at)}: ${counts || 'none'}` },
    ...pieces,
  );
}
