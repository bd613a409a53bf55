/** The load of the last hour, for all nodes or for a chosen one. */
import type { NodeResponse } from '@nest-cluster/management/internal';
import type { Api } from './api.js';
import { Chart, type ChartKind } from './chart.js';
import { arrange, element, menu, part, setText } from './dom.js';
import { bytes, clock, counted, quantity } from './format.js';
import { LoadFeed, MINUTE_MS } from './load-feed.js';
import { parameterOf, setParameters } from './route.js';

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

export class LoadCharts {
  private readonly charts = KINDS.map((kind) => new Chart(kind, part('load-charts')));
  private feed: LoadFeed;

  constructor(private readonly api: Api) {
    this.feed = new LoadFeed(api, '');
    for (const name of ['node', 'minutes']) {
      const choice = menu(`load-${name}`);
      choice.addEventListener('change', () => setParameters({ [name]: choice.value }));
    }
    this.drawCharts();
  }

  drawMenus(nodes: readonly NodeResponse[]): void {
    const names = new Set(['', ...nodes.filter(({ up }) => up).map(({ name }) => name), parameterOf('node')]);
    arrange(
      part('load-node'),
      [...names],
      String,
      (value) => element('option', { value }, value || 'All nodes'),
      () => undefined,
    );
    for (const name of ['node', 'minutes']) {
      const choice = menu(`load-${name}`);
      if (choice.value !== parameterOf(name)) choice.value = parameterOf(name);
    }
  }

  async load(): Promise<void> {
    if (parameterOf('node') !== this.feed.node) {
      this.feed = new LoadFeed(this.api, parameterOf('node'));
      this.drawCharts();
    }
    const { feed } = this;
    try {
      await feed.fetchSteps();
      if (feed === this.feed) this.drawCharts();
    } catch (error) {
      if (feed === this.feed) setText(part('load-text'), String(error));
    }
  }

  private drawCharts(): void {
    const { last, node } = this.feed;
    const steps = this.feed.listSteps(Number(parameterOf('minutes')) * MINUTE_MS || undefined);
    setText(
      part('load-text'),
      last
        ? `${node || counted(last.nodes, 'node')} reported at ${clock(last.at)}`
        : 'The first values arrive within a few seconds.',
    );
    for (const chart of this.charts) chart.drawSteps(steps, node === '');
  }
}
