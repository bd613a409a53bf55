/** The load of the last hour, for all nodes or for a chosen one, and the runs of that time. */
import type { JSX } from 'preact';
import { Chart, type ChartKind } from './chart.js';
import { Card, Menu } from './controls.js';
import { bytes, clock, counted, quantity } from './format.js';
import { NO_VALUES, useLoad } from './load-feed.js';
import type { OfCluster } from './overview.js';
import { addressOf, parameterOf } from './route.js';

const rate = (value: number): string =>
  value < 10_000 ? `${quantity(value)}/s` : `${quantity(value / 1_000)}k/s`;
const time = (ms: number): string => (ms < 1_000 ? `${quantity(ms)} ms` : `${quantity(ms / 1_000)} s`);

const KINDS: readonly ChartKind[] = [
  { title: 'Store writes', ofAll: 'all nodes', lines: [{ measure: 'writes' }], format: rate, top: 1 },
  {
    title: 'Write latency',
    ofAll: 'slowest node',
    lines: [
      { measure: 'p50Ms', label: 'p50' },
      { measure: 'p99Ms', label: 'p99' },
    ],
    format: time,
    top: 1,
  },
  {
    title: 'Messages sent and handled',
    ofAll: 'all nodes',
    lines: [{ measure: 'messages' }],
    format: rate,
    top: 1,
  },
  {
    title: 'Event loop delay',
    ofAll: 'slowest node',
    lines: [{ measure: 'delayMs' }],
    format: time,
    top: 20,
  },
  {
    title: 'CPU',
    ofAll: 'busiest node',
    lines: [{ measure: 'cpuPercent' }],
    format: (value) => `${value}%`,
    top: 10,
  },
  { title: 'Memory', ofAll: 'largest node', lines: [{ measure: 'memoryBytes' }], format: bytes, top: 1e8 },
];
const RUNS: ChartKind = {
  title: 'In ten seconds',
  ofAll: 'all nodes',
  lines: [
    { measure: 'runs', label: 'runs' },
    { measure: 'failedRuns', label: 'failed', isBad: true },
  ],
  format: quantity,
  top: 4,
};
const PERIODS = [
  ['', 'Last hour'],
  ['15', 'Last 15 minutes'],
  ['5', 'Last 5 minutes'],
] as const;

export function LoadCharts({ cluster }: OfCluster): JSX.Element {
  const node = parameterOf('node');
  const { steps, error } = useLoad(node, Math.min(60, Number(parameterOf('minutes')) || 60));
  const last = steps.at(-1)?.point;
  const nodes = cluster.nodes.filter(({ up }) => up).map(({ name }) => [name, name] as const);
  const head = [
    <p id="load-text" class="small grow">
      {error ?? (last ? `${node || counted(last.nodes, 'node')} reported at ${clock(last.at)}` : NO_VALUES)}
    </p>,
    <Menu
      id="load-node"
      parameter="node"
      label="Nodes in the charts"
      options={[['', 'All nodes'], ...nodes]}
    />,
    <Menu id="load-minutes" parameter="minutes" label="Time in the charts" options={PERIODS} />,
  ];
  return (
    <Card id="load" title="Load" head={head}>
      <div id="load-charts">
        {KINDS.map((kind) => (
          <Chart kind={kind} steps={steps} isOfAll={node === ''} />
        ))}
      </div>
    </Card>
  );
}

export function RunChart(): JSX.Element {
  const { steps, error } = useLoad('');
  const sumOf = (measure: 'runs' | 'failedRuns'): number =>
    steps.reduce((sum, { point }) => sum + (point?.[measure] ?? 0), 0);
  const first = steps.find(({ point }) => point !== undefined);
  const text =
    first &&
    `${counted(sumOf('runs'), 'run')} since ${clock(first.at).slice(0, 5)}, of which ${quantity(sumOf('failedRuns'))} failed`;
  const head = [
    <p id="runs-text" class="small grow">
      {error ?? text ?? NO_VALUES}
    </p>,
    <a href={addressOf('events', { search: 'job' })}>Events</a>,
  ];
  return (
    <Card id="runs" title="Runs" head={head}>
      <Chart kind={RUNS} steps={steps} isOfAll />
    </Card>
  );
}
