/** The fast recovery on an engine takes no living leader for a dead one (L1, G6, G10, G11). */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { ENGINES, type EngineServer } from '../../system/engines/engines.js';
import { execute } from '../../system/engines/postgres-server.js';
import { ask } from '../../system/engines/redis-server.js';
import { ProcessDriver } from '../../support/process-driver.js';
import { programAt, PROGRAMS } from '../../support/program-at.js';
import { LAST_RELEASE, programOfRelease } from '../../support/release.js';
import { until } from '../../support/until.js';

interface State {
  readonly terms: readonly { token: number; from: number; until: number; isAborted: boolean }[];
  readonly down: readonly string[];
  readonly warnings: readonly string[];
  readonly calls: number;
  readonly leads: boolean;
  readonly size: number;
  readonly state: string;
}

const PROGRAM = 'leading-node.mjs';
const CURRENT = programAt(join(PROGRAMS, PROGRAM));
const TEST_MS = 240_000;
/** A lease that a fault has harmed ends within this time. */
const LEASE_US = 6_000_000;

/** The way of one node to the server. */
class Way {
  private mode: 'open' | 'away' | 'stranded' = 'open';
  private readonly pairs = new Set<readonly [Socket, Socket]>();
  private readonly server = createServer((inside) => {
    if (this.mode === 'away') return void inside.resetAndDestroy();
    if (this.mode === 'stranded') return void inside.on('error', () => undefined).resume();
    const pair = [inside, connect(this.target, '127.0.0.1')] as const;
    this.pairs.add(pair);
    for (const [socket, other] of [pair, pair.toReversed()] as const)
      socket
        ?.on('error', () => undefined)
        .on('data', (data) => other?.writable && other.write(data))
        .on('close', () => this.pairs.delete(pair) && other?.destroy());
  });

  constructor(private readonly target: number) {}

  async listen(): Promise<number> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    return (this.server.address() as AddressInfo).port;
  }

  async resetFor(ms: number): Promise<void> {
    this.mode = 'away';
    for (const [inside] of this.pairs) inside.resetAndDestroy();
    await pause(ms);
    this.mode = 'open';
  }

  /** The server sees its connections close, while the node hears nothing. */
  strand(): void {
    this.mode = 'stranded';
    for (const pair of this.pairs) if (this.pairs.delete(pair)) pair[1].destroy();
  }

  close(): void {
    this.server.close();
  }
}

const readState = (node: ProcessDriver) => node.ask<State>('state');
const readClock = () => Number(process.hrtime.bigint() / 1_000n);

async function findLeader(among: readonly ProcessDriver[]): Promise<ProcessDriver | undefined> {
  return among[(await Promise.all(among.map(readState))).findIndex(({ leads }) => leads)];
}

for (const engine of ENGINES.filter(({ name }) => name === 'PostgreSQL' || name === 'Redis'))
  engine.describe(engine.name, () => {
    let server: EngineServer;
    const ways = new Map<ProcessDriver, Way>();

    async function addNodes(program: string, ...names: readonly string[]): Promise<ProcessDriver[]> {
      const added = [];
      for (const name of names) {
        const way = new Way(server.port);
        const env = { CLUSTER_NODE_NAME: name, CLUSTER_ENGINE: engine.urlAt(await way.listen()) };
        const node = new ProcessDriver(fork(program, [], { silent: true, env }));
        ways.set(node, way);
        added.push(node);
      }
      return added;
    }

    async function settle(nodes: readonly ProcessDriver[]) {
      await until('all are green', async () =>
        (await Promise.all(nodes.map(readState))).every(
          ({ state, size }) => state === 'green' && size === nodes.length,
        ),
      );
      const leader = await until('a node leads', () => findLeader(nodes));
      return { leader, others: nodes.filter((node) => node !== leader) };
    }

    async function outlastLease(leader: ProcessDriver): Promise<void> {
      const since = readClock();
      await until('a lease has passed', async () => {
        const { terms } = await readState(leader);
        return terms.some((term) => term.isAborted || term.until > since + LEASE_US);
      });
    }

    async function stall(ms: number): Promise<void> {
      server.signal('SIGSTOP');
      await pause(ms);
      server.signal('SIGCONT');
    }

    beforeEach(async () => {
      server = await engine.start();
    }, TEST_MS);
    afterEach(async () => {
      await Promise.all(Array.from(ways.keys(), (node) => node.end()));
      for (const way of ways.values()) way.close();
      ways.clear();
      await server.close();
    });

    it(
      'aborts no leader work, and reports no node, in six mild faults',
      async () => {
        const nodes = await addNodes(CURRENT, 'a', 'b', 'c');
        const { leader } = await settle(nodes);
        const faults = {
          'ended backends': () =>
            engine.name === 'Redis'
              ? Promise.all(
                  ['normal', 'pubsub'].map((type) => ask(server.port, 'client', 'kill', 'type', type)),
                )
              : execute(
                  server.port,
                  `select pg_terminate_backend(pid) from pg_stat_activity where pid <> pg_backend_pid() and backend_type = 'client backend'`,
                ),
          'a reset': () => ways.get(leader)?.resetFor(0),
          'a proxy that is away for 1 s': () => ways.get(leader)?.resetFor(1_000),
          'a block of 2 s': () => leader.ask('block', 2_000),
          'a stall of 1 s': () => stall(1_000),
          'a stall of 2.5 s': () => stall(2_500),
        };
        await outlastLease(leader);
        for (const [fault, inject] of Object.entries(faults)) {
          await inject();
          await outlastLease(leader);
          const states = await Promise.all(nodes.map(readState));
          const [terms, down] = [states.flatMap((each) => each.terms), states.flatMap((each) => each.down)];
          expect({ fault, terms, down }).toMatchObject({ fault, terms: [{ isAborted: false }], down: [] });
        }
      },
      TEST_MS,
    );

    it(
      "has no second leader if a proxy closes only the server's side",
      async () => {
        const { leader, others } = await settle(await addNodes(CURRENT, 'a', 'b', 'c'));
        await outlastLease(leader);
        ways.get(leader)?.strand();
        const next = await until('another node leads', () => findLeader(others));
        await outlastLease(next);
        const [before, after] = await Promise.all([leader, next].map(readState));
        expect(before?.terms.at(-1)?.until).toBeLessThan(after?.terms.at(-1)?.from ?? 0);
      },
      TEST_MS,
    );

    it(
      'ends a call to a frozen leader when the next one leads, and not only with its report',
      async () => {
        const { leader, others } = await settle(await addNodes(CURRENT, 'a', 'b', 'c'));
        const calls = others.map((node) => node.ask('forward'));
        await until('the calls run', async () => (await readState(leader)).calls === 2);
        leader.signal('SIGSTOP');
        for (const call of calls)
          expect(await call).toMatchObject({
            code: 'CLUSTER_NODE_DOWN',
            leader: expect.any(String),
            down: [],
          });
      },
      TEST_MS,
    );

    it(
      'makes no node of the last release warn, through a crash and a kill beside it',
      async () => {
        const released = programOfRelease(LAST_RELEASE, PROGRAM);
        const { leader, others } = await settle(await addNodes(CURRENT, 'new0', 'new1'));
        const old = await addNodes(released, 'old0', 'old1');
        await settle([leader, ...others, ...old]);
        await expect(leader.ask('exit')).rejects.toThrow('the process has ended');
        await settle([...others, ...old]);
        await Promise.all(others.map((node) => node.end()));
        await settle(old);
        const warnings = (await Promise.all(old.map(readState))).flatMap((each) => each.warnings);
        expect(warnings).toEqual([]);
      },
      TEST_MS,
    );
  });
