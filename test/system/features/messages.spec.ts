/** Messages between real processes, some of which are blocked or killed (B1 to B3). */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { green, StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';
import { cast, NAMES, nodes, ran, start, type Ended } from './three-buses.js';

interface Heard {
  readonly heard: Readonly<Record<string, { readonly count: number; readonly disordered: number }>>;
  readonly missed: Readonly<Record<string, number>>;
  readonly aborted: readonly string[];
  readonly downs: readonly string[];
}

interface Published {
  readonly ms: number;
  readonly grownBytes: number;
  readonly dropped: number;
}

describe('messages between processes', () => {
  it('end with an error that describes what happened on the other node (B2)', async () => {
    const [a, b] = cast();
    const end = async (topic: string) =>
      (await a.ask<Ended>('requests', 'b@bus', topic, 1, topic === 'hang' ? 100 : 5_000)).ends[0];
    expect(await end('fail')).toBe('CLUSTER_HANDLER_FAILED PRICE_UNKNOWN');
    expect(await end('odd')).toBe('CLUSTER_HANDLER_FAILED CLUSTER_VALUE_INVALID');
    expect(await end('nobody')).toBe('CLUSTER_NO_HANDLER');
    expect(await end('hang')).toBe('CLUSTER_CALL_TIMEOUT');
    expect(await a.ask('abort', 'b@bus')).toBe('MIND_CHANGED');
    await until(
      'both handlers were asked to stop',
      async () => (await b.ask<Heard>('heard')).aborted.length === 2,
    );
  });

  it('are lost only for a peer that does not read 100 MB/s; memory stays limited (B1)', async () => {
    const [a, b, c] = cast();
    const file = join(mkdtempSync(join(tmpdir(), 'nest-cluster-')), 'blocked');
    writeFileSync(file, '');
    const blocked = b.ask('block', file);
    const sent = 10_000;
    const { ms, grownBytes, dropped } = await a.ask<Published>('publish', {
      count: sent,
      bytesPerSecond: 100e6,
      bodyBytes: 10_000,
      reader: 'c@bus',
    });
    rmSync(dirname(file), { recursive: true });
    await blocked;
    const of = async (node: StoreDriver) => {
      const { heard, missed } = await node.ask<Heard>('heard');
      return { heard: heard['a@bus']?.count ?? 0, missed: missed['a@bus'] ?? 0 };
    };
    expect(await of(c)).toEqual({ heard: sent, missed: 0 });
    const late = await until('b has received all', async () => {
      const counts = await of(b);
      return counts.heard + counts.missed === sent && counts;
    });
    console.log(
      `100 MB in ${Math.round(ms)} ms: one node received all, the other missed ${late.missed}; the sender took ${Math.round(grownBytes / 1e6)} MB more`,
    );
    expect(late.missed).toBeGreaterThan(0);
    expect(dropped).toBe(late.missed);
    expect(grownBytes).toBeLessThan(100e6);
    for (const node of nodes) {
      const told = await node.ask<Heard>('heard');
      expect([told.downs, told.heard['a@bus']?.disordered ?? 0]).toEqual([[], 0]);
    }
  });

  it('to a leader that is killed run at most once, and waiting ones run on the next leader (B3)', async () => {
    const leader = await until('somebody leads', () => nodes[0]?.ask<string>('leader'));
    const rest = NAMES.filter((name) => name !== leader);
    const at = (name: string) => nodes[NAMES.indexOf(name as (typeof NAMES)[number])] as StoreDriver;
    await Promise.all(rest.map((name) => at(name).ask('askLeader', `${name}-`)));
    await until('it leads', () => ran.length > 100);
    const before = ran.length;
    at(leader).signal('SIGKILL');
    await until('the next one leads', () => new Set(ran.map(({ token }) => token)).size > 1);
    const [ends = {}, others] = await Promise.all(
      rest.map((name) => at(name).ask<Record<string, string>>('stopAsking')),
    );
    const all = Object.entries({ ...ends, ...others });
    const times = new Map<string, number>();
    for (const { id } of ran) times.set(id, (times.get(id) ?? 0) + 1);
    expect([...times.values()].every((count) => count === 1)).toBe(true);
    const unanswered = all.filter(([, end]) => end !== 'answered');
    console.log(
      `${all.length} requests, ${before} of them before the kill; ${unanswered.length} without an answer`,
    );
    expect(
      [...new Set(unanswered.map(([, end]) => end))].filter((end) => end !== 'CLUSTER_NODE_DOWN'),
    ).toEqual([]);
    expect(all.filter(([id, end]) => end === 'answered' && !times.has(id))).toEqual([]);
    nodes[NAMES.indexOf(leader as (typeof NAMES)[number])] = start(leader);
    await green(nodes);
  });
});
