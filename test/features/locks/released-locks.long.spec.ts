/** Processes of the release 0.2.0 and of this build share a hot lock and permits in a rolling update (G2, Z6). */
import { fork } from 'node:child_process';
import { join } from 'node:path';
import { ENGINES } from '../../integration/engines/engines.js';
import { Scope } from '../../integration/engines/nodes.js';
import { ProcessDriver } from '../../support/process-driver.js';
import { programOfRelease } from '../../support/release.js';
import { until } from '../../support/until.js';

interface Hold {
  readonly key: string;
  readonly slot: number;
  readonly token: number;
  readonly from: number;
  readonly until: number;
}

const PROGRAM = 'locking-node.mjs';
/** In each step, each node gets the lock and a permit so often. */
const HOLDS = 15;
const scope = Scope.ofEachTest();

for (const engine of ENGINES.filter(({ name }) => /Redis|PostgreSQL/.test(name)))
  engine.describe(engine.name, () => {
    it('never gives a lock or a slot to an old and a new node at once', async () => {
      const [released, current] = [
        programOfRelease('0.2.0', PROGRAM),
        join(__dirname, '../../programs', PROGRAM),
      ];
      const env = { ...process.env, CLUSTER_ENGINE: engine.urlAt(scope.own(await engine.start()).port) };
      const start = (program: string): ProcessDriver => {
        const node = new ProcessDriver(fork(program, { env }));
        scope.defer(() => node.end());
        return node;
      };
      const holds: Hold[] = [];
      const stop = async (node: ProcessDriver | undefined): Promise<void> => {
        const result = await node?.ask<{ holds: Hold[]; errors: string[] }>('stop');
        expect(result?.errors).toEqual([]);
        holds.push(...(result?.holds ?? []));
      };
      const nodes = [start(released), start(released)];
      const count = (): Promise<number[]> => Promise.all(nodes.map((node) => node.ask<number>('count')));
      // In an empty database, the two releases would each create their tables in another schema.
      await until('the old cluster runs', async () => (await count()).every((held) => held > 0), 60_000);
      for (let step = 0; step < 2; step++) {
        nodes.push(start(current));
        const before = await count();
        await until(
          'all nodes get their turns',
          async () => (await count()).every((now, at) => now >= (before[at] ?? 0) + HOLDS),
          60_000,
        );
        await stop(nodes.shift());
      }
      await Promise.all(nodes.map(stop));

      const last = new Map<string, Hold>();
      for (const hold of holds.sort((one, other) => one.from - other.from)) {
        const name = `${hold.key} ${hold.slot}`;
        expect(hold.from).toBeGreaterThan(last.get(name)?.until ?? 0);
        expect(hold.token).toBeGreaterThan(last.get(name)?.token ?? 0);
        last.set(name, hold);
      }
      expect([...last.keys()].sort()).toEqual(['export 0', 'export 1', 'export 2', 'hot 0']);
    }, 300_000);
  });
