/** One chart over time. Its heading shows the latest values, or those under the pointer. */
import type { LoadPoint } from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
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

export function Chart({
  kind,
  steps,
  isOfAll,
}: {
  readonly kind: ChartKind;
  readonly steps: readonly Step[];
  readonly isOfAll: boolean;
}): JSX.Element {
  const { title, ofAll, lines, format } = kind;
  const frame = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  const [pointed, setPointed] = useState<number>();
  const values = lines.map(({ measure }) => steps.map(({ point }) => point?.[measure] ?? null));

  useLayoutEffect(() => {
    const parent = frame.current as HTMLElement;
    const hooks = { setCursor: [({ cursor }: uPlot) => setPointed(cursor.idx ?? undefined)] };
    const made = (plot.current = new uPlot(
      { ...optionsOf(kind), hooks },
      [[], ...lines.map(() => [])],
      parent,
    ));
    const sizes = new ResizeObserver(
      () =>
        parent.clientWidth > 0 && made.setSize({ width: parent.clientWidth, height: parent.clientHeight }),
    );
    sizes.observe(parent);
    return () => {
      sizes.disconnect();
      made.destroy();
    };
  }, [kind]);
  useLayoutEffect(() => plot.current?.setData([steps.map(({ at }) => at), ...values]), [steps]);

  const { at, point } = steps.at(pointed ?? -1) ?? {};
  const texts = lines.flatMap(({ measure, label = '' }) => {
    const value = point?.[measure] ?? null;
    return value === null ? [] : `${label} ${format(value)}`.trim();
  });
  return (
    <div class="chart">
      <h3>{isOfAll ? `${title}, ${ofAll}` : title}</h3>
      <p class="current">
        {(texts.join(' · ') || '–') + (pointed !== undefined && at ? ` at ${clock(at)}` : '')}
      </p>
      <div
        ref={frame}
        class="plot"
        role="img"
        aria-label={`${title}: at most ${format(Math.max(0, ...values.flat().map(Number)))}`}
      />
    </div>
  );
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
