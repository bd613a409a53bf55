/** Scheduled jobs of real processes whose leader is killed or blocked (C2 to C4). */
import { DemoCluster } from '../../support/demo-cluster.js';
import type { DemoNode } from '../../support/demo-node.js';
import { until } from '../../support/until.js';

/** A message of the job `ticks` of the demo. */
interface Tick {
  readonly dueAt: number;
  readonly phase: 'began' | 'ended';
  readonly attempt: number;
}

/** Interval of the job, in milliseconds. */
const INTERVAL_MS = 2_000;

describe('scheduled jobs between processes', () => {
  let cluster: DemoCluster;
  let ticks: Tick[];
  /** Called for each message, immediately. */
  let received: (tick: Tick, node: DemoNode) => void;

  beforeEach(async () => {
    ticks = [];
    received = () => undefined;
    cluster = await DemoCluster.start(3, { DEMO_TICKS: '1' });
    for (const node of cluster.nodes.values())
      node.process.on('message', ({ tick }: { readonly tick?: Tick }) => {
        if (tick === undefined) return;
        ticks.push(tick);
        received(tick, node);
      });
    await cluster.settled();
  });

  afterEach(() => cluster.stop());

  const ended = (): number[] => ticks.filter(({ phase }) => phase === 'ended').map(({ dueAt }) => dueAt);

  /** Each instant has run once, in order. */
  function expectAll(): void {
    const [first = 0] = ended();
    expect(ended()).toEqual(ended().map((_, index) => first + index * INTERVAL_MS));
  }

  it('a tick whose leader is killed inside it runs again on the next one, and no other is missed', async () => {
    await until('a tick has run', () => ended().length > 0);
    let killed: Tick | undefined;
    received = (tick, node) => {
      if (killed !== undefined || tick.phase !== 'began') return;
      killed = tick;
      node.signal('SIGKILL');
    };
    await until(
      'later ticks have run',
      () => killed !== undefined && (ended().at(-1) ?? 0) > killed.dueAt + 3_000,
    );
    const runs = ticks.filter(({ dueAt }) => dueAt === killed?.dueAt);
    expect(runs.map(({ phase, attempt }) => `${phase} ${attempt}`)).toEqual([
      'began 1',
      'began 2',
      'ended 2',
    ]);
    expectAll();
  });

  it('ticks run later, in order, if the main thread of the leader was blocked', async () => {
    await until('a tick has run', () => ended().length > 0);
    const leader = await cluster.settled();
    await leader.block(5_000);
    const blockedAt = Date.now();
    await until('later ticks have run', () => (ended().at(-1) ?? 0) > blockedAt + 6_000);
    expectAll();
  });
});
