/**
 * Tests for adapters of `registerLease()`: the conditions under which a record may be replaced (L1). Run
 * `leadershipConformance()` as well, which tests the election.
 *
 *     leaseServerConformance('redis', () => ({ connect: () => redisLeases(url, randomUUID()) }));
 */
import { deepEqual, equal, notEqual } from 'node:assert/strict';
import type { LeaseChange, LeaseRecord, LeaseRegister, LeaseServer, LeaseState } from '@nest-cluster/core';
import { optionalTests } from './optional-test.js';
import { eventually, runner } from './suite.js';

/** A system that stores leases. Created for each test, without any record. */
export interface LeaseServerRig {
  /** Opens a connection, as another node would. All connections reach the same records. */
  connect(): Promise<LeaseServer> | LeaseServer;
  /** As in `LeadershipRig`. */
  cutReplica?(): Promise<() => Promise<void> | void> | (() => Promise<void> | void);
  /** Releases the resources of the rig. */
  close?(): Promise<void> | void;
}

/** Number of nodes that write at the same time. */
const WRITERS = 10;
const PATIENCE_MS = 10_000;
const TEST_MS = 30_000;

/** Defines tests that every `LeaseServer` must pass. Call it in a spec. `make` is called before each test. */
export function leaseServerConformance(
  name: string,
  make: () => Promise<LeaseServerRig> | LeaseServerRig,
): void {
  const { describe, beforeEach, afterEach } = runner();

  describe(`leases in ${name}`, () => {
    let rig: LeaseServerRig;
    let servers: LeaseServer[];
    let token: number;

    const connect = async (): Promise<LeaseRegister> => {
      const server = await rig.connect();
      servers.push(server);
      return server.register();
    };
    const read = (register: LeaseRegister) => register.read(AbortSignal.timeout(PATIENCE_MS));
    const changeOf = (base: LeaseRecord | null, era?: string): LeaseChange => {
      const holder = {
        name: `node-${++token}@conformance`,
        incarnation: token.toString(16).padStart(32, '0'),
      };
      return { base, era, holder, token, durationMs: 5_000 };
    };
    const write = (register: LeaseRegister, change: LeaseChange) =>
      register.write(change, AbortSignal.timeout(PATIENCE_MS));
    /** Replaces the current record. */
    const replace = async (register: LeaseRegister): Promise<LeaseRecord> => {
      const { lease, era } = await read(register);
      const written = await write(register, changeOf(lease, era));
      if (written === 'conflict') throw new Error('a change of the current record was refused');
      return written;
    };

    /** Writes as a node does, which sends a batch where it can. */
    const store = async (server: LeaseServer, election: string): Promise<LeaseRecord> => {
      const register = server.register(election);
      if (server.elections?.exchange === undefined) return replace(register);
      const { lease, era } = await read(register);
      await server.elections.exchange(
        [{ election, change: changeOf(lease, era) }],
        AbortSignal.timeout(PATIENCE_MS),
      );
      return (await read(register)).lease as LeaseRecord;
    };

    beforeEach(async () => {
      [servers, token] = [[], 1_800_000_000_000];
      rig = await make();
    }, TEST_MS);

    afterEach(async () => {
      for (const server of servers) await server.close?.();
      await rig.close?.();
    }, TEST_MS);

    const test = optionalTests(TEST_MS);

    test('returns on all connections what was written', async () => {
      const [one, other] = [await connect(), await connect()];
      equal((await read(one)).lease, null, 'there is a record at first');
      const { version, holder, token: stored, isGivenBack } = await replace(one);
      deepEqual([holder?.name, stored, isGivenBack], [`node-${token}@conformance`, token, false]);
      const { lease, era } = await read(other);
      deepEqual([lease?.version, lease?.holder, lease?.token, lease?.era], [version, holder, token, era]);
      const released = await write(other, { ...changeOf(lease, era), holder: null });
      deepEqual(released !== 'conflict' && [released.holder, released.isGivenBack], [null, true]);
      equal((await read(one)).lease?.isGivenBack, true);
    });

    test('accepts one of several simultaneous writes (L1)', async () => {
      const registers = await Promise.all(Array.from({ length: WRITERS }, connect));
      for (let round = 0; round < 10; round++) {
        const states = await Promise.all(registers.map(read));
        const results = await Promise.all(
          registers.map((register, index) =>
            write(register, changeOf(states[index]?.lease ?? null, states[index]?.era)),
          ),
        );
        equal(results.filter((result) => result !== 'conflict').length, 1, `accepted in round ${round}`);
      }
    });

    test('refuses a change of an earlier record, even if the new one looks the same (L1)', async () => {
      const register = await connect();
      const first = await replace(register);
      const { era } = await read(register);
      const same = { ...changeOf(first, era), holder: first.holder, token: first.token };
      const second = await write(register, same);
      notEqual(second, 'conflict');
      equal(await write(register, changeOf(first, era)), 'conflict');
      equal(await write(register, changeOf(null, era)), 'conflict', 'a record was created twice');
    });

    test('has one record for each election', async () => {
      await replace(await connect());
      const [server] = servers;
      for (const election of ['billing', 'Billing', 'a:b', 'ä*>.'])
        equal((await read(server?.register(election) as LeaseRegister)).lease, null, election);
    });

    test('lists the elections, and removes only an unchanged record (L18)', async () => {
      await replace(await connect());
      const [server] = servers;
      if (server?.elections === undefined) return { doesNotApply: 'the server has no elections' };
      const { elections } = server;
      const signal = AbortSignal.timeout(PATIENCE_MS);
      const [name, long] = ['ä*>. a:b', 'x'.repeat(257)];
      const old = await store(server, name);
      const current = await store(server, name);
      await store(server, long);
      await elections.remove(name, old, signal);
      deepEqual([...(await elections.list(10, signal))].sort(), [long, name]);
      await elections.remove(name, current, signal);
      deepEqual(await elections.list(10, signal), [long]);
      equal((await read(server.register(name))).lease, null);
      await store(server, name);
    });

    test('applies the condition of each write in a batch, as it does to a single one (L1, L17)', async () => {
      await connect();
      const [server] = servers;
      if (server?.elections?.exchange === undefined) return { doesNotApply: 'the server takes no batches' };
      const { era } = await read(server.register());
      const outdated = await replace(server.register('outdated'));
      const [kept, current, taken, early] = await Promise.all(
        ['outdated', 'current', 'taken', 'early'].map((name) => replace(server.register(name))),
      );
      const requests = [
        { election: 'outdated', change: changeOf(outdated, era) },
        { election: 'taken', change: changeOf(null, era) },
        { election: 'early', change: changeOf(era === undefined ? null : (early ?? null), 'another era') },
        { election: 'gone', change: changeOf(outdated, era) },
        { election: 'current', change: changeOf(current ?? null, era), isQuiet: true },
        { election: 'new "\\ \0 \ud800', change: changeOf(null, era) },
      ];
      const versionsOf = (states: readonly (LeaseState | 'conflict' | Error)[]) =>
        states.map((state) =>
          state === 'conflict' || state instanceof Error ? state : state.lease?.version,
        );
      const signal = AbortSignal.timeout(PATIENCE_MS);
      const answers = versionsOf(await server.elections.exchange(requests, signal));
      deepEqual(answers.slice(0, 4), ['conflict', 'conflict', 'conflict', 'conflict']);
      const expected = [kept?.version, taken?.version, early?.version, undefined, ...answers.slice(4)];
      const reads = requests.map(({ election }) => ({ election }));
      deepEqual(versionsOf(await server.elections.exchange(reads, signal)), expected);
      deepEqual(
        versionsOf(await Promise.all(reads.map(({ election }) => read(server.register(election))))),
        expected,
      );
    });

    test('reports changes until the signal aborts', async () => {
      const [register, other] = [await connect(), await connect()];
      if (register.watch === undefined) return { doesNotApply: 'the register has no watch' };
      let changes = 0;
      const closing = new AbortController();
      const watching = register.watch(() => void changes++, closing.signal);
      // The first changes may come before the watch has begun.
      await eventually('a change is reported', async () => (await replace(other), changes > 0), PATIENCE_MS);
      closing.abort();
      await watching;
    });

    test('refuses a change from before a fail-over, although the record is the same (L1)', async () => {
      if (rig.cutReplica === undefined) return { doesNotApply: 'the rig has no cutReplica' };
      const register = await connect();
      const known = await replace(register);
      const before = await read(register);
      const failOver = await rig.cutReplica();
      await replace(register);
      await failOver();
      const after = await eventually('it answers', () => read(register).catch(() => null), PATIENCE_MS);
      notEqual(after.era, before.era, 'the era is the same');
      deepEqual([after.lease?.token, after.lease?.era], [known.token, before.era]);
      equal(await write(register, changeOf(before.lease, before.era)), 'conflict');
      await replace(register);
    });
  });
}
