/** The current build next to the last release, which is built from the history. */
import type { CronStatus, NodeInfo } from '@nest-cluster/core';
import { createTcpTransport, type Transport } from '@nest-cluster/core/internal';
import {
  allWork,
  CURRENT,
  directoryOf,
  expectNothingLost,
  firstPort,
  notes,
  overlaps,
  running,
  secret,
  shutDown,
  start,
  type Status,
} from '../../support/loaded-cluster.js';
import { LAST_RELEASE, programOfRelease } from '../../support/release.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const TEST_MS = 300_000;

/** Plain and conditional calls of both versions meet on the same keys (K6). */
async function expectOneHistory(old: StoreDriver, current: StoreDriver, prefix: string): Promise<void> {
  const allShow = (key: string, value: unknown) =>
    until(`all nodes show ${String(value)} for ${key}`, async () => {
      const values = await Promise.all([...running.values()].map((node) => node.ask('store', 'get', key)));
      return values.every((shown) => shown === value);
    });
  for (const [at, [plain, conditional]] of (
    [
      [old, current],
      [current, old],
    ] as const
  ).entries()) {
    const [stock, raced] = [`${prefix}:stock${at}`, `${prefix}:raced${at}`];
    await plain.ask('store', 'set', stock, 10, { ack: 'all' });
    expect(await current.ask('decrement', stock)).toBe(9);
    await allShow(stock, 9);
    // In either order, the plain value is the last one.
    await Promise.allSettled([
      conditional.ask('store', 'set', raced, 'conditional', { if: 'absent' }),
      plain.ask('store', 'set', raced, 'plain'),
    ]);
    await allShow(raced, 'plain');
    for (const key of [stock, raced]) {
      await plain.ask('store', 'delete', key);
      await allShow(key, null);
    }
  }
}

describe(`a loaded cluster of the release ${LAST_RELEASE}`, () => {
  const diskOf = (slot: number): Record<string, string> => ({ CLUSTER_STORE_DIRECTORY: directoryOf(slot) });

  it.each([
    { way: 'in place, and the old nodes lead as long as possible', isSurge: false },
    { way: 'under new names, and the new nodes lead as soon as possible (long)', isSurge: true },
  ])(
    'rolls to the current build and back $way',
    async ({ isSurge }) => {
      const released = programOfRelease(LAST_RELEASE, 'loaded-node.mjs');
      const old = [0, 1, 2].map((slot) => ({
        slot,
        node: start(released, `old${slot}`, slot, diskOf(slot)),
      }));
      await green([...running.values()]);
      const leader = await until('a node leads', () => notes('led').at(-1)?.by);
      old.sort((a, b) => Number(`old${a.slot}` === leader) - Number(`old${b.slot}` === leader));
      if (isSurge) old.reverse();
      const last = old.at(-1)?.node;
      await last?.ask('create', 'early', 'of the release');
      expect(await last?.ask('tryLock', 'kept')).toBe(true);
      for (const call of ['pause', 'run']) await last?.ask('crons', call, 'yearly');
      await until(
        'the run has ended',
        async () => (await last?.ask<CronStatus[]>('crons', 'list'))?.[1]?.last,
      );
      for (const { node } of old) await node.ask('load');
      await allWork();

      for (const { slot, node: replaced } of old) {
        if (!isSurge) await shutDown(`old${slot}`);
        const node = start(CURRENT, `new${slot}`, isSurge ? slot + 3 : slot, {
          ...diskOf(isSurge ? slot + 3 : slot),
          CLUSTER_PRIORITY: isSurge ? '1' : '0',
        });
        await green([...running.values()]);
        await node.ask('load');
        if (isSurge) await shutDown(`old${slot}`);
        await allWork();
        if (replaced === last) continue;
        if (last !== undefined) await expectOneHistory(last, node, `mixed${slot}`);
        expect(await node.ask('tryLock', 'kept')).toBe(false);
        expect(await node.ask<Status>('status')).toMatchObject({
          protocol: 7,
          protocols: Array(3).fill(expect.any(Number)),
        });
      }

      for (const slot of [0, 1, 2]) {
        if (!isSurge) await shutDown(`new${slot}`);
        // Under new names, the nodes that return have no data.
        const node = start(released, `old${slot}b`, slot, diskOf(isSurge ? slot + 6 : slot));
        await green([...running.values()]);
        await node.ask('load');
        if (isSurge) await shutDown(`new${slot}`);
        await allWork();
      }

      const nodes = [...running.values()];
      await Promise.all(nodes.map((node) => node.ask('rest')));
      await green(nodes);
      await expectNothingLost(nodes);
      expect(await nodes[0]?.ask('crons', 'list')).toMatchObject([
        { name: 'tick', missed: 0, problem: null },
        { name: 'yearly', isPaused: true, history: [{ result: 'failed', error: 'no paper' }] },
      ]);
      expect(await nodes[0]?.ask('read', 'early')).toBe('of the release');
      expect(new Set(notes('led').map(({ by }) => by.slice(0, 3)))).toEqual(new Set(['old', 'new']));
      expect(overlaps(notes('led'))).toEqual([]);
      expect(overlaps(notes('held'))).toEqual([]);
      expect(
        notes('log').filter(({ text }) => /invalid data|INVARIANT|failed and was replaced/.test(text)),
      ).toEqual([]);
    },
    TEST_MS,
  );
});

describe('a node of a protocol that the current build does not speak', () => {
  let foreign: Transport;
  afterEach(() => foreign.close());

  it(
    'keeps a quorum of new nodes from founding a cluster until it has gone',
    async () => {
      const [host, port] = ['127.0.0.1', firstPort + 4];
      const security = { kind: 'psk', secrets: [secret] } as const;
      foreign = createTcpTransport({
        cluster: 'releases',
        host,
        port,
        security,
        versions: { min: 5, max: 6 },
      });
      await foreign.listen();
      let refusals = 0;
      const ignore = (): void => undefined;
      foreign.start({ incarnation: 'f'.repeat(32) } as NodeInfo, {
        opened: ignore,
        closed: ignore,
        dialFailed: ignore,
        frame: ignore,
        rejected: () => void refusals++,
      });
      const env = {
        CLUSTER_STRATEGY: 'static',
        CLUSTER_HOSTS: [0, 2, 4].map((offset) => `${host}:${firstPort + offset}`).join(),
        CLUSTER_MEMBERSHIP_REDIAL_MAX_MS: '1000',
      };
      const nodes = [0, 1].map((slot) => start(CURRENT, `new${slot}`, slot, env));
      await until('they have tried for longer than a founding takes', () => refusals >= 20);
      for (const node of nodes) {
        expect(await node.state()).toEqual({ state: 'red', ready: false });
        expect((await node.ask<Status>('status')).warnings).toContainEqual(
          expect.objectContaining({
            code: 'CLUSTER_OTHER_VERSION',
            message: expect.stringMatching(/to nest-cluster 0\.8\.0 first.*stop all of them/),
          }),
        );
      }
      expect(notes('led')).toEqual([]);

      await foreign.close();
      await green([...nodes, start(CURRENT, 'new2', 2, env)]);
      await until('a node leads', () => notes('led').length);
    },
    TEST_MS,
  );
});
