/**
 * Tests that every leadership provider must pass (L1, L2, L3, L4, L6, L7). Run them for your own:
 *
 *     leadershipConformance('consul', async () => ({
 *       candidate: () => new ConsulLeadership(agent),
 *       leaseMs: 10_000,
 *     }));
 */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import type { LeadershipProvider } from '@nest-cluster/core';
import { monotonicMs } from '@nest-cluster/core/internal';
import { RecordedCandidate, type Standing } from './recorded-candidate.js';
import { optionalTests, type OptionalTest } from './optional-test.js';
import { eventually, runner, turn } from './suite.js';

/** An election with everything that it needs. Created for each test. */
export interface LeadershipRig {
  /** Creates another candidate, without starting it. `nodeName` is its future name. */
  candidate(nodeName: string): Promise<LeadershipProvider> | LeadershipProvider;
  /** Maximum time from a crash of the leader to the next one, in milliseconds. */
  readonly leaseMs: number;
  /** Isolates a candidate. To the others it must look like a crash. */
  cut?(candidate: LeadershipProvider): Promise<void> | void;
  /** Makes the system that holds the lease unavailable for all nodes, and available again. */
  readonly outage?: { begin(): Promise<void> | void; end(): Promise<void> | void };
  /**
   * Cuts the replication to a standby of the system that holds the lease. Returns a function that makes the
   * standby take over, so the system has lost all later writes. Leave it out if the system cannot lose any.
   */
  cutReplica?(): Promise<() => Promise<void> | void> | (() => Promise<void> | void);
  /** Releases the resources of the rig. */
  close?(): Promise<void> | void;
}

/** A candidate with a higher priority counts as this many, so its head start outlasts a slow request. */
const RANKS_APART = 5;

export interface LeadershipConformanceOptions {
  /** Maximum time until the first leader, in milliseconds. Default 10,000. */
  readonly patienceMs?: number;
  /**
   * After a regular handover, the successor must lead before the lease would have expired. If less than this time is left of
   * the lease, it has this time, in milliseconds. Default 1,000.
   */
  readonly handoverMs?: number;
}

/**
 * Defines tests that every leadership provider must pass. Call it in a spec. `make` is called before each
 * test. Unless the test `waitsForExpiry`, the rig should have a long lease, so that no pause of the machine ends it.
 */
export function leadershipConformance(
  name: string,
  make: (test: { readonly waitsForExpiry: boolean }) => Promise<LeadershipRig> | LeadershipRig,
  { patienceMs = 10_000, handoverMs = 1_000 }: LeadershipConformanceOptions = {},
): void {
  const { describe, beforeEach, afterEach } = runner();

  describe(`leadership by ${name}`, () => {
    let rig: LeadershipRig;
    let voters: RecordedCandidate[];
    let watch: NodeJS.Timeout;
    let doubles: string[];
    let close: LeadershipRig['close'];

    const leaders = (): RecordedCandidate[] => voters.filter((voter) => voter.isLeader);
    const begin = async (
      nodeName: string,
      { candidate = true, priority = 0 }: Partial<Standing> = {},
    ): Promise<RecordedCandidate> => {
      const rank = (but?: string): number =>
        RANKS_APART *
        voters.filter(
          ({ hasStarted, standing, incarnation }) =>
            hasStarted && standing.priority > priority && incarnation !== but,
        ).length;
      const voter = new RecordedCandidate(
        await rig.candidate(nodeName),
        nodeName,
        randomBytes(16).toString('hex'),
        { candidate, priority, rank },
      );
      voters.push(voter);
      await voter.start();
      return voter;
    };
    const oneLeads = (among = voters, timeoutMs = patienceMs): Promise<RecordedCandidate> =>
      eventually('a node leads', () => among.find(({ isLeader }) => isLeader), timeoutMs);
    const three = async (): Promise<RecordedCandidate> => {
      for (const each of ['a', 'b', 'c']) await begin(`${each}@conformance`);
      return await oneLeads();
    };

    /** Without a release, no other node could lead before `until`, the end of the lease. */
    const succeeds = async (former: RecordedCandidate, until: number): Promise<void> => {
      const end = Math.max(until, monotonicMs() + handoverMs);
      const others = voters.filter((voter) => voter !== former);
      const began = () => others.find(({ isLeader }) => isLeader)?.terms.at(-1);
      const { at } = await eventually('another node leads', began, rig.leaseMs + patienceMs);
      ok(at < end, 'the successor led only after the lease had expired');
    };

    beforeEach(async () => {
      voters = [];
      doubles = [];
      close = undefined;
      watch = setInterval(() => {
        const now = leaders();
        if (now.length > 1) doubles.push(now.map(({ nodeName }) => nodeName).join(' and '));
      }, 1);
    }, patienceMs + 10_000);

    afterEach(async () => {
      clearInterval(watch);
      for (const voter of voters) await voter.stop();
      await close?.();
    }, patienceMs + 10_000);

    const optional = optionalTests(4 * patienceMs + 3 * rigPatience(patienceMs));
    const test = (what: string, body: OptionalTest, needs = { waitsForExpiry: false }): void =>
      optional(what, async () => {
        rig = await make(needs);
        close = () => rig.close?.();
        const result = await body();
        deepEqual(doubles, [], 'two led at once (L1)');
        const tokens = voters.flatMap(({ terms }) => terms).sort((one, other) => one.at - other.at);
        for (const [index, { token }] of tokens.entries()) {
          ok(Number.isSafeInteger(token) && token > 0, `a token is a whole number above 0, not ${token}`);
          ok(
            token > (tokens[index - 1]?.token ?? 0),
            `the token did not grow: ${tokens.map((term) => term.token).join(', ')} (L3)`,
          );
        }
        for (const voter of voters) deepEqual(voter.mistakes, []);
        return result;
      });
    const testExpiry = (what: string, body: OptionalTest): void => test(what, body, { waitsForExpiry: true });

    testExpiry('lets a single candidate lead and renew', async () => {
      const alone = await begin('a@conformance');
      await oneLeads();
      const left = alone.provider.leadsUntil() - monotonicMs();
      ok(left > 0 && left <= rig.leaseMs, `the lease ends within ${rig.leaseMs} ms, not ${left}`);
      await turn(Math.min(rig.leaseMs * 1.5, 5_000));
      ok(alone.isLeader, 'the lease was not renewed');
      equal(alone.terms.length, 1, 'a healthy leader keeps its term');
    });

    test('lets one of three candidates lead, and all report the same one (L1)', async () => {
      const leader = await three();
      await eventually(
        'all name the same leader, by leader() and by leaderChanged()',
        () =>
          voters.every(({ provider, knownLeader }) =>
            [provider.leader(), knownLeader].every(
              (each) => each?.name === leader.nodeName && each.token === leader.provider.token(),
            ),
          ),
        patienceMs,
      );
      for (const { provider } of voters.filter((voter) => voter !== leader)) equal(provider.leadsUntil(), 0);
    });

    test('hands over when the leader steps down (L6)', async () => {
      const first = await three();
      const until = first.provider.leadsUntil();
      first.provider.stepDown();
      ok(!first.isLeader, 'it leads after stepDown');
      await succeeds(first, until);
    });

    test('keeps the lease until the work of the term has ended (L4)', async () => {
      const first = await three();
      const until = first.provider.leadsUntil();
      first.holdsWork = true;
      first.provider.stepDown();
      await turn(Math.min(rig.leaseMs / 3, 1_000));
      equal(leaders().length, 0, 'a node leads while work of the last term runs');
      first.endWork();
      await succeeds(first, until);
    });

    test('hands over when the leader stops (L6)', async () => {
      const first = await three();
      const until = first.provider.leadsUntil();
      await first.stop();
      equal(first.provider.leadsUntil(), 0);
      await succeeds(first, until);
    });

    test('ignores stepDown on a node that does not lead', async () => {
      const first = await three();
      for (const voter of voters.filter((each) => each !== first)) {
        voter.provider.stepDown();
        voter.provider.workEnded(first.provider.token());
      }
      await turn(100);
      ok(first.isLeader, 'the leader lost its lease');
      equal(first.terms.length, 1);
    });

    test('treats a restarted node with the same name as another one, and raises the token (L3, L4)', async () => {
      const first = await begin('a@conformance');
      await oneLeads();
      const { token } = first.terms[0] ?? { token: 0 };
      await first.stop();
      const second = await begin('a@conformance');
      await oneLeads([second], rig.leaseMs + patienceMs);
      ok(second.provider.token() > token, 'the token did not grow over a restart');
    });

    test('starts again after a stop', async () => {
      const [first] = [await begin('a@conformance')];
      await oneLeads();
      await first.stop();
      first.incarnation = randomBytes(16).toString('hex');
      await first.start();
      await oneLeads([first], rig.leaseMs + patienceMs);
    });

    testExpiry(
      'replaces a leader without contact, but not before its lease has expired (L1, L6)',
      async () => {
        if (rig.cut === undefined) return { doesNotApply: 'the rig has no cut' };
        const first = await three();
        await rig.cut(first.provider);
        const cutAt = monotonicMs();
        const others = voters.filter((voter) => voter !== first);
        const next = await oneLeads(others, rig.leaseMs + patienceMs);
        ok(!first.isLeader, 'the one that was cut off leads on');
        ok(next.provider.token() > (first.terms.at(-1)?.token ?? 0));
        ok(monotonicMs() - cutAt < rig.leaseMs * 2 + 1_000, 'it took longer than two leases');
      },
    );

    test('lets only candidates lead, and the others know the leader', async () => {
      const observer = await begin('a@conformance', { candidate: false });
      if (!observer.provider.honours?.includes('candidate'))
        return { doesNotApply: 'the provider does not honour candidate' };
      const leader = await begin('b@conformance');
      await oneLeads([leader]);
      await eventually(
        'the other node knows the leader',
        () => observer.provider.leader()?.name === leader.nodeName,
        patienceMs,
      );
      await leader.stop();
      await turn(Math.min(rig.leaseMs / 2, 2_000));
      deepEqual(observer.terms, [], 'a node leads that is not a candidate');
    });

    test('prefers the node with the highest priority (L7)', async () => {
      const first = await begin('a@conformance');
      if (!first.provider.honours?.includes('priority'))
        return { doesNotApply: 'the provider does not honour priority' };
      await oneLeads();
      for (const [name, priority] of Object.entries({ b: 1, c: 3, d: 2 }))
        await begin(`${name}@conformance`, { priority });
      await eventually(
        'all know the leader',
        () => voters.every(({ provider }) => provider.leader()?.name === first.nodeName),
        patienceMs,
      );
      await first.stop();
      equal((await oneLeads()).nodeName, 'c@conformance');
    });

    testExpiry(
      'has no leader while the system that holds the lease is away, and one when it is back',
      async () => {
        if (rig.outage === undefined) return { doesNotApply: 'the rig has no outage' };
        await three();
        await rig.outage.begin();
        await eventually('no node leads', () => leaders().length === 0, rig.leaseMs + patienceMs);
        await turn(Math.min(rig.leaseMs, 2_000));
        deepEqual(leaders(), [], 'a node leads without the system');
        await rig.outage.end();
        await oneLeads(voters, rig.leaseMs + patienceMs);
      },
    );

    testExpiry('has one leader after a fail-over that has lost the last writes (L1)', async () => {
      if (rig.cutReplica === undefined) return { doesNotApply: 'the rig has no cutReplica' };
      const first = await begin('a@conformance');
      await oneLeads();
      await first.stop();
      // The standby knows that the lease was released, but not that another node has taken it.
      const failOver = await rig.cutReplica();
      const second = await begin('b@conformance');
      await oneLeads([second]);
      await failOver();
      const third = await begin('c@conformance');
      await turn(Math.min(rig.leaseMs * 1.5, 10_000));
      await oneLeads([second, third], rig.leaseMs + patienceMs);
    });
  });
}

function rigPatience(patienceMs: number): number {
  return patienceMs + 10_000;
}
