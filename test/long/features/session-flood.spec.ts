/** Clients flood two nodes with new sessions until a small Redis has no room for more. Everything else goes on (Z9). */
import { randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { Injectable } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClusterCron, ClusterLocks, ClusterModule, type Lock } from '@nest-cluster/core';
import { ClusterSessions } from '@nest-cluster/session';
import { TestNode } from '@nest-cluster/testing';
import { Scope, workTogether } from '../../system/engines/nodes.js';
import { ask, describeRedis, startRedis } from '../../system/engines/redis-server.js';
import { until } from '../../support/until.js';

const MEMORY_BYTES = 8 * 1_024 ** 2;
const LANES = 32;
const scope = Scope.ofEachTest();
const ticks: number[] = [];

@Injectable()
class Clock {
  @ClusterCron('* * * * * *', { name: 'tick', missed: 'each' })
  tick({ scheduledAt }: { scheduledAt: number }): void {
    ticks.push(scheduledAt);
  }
}

async function startNode(name: string, port: number) {
  const options = { cluster: 'shop', name, engine: `redis://127.0.0.1:${port}` };
  const module = { module: class App {}, imports: [ClusterModule.forRoot(options)], providers: [Clock] };
  const node = new TestNode(name, '', () => NestFactory.createApplicationContext(module));
  await node.start();
  scope.defer(() => node.stop());
  const sessions = new ClusterSessions(node.store);
  const set = promisify(sessions.set.bind(sessions));
  return {
    node,
    logIn: (id: string) =>
      set(id, { cookie: { originalMaxAge: 3_600_000 }, token: randomBytes(700).toString('base64') } as never),
    load: promisify(sessions.get.bind(sessions)),
    logOut: promisify(sessions.destroy.bind(sessions)),
  };
}

describeRedis('a flood of sessions on a Redis of 8 MiB', () => {
  it('is refused after a warning, and stops no job, lease, lock, write or logout', async () => {
    const { port } = scope.own(await startRedis('--maxmemory', `${MEMORY_BYTES}`));
    const [a, b] = await Promise.all([startNode('a', port), startNode('b', port)]);
    const nodes = [a.node, b.node];
    await workTogether(nodes);
    await a.logIn('early');
    const lock = (await a.node.get(ClusterLocks).acquire('held')) as Lock;
    const token = await until('a node leads', () => a.node.leadership.token + b.node.leadership.token);
    const counts = { saved: 0, refused: 0 };
    const codes = new Set<unknown>();
    let linesBeforeRefusal: string[] | undefined;
    const flood = { isOver: false };
    const lanes = Array.from({ length: LANES }, async (_, lane) => {
      for (let at = 0; !flood.isOver; at++)
        await (lane % 2 === 0 ? a : b).logIn(`${lane}-${at}`).then(
          () => counts.saved++,
          ({ code }: { code: string }) => {
            linesBeforeRefusal ??= [...scope.lines];
            codes.add(code);
            counts.refused++;
          },
        );
    });
    try {
      await until('sessions are refused', () => counts.refused > 100);
      const before = ticks.length;
      // That is longer than a lease and than a lock last without a renewal.
      await until('the job has run twelve more times', () => ticks.length >= before + 12);
      await workTogether(nodes);
      expect(await b.load('early')).not.toBeNull();
      await b.logOut('early');
      expect(await a.load('early')).toBeNull();
    } finally {
      flood.isOver = true;
      await Promise.all(lanes);
    }

    expect([...codes]).toEqual(['CLUSTER_STORE_FULL']);
    expect(counts.saved * 1_000).toBeGreaterThan(MEMORY_BYTES / 8);
    const warnings = linesBeforeRefusal?.filter((line) => line.includes('near its limit'));
    expect(warnings?.[0]).toMatch(/^(?!.*refused)/);
    expect(await ask(port, 'INFO', 'errorstats')).not.toContain('OOM');
    expect([lock.isHeld, a.node.leadership.token + b.node.leadership.token]).toEqual([true, token]);
    expect(ticks).toEqual(ticks.map((_, at) => (ticks[0] ?? 0) + 1_000 * at));
    await lock.release();
  }, 200_000);
});
