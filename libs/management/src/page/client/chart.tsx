/** One chart over time. Its heading shows the latest values, or those under the pointer. */
import uPlot from 'uplot';
import type { LoadPoint } from '@nest-cluster/management/internal';
import { element, setText } from './dom.js';
import { clock } from './format.js';

export interface ChartKind {
  readonly title: string;
  /** How the values of several nodes become one. */
  readonly ofAll: string;
  readonly lines: readonly {
    readonly measure: keyof LoadPoint;
    readonly label?: string;
    readonly isBad?: boolean;
  }[];
  readonly format: (value: number) => string;
  /** Smallest value at the upper edge, so that noise looks small. */
  readonly top: number;
}

/** A step without a point is a gap in the lines. */
export interface Step {
  readonly at: number;
  readonly point: LoadPoint | undefined;
}

const FONT = '11px Arial, sans-serif';
const TICKS_MS = [10, 30, 60, 120, 300, 600, 900, 1_800].map((seconds) => seconds * 1_000);

export class Chart {
  private readonly title = element('h3');
  private readonly current = element('p', { class: 'current' });
  private readonly frame = element('div', { class: 'plot', role: 'img' });
  private readonly plot: uPlot;
  private steps: readonly Step[] = [];

  constructor(
    private readonly kind: ChartKind,
    parent: HTMLElement,
  ) {
    parent.append(element('div', { class: 'chart' }, this.title, this.current, this.frame));
    const hooks = { setCursor: [({ cursor }: uPlot) => this.drawValues(cursor.idx)] };
    this.plot = new uPlot({ ...optionsOf(kind), hooks }, [[], ...kind.lines.map(() => [])], this.frame);
    new ResizeObserver(() => {
      const { clientWidth: width, clientHeight: height } = this.frame;
      if (width > 0) this.plot.setSize({ width, height });
    }).observe(this.frame);
  }

  drawSteps(steps: readonly Step[], isOfAll: boolean): void {
    const { title, ofAll, lines, format } = this.kind;
    const values = lines.map(({ measure }) => steps.map(({ point }) => point?.[measure] ?? null));
    this.steps = steps;
    setText(this.title, isOfAll ? `${title}, ${ofAll}` : title);
    this.frame.setAttribute(
      'aria-label',
      `${title}: at most ${format(Math.max(0, ...values.flat().map(Number)))}`,
    );
    this.plot.setData([steps.map(({ at }) => at), ...values]);
    this.drawValues(this.plot.cursor.idx);
  }

  private drawValues(index: number | null | undefined): void {
    const { at, point } = this.steps.at(index ?? -1) ?? {};
    const texts = this.kind.lines.flatMap(({ measure, label = '' }) => {
      const value = point?.[measure] ?? null;
      return value === null ? [] : `${label} ${this.kind.format(value)}`.trim();
    });
    setText(
      this.current,
      (texts.join(' · ') || '–') + (typeof index === 'number' && at ? ` at ${clock(at)}` : ''),
    );
  }
}

function optionsOf({ lines, format, top }: ChartKind): uPlot.Options {
  // The colours are read at each drawing, because they follow the dark mode.
  const colour =
    (name: string, alpha = '') =>
    (): string =>
      getComputedStyle(document.body).getPropertyValue(name).trim() + alpha;
  const axis = {
    font: FONT,
    stroke: colour('--soft'),
    ticks: { show: false },
    grid: { stroke: colour('--line'), width: 1 },
  };
  return {
    width: 300,
    height: 100,
    padding: [10, 28, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, sync: { key: 'load' } },
    scales: { x: { time: false }, y: { range: (_plot, _min, max) => [0, Math.max(top, 1.1 * max)] } },
    axes: [
      {
        ...axis,
        size: 26,
        gap: 10,
        space: 60,
        incrs: TICKS_MS,
        values: (_plot, ticks, _axis, _space, stepMs) =>
          ticks.map((at) => clock(at).slice(0, stepMs < 60_000 ? 8 : 5)),
      },
      { ...axis, size: 62, space: 24, values: (_plot, ticks) => ticks.map(format) },
    ],
    series: [
      {},
      ...lines.map(({ isBad }, index): uPlot.Series => ({
        width: 1.5,
        // A value between two gaps has no line.
        points: {
          show: true,
          size: 4,
          filter: ({ data }, series) => lonePoints(Array.from(data[series] ?? [])),
        },
        ...(index === 0 || isBad
          ? { stroke: colour(isBad ? '--red' : '--blue'), fill: colour(isBad ? '--red' : '--blue', '22') }
          : { stroke: colour('--soft'), dash: [4, 3] }),
      })),
    ],
  };
}

function lonePoints(values: readonly (number | null | undefined)[]): number[] {
  const isKnown = (at: number): boolean => typeof values[at] === 'number';
  return [...values.keys()].filter((at) => isKnown(at) && !isKnown(at - 1) && !isKnown(at + 1));
}
