/** What operators and platforms do to a cluster. Each act starts in a settled cluster. */
import { block, partition, pause, slow } from '../faults.js';
import { between } from '../scenario.js';
import { pick } from '../settings.js';
import { NODES_MAX } from './deployment.js';
import type { Harm } from './ledger.js';
import type { Platform, Steps } from './platform.js';
import { hasSeat } from '@nest-cluster/protocol';

export interface Act {
  readonly name: string;
  readonly harm: Harm;
  /** With the nodes' own votes, the cluster may need a recovery afterwards (V8). */
  readonly needsOperator?: boolean;
  applies?(platform: Platform): boolean;
  run(platform: Platform): Steps;
}

/** Longer than all waits for silent addresses and missing directories together, in milliseconds. */
export const LONG_CUT_MS = 75_000;

export const isSmall = ({ nodes }: Platform): boolean => nodes.length <= NODES_MAX / 2;

export function* resize(platform: Platform, count: number): Steps {
  yield* platform.ready(platform.start(count - platform.nodes.length));
  yield* platform.stop(platform.some(platform.nodes.length - count));
}

export const ACTS: readonly Act[] = [
  {
    name: 'surge',
    harm: 'none',
    applies: isSmall,
    *run(platform) {
      for (const old of platform.nodes) {
        yield* platform.ready(platform.start(1));
        yield* platform.stopCleanly([old]);
      }
    },
  },
  {
    name: 'blueGreen',
    harm: 'none',
    applies: isSmall,
    *run(platform) {
      const old = platform.nodes;
      const fresh = platform.start(old.length);
      if (platform.world.random() < 0.7) {
        platform.isolate(fresh);
        // An engine may give its lease to a new node.
        for (let turn = 0; turn < old.length; turn++) {
          old.find((node) => node.leads())?.stepDown();
          yield 300;
        }
        yield between(platform.world, 1_000, 12_000);
        platform.isolate([]);
      }
      yield* platform.ready(fresh);
      yield* platform.stopCleanly(old);
    },
  },
  {
    name: 'scale',
    harm: 'none',
    *run(platform) {
      yield* resize(
        platform,
        Math.max(platform.fewest, pick([1, 2, 3, 3, 4, 5, 8, NODES_MAX], platform.world.random)),
      );
    },
  },
  {
    name: 'slowShutdown',
    harm: 'none',
    *run(platform) {
      const { random } = platform.world;
      const staying = Math.max(platform.fewest, pick([1, 2, 3], random));
      const stopping = pick([2, 3, 4], random);
      yield* resize(platform, staying + stopping);
      platform.slowness = { drainMs: pick([0, 4_000], random), destroyMs: 7_000 };
      yield* platform.stopCleanly(
        random() < 0.7 ? platform.nodes.slice(0, stopping) : platform.some(stopping),
      );
      platform.slowness = { drainMs: 0, destroyMs: 0 };
    },
  },
  {
    name: 'handovers',
    harm: 'none',
    *run(platform) {
      for (let turn = 0; turn < 5; turn++) {
        platform.nodes.find((node) => node.leads())?.stepDown();
        yield between(platform.world, 500, 4_000);
      }
    },
  },
  {
    name: 'oneKilled',
    harm: 'none',
    applies: ({ nodes, deployment }) => nodes.length >= (deployment.hasEngine ? 2 : 3),
    *run(platform) {
      platform.kill(platform.some(1));
      yield between(platform.world, 0, 8_000);
      platform.start(1);
    },
  },
  {
    name: 'writerKilledAfterGrowth',
    harm: 'none',
    applies: ({ deployment }) => deployment.votersMax >= 5,
    *run(platform) {
      yield* resize(platform, 3);
      yield* platform.until('led', () =>
        platform.nodes.some((node) => node.leads()) ? undefined : platform.nodes[0],
      );
      const leader = platform.nodes.find((node) => node.leads());
      const writer = platform.nodes.find((node) => node !== leader);
      if (!leader || !writer) return;
      const fresh = platform.start(2);
      const others = platform.nodes.filter((node) => node !== leader && node !== writer);
      // Only the leader gets these writes at once. That is a majority of three, but not of five.
      partition(platform.world, [[writer.process], others.map(({ process }) => process)]);
      yield* platform.until('ready', () => {
        if (writer.isResponsive) platform.ledger.writePlain(writer);
        return fresh.find(({ isReady }) => !isReady);
      });
      for (const { name, groupsWhenReady } of fresh)
        if (groupsWhenReady > 1)
          platform.world.violate('V3', `${name} is ready while a start still needs the former voters`);
      platform.kill([leader, writer]);
    },
  },
  {
    name: 'stoppedWhileJoining',
    harm: 'none',
    applies: isSmall,
    *run(platform) {
      const { world } = platform;
      for (const node of platform.start(1)) {
        for (let waitedMs = 0; !node.hasStore && waitedMs < 10_000; waitedMs++) yield 1;
        yield between(world, 0, pick([3, 30, 100], world.random));
        platform.terminate([node], 0);
        yield* platform.until('ended', () => (node.ended ? undefined : node));
        const list = platform.nodes.find((other) => other.leads())?.process.view().voting?.list;
        if (hasSeat(list?.voters ?? [], node.process.info.incarnation))
          world.violate('V2', `${node.name} has shut down with a seat`);
      }
    },
  },
  {
    name: 'majorityReplaced',
    harm: 'loss',
    applies: (platform) => platform.nodes.length > 1,
    *run(platform) {
      const victims = platform.some(platform.nodes.length - 1);
      platform.kill(victims);
      yield between(platform.world, 0, 15_000);
      platform.start(victims.length);
    },
  },
  {
    name: 'majorityKilled',
    harm: 'loss',
    needsOperator: true,
    *run(platform) {
      const left = Math.max(platform.fewest, pick([1, 2, 3], platform.world.random));
      yield* resize(platform, 2 * left + pick([0, 2], platform.world.random));
      yield 3_000;
      const victims = platform.some(platform.nodes.length - left);
      // The survivors miss the last writes.
      platform.isolate(victims);
      yield between(platform.world, 0, 600);
      platform.kill(victims);
    },
  },
  {
    name: 'changeInCut',
    harm: 'cut',
    *run(platform) {
      const { world, deployment } = platform;
      const isFull = deployment.votersMax === 3;
      yield* resize(platform, isFull ? 6 : 3);
      const fresh = platform.start(isFull ? 0 : 3);
      yield* platform.until('linked', () => fresh.find(({ machine }) => machine.position === undefined));
      // One voter and the nodes without a seat are as many as a quorum.
      const voters = platform.nodes[0]?.process.view().voting?.list?.voters ?? [];
      const unlisted = platform.nodes.filter(({ process }) => !hasSeat(voters, process.info.incarnation));
      const leader = platform.nodes.filter((node) => node.leads());
      platform.isolate([...unlisted, ...(world.random() < 0.7 ? leader : platform.some(1))]);
      // The leader learns at once that the others are out of reach.
      if (world.random() < 0.6) platform.resetCutLinks();
      yield between(world, 3_000, pick([25_000, LONG_CUT_MS], world.random));
    },
  },
  {
    name: 'pairCut',
    harm: 'cut',
    applies: ({ deployment }) => deployment.sizeMin === 1,
    *run(platform) {
      yield* resize(platform, 2);
      yield 3_000;
      platform.isolate(platform.some(1));
      yield pick([25_000, LONG_CUT_MS], platform.world.random);
    },
  },
  {
    name: 'surgeInCut',
    harm: 'cut',
    applies: ({ deployment }) => !deployment.hasEngine,
    *run(platform) {
      yield* resize(platform, 3);
      const alone = platform.some(1);
      platform.isolate(alone);
      yield 14_000;
      // To this voter, it looks as if the others had been killed and replaced.
      platform.isolate([...alone, ...platform.start(2)]);
      yield LONG_CUT_MS;
    },
  },
  {
    name: 'removedVoterReturns',
    harm: 'cut',
    *run(platform) {
      yield* resize(platform, 3);
      const former = platform.some(2);
      const fresh = platform.start(3);
      platform.isolate(former.slice(0, 1));
      yield* platform.ready(fresh);
      yield 10_000;
      // These two are a majority of the list that the first one knows.
      platform.isolate(former);
      yield pick([20_000, LONG_CUT_MS], platform.world.random);
    },
  },
  {
    name: 'survivorMissesTerms',
    harm: 'loss',
    needsOperator: true,
    applies: ({ deployment }) => !deployment.hasEngine && deployment.sizeMin === 1,
    *run(platform) {
      yield* resize(platform, 3);
      const survivor = platform.some(1);
      const others = platform.nodes.filter((node) => !survivor.includes(node));
      platform.isolate(survivor);
      for (let term = 0; term < 3; term++) {
        others.find((node) => node.leads())?.stepDown();
        yield 3_000;
      }
      platform.kill(others);
    },
  },
  {
    name: 'laggardStays',
    harm: 'loss',
    applies: ({ deployment }) => deployment.hasEngine && deployment.sizeMin === 1,
    *run(platform) {
      const { world } = platform;
      yield* resize(platform, 3);
      const laggard = platform.nodes.filter((node) => !node.leads()).slice(0, 1);
      const others = platform.nodes.filter((node) => !laggard.includes(node));

      platform.isolate(laggard);
      yield between(world, 200, 1_000);
      yield* platform.stop(others);
    },
  },
  {
    name: 'votersCutOff',
    harm: 'loss',
    applies: (platform) => platform.deployment.hasEngine && isSmall(platform),
    *run(platform) {
      const old = platform.nodes;
      platform.isolate(platform.start(platform.deployment.size ?? 2));
      yield between(platform.world, 0, 5_000);
      // They still hold their locks, and cannot take the lease.
      for (const node of old) node.lease?.loseEngine();
      yield 50_000;
      platform.kill(old);
    },
  },
  {
    name: 'secondFounding',
    harm: 'split',
    applies: (platform) => !platform.deployment.hasEngine && isSmall(platform),
    *run(platform) {
      const { world, deployment, ledger } = platform;
      // Only wall clocks can show which of two clusters is older.
      platform.setClocks(Math.max(0, platform.clockErrorMs));
      // Locks from before end, and so do stale addresses.
      yield 10_000;
      platform.hidden = platform.start(deployment.size ?? pick([2, 3], world.random));
      ledger.losers = platform.hidden;
      platform.isolate(platform.hidden);
      yield* platform.ready(platform.hidden);
      yield between(world, 500, 4_000);
      platform.hidden = [];
      ledger.metAt = world.scheduler.now;
      const highest = Math.max(...platform.nodes.map(({ process }) => process.lease.token));
      platform.isolate([]);
      yield* platform.until('led with a token above those of both clusters', () =>
        platform.nodes.find(({ process }) => (process.view().leader?.token ?? 0) < highest),
      );
    },
  },
  {
    name: 'turmoil',
    harm: 'loss',
    needsOperator: true,
    *run(platform) {
      const { world } = platform;
      const [keeper] = platform.some(1);
      for (const end = world.scheduler.now + 14_000; world.scheduler.now < end;) {
        const [one, other] = platform.some(2).map(({ process }) => process);
        const few = platform.some(pick([1, 1, 2, 4], world.random));
        const victims = few.filter((node) => node !== keeper);
        const faults: (() => unknown)[] = [
          () => platform.start(Math.min(pick([1, 2, 4], world.random), NODES_MAX - platform.nodes.length)),
          () => platform.terminate(victims),
          () => platform.kill(victims.slice(0, 1)),
          () => platform.isolate(few),
          () => platform.isolate(platform.nodes.filter((node) => node.leads() || few.includes(node))),
          () => platform.isolate([]),
          () => platform.resetCutLinks(),
          () => platform.nodes.find((node) => node.leads())?.stepDown(),
          () => one && pick([pause, block], world.random)(world, one, between(world, 100, 4_000)),
          () => one && other && slow(world, one, other, between(world, 10, 500)),
        ];
        pick(faults, world.random)();
        yield between(world, 0, pick([5, 100, 3_000], world.random));
      }
      platform.isolate([]);
      yield* platform.until('ended', () => platform.nodes.find(({ isStopping }) => isStopping));
      platform.start(platform.fewest - platform.nodes.length);
    },
  },
];
