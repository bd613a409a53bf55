/** Replicas under load that can reach only their engine meet its faults (G1, G2, G5, G6, X6). The stories mostly wait, so several run at once. */
import { cp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Journal } from '../../days/ledger/journal.js';
import type { Venue } from '../../days/real/engine-wiring.js';
import type { Story } from '../../days/story/story.js';
import { describeAllEngines, ENGINES, type Engine } from '../../system/engines/engines.js';
import { startNats } from '../../system/engines/nats-server.js';
import { Scope } from '../../system/engines/nodes.js';
import { PostgresServer, startPgBouncer, urlOf } from '../../system/engines/postgres-server.js';
import { startRedis } from '../../system/engines/redis-server.js';
import { ServiceAddress } from '../../system/engines/service-address.js';
import { ISOLATED, playOnEngine, playOnVenue } from '../../support/engine-days.js';
import { act, ROLL_CALL, UNTIMED, writeLoadedStory } from '../../support/loaded-stories.js';
import { expectWorkDone } from '../../support/real-days.js';

/** Longer than a session and a lease. */
const OUTAGE_MS = 16_000;
/** A job waits up to 70 s more for the run of a node that may only be blocked (C10). */
const FREEZE_MS = 100_000;
const SETUP = { backend: 'engine', pace: 3, ...UNTIMED } as const;
/** The first roll call gives the leader a lock that the copy lacks. */
const FAILOVER = writeLoadedStory(
  SETUP,
  { ...act({ type: 'failover', lagMs: 20_000 }), meanwhile: [{ ...ROLL_CALL, thenMs: 3_000 }] },
  ROLL_CALL,
);

async function expectSurvival(
  name: string,
  story: Story,
  prepare: (scope: Scope) => Promise<Omit<Venue, 'latencyMs'>>,
): Promise<Journal> {
  const scope = new Scope();
  try {
    const journal = await playOnVenue(name, story, { ...(await prepare(scope)), ...ISOLATED });
    expectWorkDone(journal);
    return journal;
  } finally {
    await scope.close();
  }
}

async function prepareRedis(scope: Scope): Promise<Omit<Venue, 'latencyMs'>> {
  return { server: scope.own(await startRedis()), urlAt: (port) => `redis://127.0.0.1:${port}` };
}

describeAllEngines('one URL', () => {
  it.concurrent(
    'has the run of a frozen leader repeated by another replica, and no other run (C3)',
    async () => {
      const story = writeLoadedStory(
        { ...SETUP, pace: 1 },
        ROLL_CALL,
        act({ type: 'batch', count: 1, runMs: 6_000 }, 0, 5_000),
        act({ type: 'block', who: 'leader' }, FREEZE_MS),
        ROLL_CALL,
      );
      const journal = await expectSurvival('frozen run', story, prepareRedis);
      const [frozen] = journal.list('blocked');
      const runs = journal.list('began').filter(({ key }) => key.startsWith('batch'));
      expect(runs.map(({ pid }) => pid === frozen?.pid)).toEqual([true, false]);
      expect(runs[1]?.at).toBeLessThan(frozen?.until ?? 0);
    },
  );

  it.concurrent.each(ENGINES)(
    '$name survives a restart, an outage, and a frozen leader that holds a lock',
    async (engine: Engine) => {
      const outages = [0, OUTAGE_MS].flatMap((ms) => [
        act({ type: 'outage', how: 'restart' }, ms),
        ROLL_CALL,
      ]);
      const story = writeLoadedStory(SETUP, ROLL_CALL, ...outages, act({ type: 'freeze' }));
      expectWorkDone(await playOnEngine('faults', story, engine, ISOLATED));
    },
  );

  it.concurrent(
    'Redis survives a restart without its data, also one that a holder does not notice',
    async () => {
      const story = writeLoadedStory(SETUP, ROLL_CALL, act({ type: 'wipe' }), ROLL_CALL);
      await expectSurvival('wipe', story, prepareRedis);
    },
  );

  it.concurrent('a single NATS server survives a power failure that loses the last writes', async () => {
    await expectSurvival('power failure', FAILOVER, async (scope) => {
      const server = scope.own(await startNats());
      const [data, synced] = [join(server.folder, 'jetstream'), join(server.folder, 'synced')];
      async function cutReplica(): Promise<() => Promise<void>> {
        server.signal('SIGSTOP');
        await cp(data, synced, { recursive: true });
        server.signal('SIGCONT');
        return async () => {
          await rm(data, { recursive: true });
          await rename(synced, data);
          await server.start();
        };
      }
      return { server, cutReplica, urlAt: (port) => `nats://127.0.0.1:${port}` };
    });
  });

  it.concurrent('PostgreSQL survives a fail-over to a standby that lacks the last writes', async () => {
    await expectSurvival('fail-over', FAILOVER, async (scope) => {
      const primary = scope.own(await PostgresServer.start());
      const standby = scope.own(await primary.standby());
      const address = scope.own(await ServiceAddress.start(primary.port));
      async function cutReplica(): Promise<() => Promise<void>> {
        await standby.cut();
        return () => {
          address.leadTo(standby.port);
          return standby.promote();
        };
      }
      const server = { port: address.port, kill: () => primary.kill(), start: () => primary.start() };
      return { server, cutReplica, urlAt: urlOf };
    });
  });

  it.concurrent('PostgreSQL scales behind PgBouncer in transaction mode', async () => {
    const story = writeLoadedStory(
      { ...SETUP, size: 4, hidesKills: true },
      ROLL_CALL,
      act({ type: 'resize', to: 1, how: 'kill' }),
    );
    await expectSurvival('pooler', story, async (scope) => {
      const { port } = scope.own(await PostgresServer.start());
      return { server: scope.own(await startPgBouncer(port)), urlAt: urlOf };
    });
  });
});
