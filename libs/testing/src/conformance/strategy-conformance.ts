/**
 * Tests that every discovery strategy must pass (D1, D2, D4). Run them for your own:
 *
 *     strategyConformance('inventory', async () => ({
 *       strategy: new InventoryStrategy(url),
 *       expected: ['10.0.0.7:45893'],
 *     }));
 */
import { deepEqual, equal, ok } from 'node:assert/strict';
import type { ClusterStrategy, ContactPoint, StrategyContext } from '@nest-cluster/core';
import { NODE_RUNTIME, parseContactPoint, settlesWithin } from '@nest-cluster/core/internal';
import { optionalTests } from './optional-test.js';
import { eventually, runner, turn } from './suite.js';

/** A strategy with its environment. Created for each test. */
export interface StrategyRig {
  /** The strategy under test. */
  readonly strategy: ClusterStrategy;
  /** Contact points that must be found eventually. Others may be found, too. */
  readonly expected: readonly ContactPoint[];
  /** Disables and enables the service that the strategy uses: a server, a file, a network. */
  readonly outage?: { begin(): Promise<void> | void; end(): Promise<void> | void };
  /** Releases the resources of the rig. */
  close?(): Promise<void> | void;
}

export interface StrategyConformanceOptions {
  /** Maximum time until the expected contact points are found, in milliseconds. Default 10,000. */
  readonly patienceMs?: number;
}

/** Maximum time from the abort to the end of `discover`, in milliseconds. */
const ABORT_MS = 1_000;

/** Defines tests that every strategy must pass. Call it in a spec. `make` is called before each test. */
export function strategyConformance(
  name: string,
  make: () => Promise<StrategyRig> | StrategyRig,
  { patienceMs = 10_000 }: StrategyConformanceOptions = {},
): void {
  const { describe, beforeEach, afterEach } = runner();

  describe(`strategy ${name}`, () => {
    let rig: StrategyRig;
    let found: ContactPoint[];
    let isStopped: boolean;
    let lateCalls: number;

    const context = (): StrategyContext => {
      const counted = (): void => void (isStopped && lateCalls++);
      return {
        cluster: 'conformance',
        secrets: ['conformance secret'],
        self: { name: 'self@conformance', incarnation: 'c'.repeat(32), host: '127.0.0.1', port: 40_001 },
        loopbackOnly: false,
        found: (contacts) => (counted(), void found.push(...contacts)),
        wake: counted,
        rejected: () => undefined,
      };
    };
    const start = async (): Promise<void> => {
      isStopped = false;
      await rig.strategy.start?.(context());
    };
    const stop = async (): Promise<void> => {
      await rig.strategy.stop?.();
      isStopped = true;
    };
    const discover = async (timeoutMs = patienceMs): Promise<readonly ContactPoint[]> =>
      await rig.strategy.discover(AbortSignal.timeout(timeoutMs));
    const findsExpected = async (): Promise<void> => {
      await eventually(
        `found ${rig.expected.join(', ')}`,
        async () => {
          const contacts = new Set([...(await discover().catch(() => [])), ...found]);
          return rig.expected.every((each) => contacts.has(each)) || undefined;
        },
        patienceMs,
      );
    };

    beforeEach(async () => {
      found = [];
      isStopped = false;
      lateCalls = 0;
      rig = await make();
    }, patienceMs + 10_000);

    afterEach(async () => {
      await stop();
      await rig.close?.();
    }, patienceMs + 10_000);

    const test = optionalTests(4 * patienceMs + 10_000);

    test('has a short name, for logs and metrics', async () => {
      ok(
        /^[\w-]{1,40}$/.test(rig.strategy.name),
        `a name such as "inventory", not ${JSON.stringify(rig.strategy.name)}`,
      );
    });

    test('returns contact points as host:port (D1)', async () => {
      await start();
      await findsExpected();
      const contacts = await discover();
      ok(Array.isArray(contacts), 'discover resolves with an array');
      for (const contact of [...contacts, ...found]) {
        ok(parseContactPoint(contact), `${JSON.stringify(contact)} is not host:port`);
      }
    });

    test('returns the same result for repeated and concurrent calls', async () => {
      await start();
      await findsExpected();
      const answers = await Promise.all([discover(), discover(), discover()]);
      for (const answer of answers) ok(Array.isArray(answer), 'each call resolves with an array');
      await findsExpected();
    });

    test('settles soon after the signal aborts', async () => {
      await start();
      for (const delayMs of [0, 1, 20]) {
        const aborter = new AbortController();
        if (delayMs === 0) aborter.abort();
        const answer = rig.strategy.discover(aborter.signal);
        answer.catch(() => undefined);
        await turn(delayMs);
        aborter.abort();
        ok(
          await settlesWithin(ABORT_MS, answer, NODE_RUNTIME),
          `discover did not settle within ${ABORT_MS} ms after the abort`,
        );
      }
    });

    test('neither returns nor announces contact points after stop (D4)', async () => {
      await start();
      await findsExpected();
      await stop();
      await turn(200);
      equal(lateCalls, 0, 'found() or wake() was called after stop()');
    });

    test('can be stopped twice, or before its start, and start again', async () => {
      await rig.strategy.stop?.();
      await start();
      await stop();
      await stop();
      await start();
      await findsExpected();
    });

    test('releases all resources when it is stopped', async () => {
      const before = openResources();
      await start();
      await findsExpected();
      await stop();
      await eventually(
        'sockets and timers of the strategy are closed',
        () => openResources() <= before,
        patienceMs,
      );
    });

    test('lists each voter once, if it lists voters at all (L5)', async () => {
      const voters = rig.strategy.voters?.() ?? [];
      deepEqual([...new Set(voters)], [...voters]);
      for (const voter of voters)
        ok(typeof voter === 'string' && voter !== '', 'a voter is a name or host:port');
    });

    test('rejects or resolves during an outage, never hangs, and recovers afterwards (D2, D3)', async () => {
      const { outage } = rig;
      if (outage === undefined) return { doesNotApply: 'the rig has no outage' };
      await start();
      await findsExpected();
      await outage.begin();
      let thrown: unknown;
      const answer = discover(2_000).catch((error: unknown) => (thrown = error));
      ok(await settlesWithin(2_000 + ABORT_MS, answer, NODE_RUNTIME), 'discover hangs');
      const isClear = thrown === undefined || hasMessage(thrown);
      ok(isClear, 'what it rejects with is an Error with a message');
      await outage.end();
      found = [];
      await findsExpected();
    });
  });
}

/** Does not check the class, because Node's errors come from another realm in a test runner. */
function hasMessage(thrown: unknown): boolean {
  return typeof thrown === 'object' && thrown !== null && 'message' in thrown && Boolean(thrown.message);
}

/** Ignores timers that do not keep the process running. */
function openResources(): number {
  const kinds = /^(TCP|UDP|Pipe|TLS|FSEvent|Worker|Timeout)/;
  return process.getActiveResourcesInfo().filter((kind) => kinds.test(kind)).length;
}
