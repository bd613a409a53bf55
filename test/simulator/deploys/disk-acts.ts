/** Stops of all nodes and faults of disks (R1 to R5, R7). A restarted process finds its disk under another name and address. */
import { shuffled } from '@nest-cluster/protocol';
import { between } from '../scenario.js';
import { pick } from '../settings.js';
import type { VirtualDisk } from '../virtual-disk.js';
import { resize, type Act } from './acts.js';
import type { DeployNode } from './deploy-node.js';
import type { Platform, Steps } from './platform.js';

const HOUR_MS = 3_600_000;
const FOREIGN = 'foreign';

const isListed = ({ deployment }: Platform): boolean => deployment.voters === undefined;

export function disksOf(nodes: readonly DeployNode[]): VirtualDisk[] {
  return nodes.flatMap(({ disk }) => disk ?? []);
}

/** Kills all nodes while they write. Returns their disks in any order. */
export function* cutPower(platform: Platform): Generator<number, VirtualDisk[], void> {
  const { world, ledger } = platform;
  for (let left = between(world, 0, 60); left > 0; left--) {
    for (const node of platform.some(1)) if (node.isResponsive) ledger.act(node);
    yield between(world, 0, 5);
  }
  const disks = shuffled(disksOf(platform.nodes), world.random);
  platform.kill(platform.nodes);
  platform.isolate([]);
  for (const host of world.hosts) host.lost = false;
  return disks;
}

export function* restart(platform: Platform, disks: readonly VirtualDisk[]): Steps {
  for (const disk of disks) {
    platform.startOn(disk);
    yield between(platform.world, 0, pick([1, 500, 6_000], platform.world.random));
  }
}

function setClocksBack(platform: Platform): void {
  platform.setClocks(platform.clockErrorMs - HOUR_MS);
  platform.ledger.clocksWentBack();
}

/** Three voters, none of which is about to get or lose its seat. */
export function* threeVoters(platform: Platform): Steps {
  yield* resize(platform, 3);
  yield 5_000;
}

export function* serve(platform: Platform, nodes: readonly DeployNode[] = platform.nodes): Steps {
  const served = new Set<DeployNode>();
  let turn = 0;
  yield* platform.until('deciding', () => {
    if (turn++ % 25 === 0) for (const node of nodes) platform.ledger.claim(node, () => served.add(node));
    return nodes.find((node) => !served.has(node) || !node.hasStore);
  });
}

export const DISK_ACTS: readonly Act[] = [
  {
    name: 'powerFailure',
    harm: 'none',
    *run(platform) {
      const { world } = platform;
      const before = disksOf(platform.nodes);
      const changes: (() => unknown)[] = [
        () => platform.nodes.find((node) => node.leads())?.stepDown(),
        () => platform.terminate(platform.some(pick([1, 2], world.random))),
        () => platform.kill(platform.some(1)),
        () => isListed(platform) && before.length < 6 && platform.start(pick([1, 2], world.random)),
      ];
      pick(changes, world.random)();
      const added = disksOf(platform.nodes).filter((disk) => !before.includes(disk));
      // Further failures hit the start itself.
      do {
        yield between(world, 0, pick([20, 700, 5_000], world.random));
        yield* cutPower(platform);
        yield pick([0, 1_000, 30_000], world.random);
        if (world.random() < 0.4) setClocksBack(platform);
        // Empty disks that start by themselves cannot know of the cluster.
        yield* restart(platform, [...shuffled(before, world.random), ...added]);
      } while (world.random() < 0.4);
    },
  },
  {
    name: 'majorityReturns',
    harm: 'none',
    *run(platform) {
      const { world, ledger } = platform;
      yield* threeVoters(platform);
      const [first, second, third] = yield* cutPower(platform);
      if (!first || !second || !third) return;
      platform.startOn(first);
      if (world.random() < 0.7) {
        // Neither an empty disk nor a copy makes a majority.
        const other = platform.newDisk();
        if (world.random() < 0.5) other.file = first.copy();
        const stranger = platform.startOn(other);
        yield* ledger.withoutQuorum(15_000);
        platform.kill([stranger]);
      }
      platform.startOn(second);
      yield* serve(platform);
      ledger.survived(platform.nodes);
      platform.startOn(third);
    },
  },
  {
    name: 'allShutDown',
    harm: 'none',
    *run(platform) {
      const { world, ledger, deployment } = platform;
      const keepsSeats = deployment.sizeMin === 2;
      if (keepsSeats) yield* threeVoters(platform);
      const disks = shuffled(disksOf(platform.nodes), world.random);
      if (world.random() < 0.5) yield* platform.stop(platform.nodes);
      while (platform.nodes.length > 0) yield* platform.stop(platform.some(1));
      yield* restart(platform, disks.splice(0, keepsSeats ? 2 : Infinity));
      yield* serve(platform);
      ledger.survived(platform.nodes);
      yield* restart(platform, disks);
    },
  },
  {
    name: 'lastVotersReturn',
    harm: 'none',
    applies: ({ fewest }) => fewest === 1,
    *run(platform) {
      yield* resize(platform, pick([1, 2], platform.world.random));
      yield* restart(platform, yield* cutPower(platform));
      yield* serve(platform);
      platform.ledger.survived(platform.nodes);
    },
  },
  {
    name: 'formerVotersReturn',
    harm: 'none',
    applies: ({ deployment }) => deployment.size === 3 && deployment.sizeMin === 1,
    *run(platform) {
      const { world } = platform;
      yield* threeVoters(platform);
      const former = platform.some(2);
      // The first one never hears that it has lost its seat.
      platform.kill(former.slice(0, 1));
      yield 10_000;
      yield* platform.stop(former.slice(1));
      const restarts = world.random() < 0.6;
      if (restarts) for (const disk of yield* cutPower(platform)) platform.startOn(disk);
      const returned = disksOf(former).map((disk) => platform.startOn(disk));
      if (restarts) yield between(world, 0, pick([500, 3_000], world.random));
      platform.isolate(returned);
      yield 45_000;
    },
  },
  {
    name: 'directoryOfAnotherCluster',
    harm: 'split',
    applies: ({ deployment }) => !deployment.hasEngine,
    *run(platform) {
      const { world, deployment } = platform;
      yield* threeVoters(platform);
      const own = yield* cutPower(platform);
      const laterMs = Math.max(0, platform.clockErrorMs) + HOUR_MS;
      const isEarlier = world.random() < 0.7;
      platform.setClocks(isEarlier ? -1_000 * HOUR_MS : laterMs);
      const others = platform.start(deployment.size ?? 3);
      // The clients do not use them.
      for (const node of others) node.isStopping = true;
      yield* platform.ready(others);
      let writer = others[0];
      writer?.write(FOREIGN, FOREIGN, () => (writer = undefined));
      yield* platform.until('acknowledging', () => writer);
      platform.kill(others);
      platform.setClocks(laterMs + HOUR_MS);
      platform.ledger.clocksWentBack();
      yield* restart(platform, own.splice(0, isListed(platform) ? 3 : 2));
      yield* serve(platform);
      if (world.random() < 0.5) {
        yield 2_000;
        yield* restart(platform, yield* cutPower(platform));
      }
      const stranger = platform.startOn(others[0]?.disk);
      const suspects = [stranger, ...platform.start(Number(isListed(platform)))];
      for (const node of suspects) node.isForeign = true;
      yield* platform.until('refused', () => suspects.find(({ ended, hasStore }) => !ended && !hasStore));
      yield* restart(platform, own);
      yield* serve(platform);
      const taker = platform.nodes.find(({ store }) => store.lookup(FOREIGN));
      if (taker) world.violate('R4', `${taker.name} has a key of another cluster`);
    },
  },
  {
    name: 'surveyDuringChange',
    harm: 'none',
    applies: isListed,
    *run(platform) {
      for (const node of platform.nodes) node.surveysAgain = node.leads();
      yield* resize(platform, platform.nodes.length + (platform.nodes.length > 3 ? -1 : 1));
    },
  },
  {
    name: 'lastVoterShutsDown',
    harm: 'none',
    applies: ({ fewest }) => fewest === 1,
    *run(platform) {
      yield* resize(platform, 1);
      const disks = disksOf(platform.nodes);
      yield* platform.stop(platform.nodes);
      yield* restart(platform, disks);
      yield* serve(platform);
      platform.ledger.survived(platform.nodes);
    },
  },
  {
    name: 'lastVoterFailsInStart',
    harm: 'none',
    applies: ({ fewest }) => fewest === 1,
    *run(platform) {
      yield* threeVoters(platform);
      const disks = disksOf(platform.nodes);
      yield* resize(platform, 1);
      const [last] = yield* cutPower(platform);
      if (!last) return;
      // It cannot store the next roster, so it stays the one directory that a start needs.
      last.fillsAt = 'roster:';
      for (const disk of disks) platform.startOn(disk);
      yield 15_000;
      yield* cutPower(platform);
      last.mend();
      platform.startOn(last);
      yield* serve(platform);
      platform.ledger.survived(platform.nodes);
    },
  },
  {
    name: 'majorityRestarts',
    harm: 'none',
    *run(platform) {
      yield* threeVoters(platform);
      const victims = platform.some(2);
      platform.isolate(victims);
      yield between(platform.world, 0, 300);
      platform.kill(victims);
      platform.isolate([]);
      yield* restart(platform, disksOf(victims).slice(0, 1));
      yield* serve(platform);
      yield* restart(platform, disksOf(victims).slice(1));
    },
  },
  {
    name: 'diskFails',
    harm: 'none',
    *run(platform) {
      const { world } = platform;
      yield* threeVoters(platform);
      const victim = platform.nodes.find((node) => node.leads() && world.random() < 0.5);
      const [disk] = disksOf(victim ? [victim] : platform.some(1));
      if (!disk) return;
      disk.failure = new Error('no space left');
      yield between(world, 500, 4_000);
      yield* serve(
        platform,
        platform.nodes.filter((node) => node.disk !== disk),
      );
      disk.failure = undefined;
      yield between(world, 0, 8_000);
      yield* restart(platform, yield* cutPower(platform));
    },
  },
  {
    name: 'majorityOfDisksFails',
    harm: 'none',
    *run(platform) {
      yield* threeVoters(platform);
      // They cannot store the loss of their seats, so the third must not continue without them.
      const leaving = platform.nodes.filter((node) => !node.leads()).slice(0, 2);
      const failed = disksOf(leaving);
      for (const disk of failed) disk.fillsAt = 'roster:';
      platform.terminate(leaving);
      yield between(platform.world, 500, 6_000);
      const others = (yield* cutPower(platform)).filter((disk) => !failed.includes(disk));
      for (const disk of failed) disk.mend();
      yield* restart(platform, failed);
      yield* serve(platform);
      platform.ledger.survived(platform.nodes);
      yield* restart(platform, others);
    },
  },
  {
    name: 'startWithFullDisks',
    harm: 'none',
    *run(platform) {
      yield* threeVoters(platform);
      const disks = yield* cutPower(platform);
      for (const disk of disks) disk.failure = new Error('no space left');
      yield* restart(platform, disks);
      yield 10_000;
      yield* cutPower(platform);
      setClocksBack(platform);
      for (const disk of disks) disk.failure = undefined;
      yield* restart(platform, disks);
    },
  },
  {
    name: 'oneDiskSetBack',
    harm: 'none',
    *run(platform) {
      yield* threeVoters(platform);
      const [disk] = disksOf(platform.some(1));
      if (!disk) return;
      const file = platform.world.random() < 0.5 ? disk.copy() : platform.newDisk().file;
      yield 3_000;
      platform.kill(platform.nodes.filter((node) => node.disk === disk));
      yield 5_000;
      disk.file = file;
      platform.startOn(disk);
    },
  },
  {
    name: 'disksLost',
    harm: 'loss',
    *run(platform) {
      yield* threeVoters(platform);
      yield* restart(platform, (yield* cutPower(platform)).slice(0, 1));
      platform.start(2);
    },
  },
  {
    name: 'disksSwitchedOffAndOn',
    harm: 'none',
    applies: (platform) => isListed(platform) && platform.nodes.length <= 5,
    *run(platform) {
      platform.isVolatile = true;
      for (const hasDisk of [false, true])
        for (const old of platform.nodes) {
          yield* platform.ready([platform.startOn(hasDisk ? platform.newDisk() : undefined)]);
          yield* platform.stop([old]);
        }
      yield 3_000;
      platform.isVolatile = false;
      yield* restart(platform, yield* cutPower(platform));
    },
  },
];
