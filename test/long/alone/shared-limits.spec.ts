/** Three processes call a server that counts, through a rolling update and a crash of the leader. It measures time, so it needs a quiet machine. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { Scope } from '../../system/engines/nodes.js';
import { PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { DemoCluster } from '../../support/demo-cluster.js';
import { ProcessDriver } from '../../support/process-driver.js';
import { until } from '../../support/until.js';

const scope = Scope.ofEachTest();

interface Counts {
  /** When the paced calls reached the server, and when they began in their processes. */
  readonly arrivals: readonly number[];
  readonly starts: readonly number[];
  readonly failures: readonly string[];
  readonly open: number;
  readonly mostOpen: number;
}

function startProcess(program: string, env: Record<string, string> = {}): ProcessDriver {
  const driver = new ProcessDriver(fork(join(__dirname, '../../programs', program), { env }));
  scope.defer(() => driver.end());
  return driver;
}

/** Calls a second, over the next hundred. */
async function measureRate(read: () => Promise<Counts>): Promise<number> {
  const from = (await read()).arrivals.length;
  const end = await until('a hundred calls have arrived', async () => (await read()).arrivals[from + 100]);
  return 100_000 / (end - Number((await read()).arrivals[from]));
}

function countMostWithin(ms: number, times: readonly number[]): number {
  return Math.max(...times.map((from) => times.filter((at) => at >= from && at < from + ms).length));
}

it.each(['mesh', 'engine'])(
  'the server sees no more than the rate and the permits on the %s (Z3, Z6)',
  async (backend) => {
    const server = startProcess('counting-server.mjs');
    const read = (): Promise<Counts> => server.ask('counts');
    const env = {
      ...(backend === 'mesh'
        ? await DemoCluster.environment(3)
        : { CLUSTER_ENGINE: urlOf(scope.own(await PostgresServer.start()).port) }),
      API_URL: `http://127.0.0.1:${await server.ask<number>('port')}`,
    };
    const startNode = async (): Promise<ProcessDriver> => {
      const node = startProcess('calling-node.mjs', env);
      await until('the node is green', () => node.ask('isGreen'));
      return node;
    };
    const nodes = await Promise.all([startNode(), startNode(), startNode()]);
    const rates = [await measureRate(read)];
    for (const [at, old] of nodes.entries()) {
      nodes[at] = await startNode();
      old.signal('SIGTERM');
      await once(old.process, 'exit');
    }
    rates.push(await measureRate(read));
    expect((await read()).failures).toEqual([]);
    const leader = await until(
      'a node leads',
      async () => nodes[(await Promise.all(nodes.map((node) => node.ask('isLeader')))).indexOf(true)],
    );
    leader.signal('SIGKILL');
    await measureRate(read);
    await until('all permits are in use again', async () => (await read()).open === 3);
    rates.push(await measureRate(read));

    const { arrivals, starts, mostOpen, failures } = await read();
    const [second, tenSeconds] = [countMostWithin(1_000, arrivals), countMostWithin(10_000, arrivals)];
    // These two tell a fault of the limiter from a server that was slow to read.
    const begun = countMostWithin(1_000, starts);
    const transitMs = Math.max(...arrivals.map((at, call) => at - Number(starts[call])));
    console.log(backend, { rates, second, tenSeconds, begun, transitMs, mostOpen, failures });
    // Each time span has room for its rate, and for the burst of one.
    expect(second).toBeLessThanOrEqual(11);
    expect(tenSeconds).toBeLessThanOrEqual(101);
    expect(mostOpen).toBe(3);
    expect(Math.min(...rates)).toBeGreaterThanOrEqual(9);
  },
  600_000,
);
