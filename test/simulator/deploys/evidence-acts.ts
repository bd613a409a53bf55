/** Starts beside a cluster that is out of reach, and starts with old or damaged disks (V4, V10, V11). */
import { shuffled } from '@nest-cluster/protocol';
import { between } from '../scenario.js';
import { pick } from '../settings.js';
import { isSmall, LONG_CUT_MS, resize, type Act } from './acts.js';
import type { DeployNode } from './deploy-node.js';
import { cutPower, disksOf, restart, serve, threeVoters } from './disk-acts.js';
import type { Platform, Steps } from './platform.js';

const mayGrow = (platform: Platform): boolean =>
  platform.deployment.voters === undefined && isSmall(platform);

/** Starts enough nodes for a founding, cut off from the running ones. */
function startApart(platform: Platform): DeployNode[] {
  const fresh = platform.start(platform.deployment.size ?? pick([1, 2], platform.world.random));
  platform.isolate(fresh);
  return fresh;
}

function* expectNoFounding({ world }: Platform, nodes: readonly DeployNode[], ms: number): Steps {
  yield ms;
  const founder = nodes.find(({ hasStore, status }) => hasStore || status.isReady);
  if (founder) world.violate('V10', `${founder.name} has started empty, although a cluster has data`);
}

export const EVIDENCE_ACTS: readonly Act[] = [
  {
    name: 'policyRefuses',
    harm: 'none',
    applies: mayGrow,
    *run(platform) {
      const fresh = startApart(platform);
      platform.world.conditions.cutAnswer = 'refused';
      yield* expectNoFounding(platform, fresh, between(platform.world, 4_000, 13_000));
    },
  },
  {
    name: 'cutAfterFirstContact',
    harm: 'cut',
    applies: (platform) => !platform.deployment.hasEngine && mayGrow(platform),
    *run(platform) {
      yield* resize(platform, platform.fewest);
      const fresh = platform.start(4);
      // Without a leader, no renewal carries the list to them.
      platform.nodes.find((node) => node.leads())?.stepDown();
      yield between(platform.world, 60, 200);
      platform.isolate(fresh.slice(1));
      yield 20_000;
    },
  },
  {
    name: 'otherSecret',
    harm: 'none',
    applies: mayGrow,
    *run(platform) {
      const fresh = startApart(platform);
      platform.world.conditions.cutAnswer = 'rejected';
      yield* expectNoFounding(platform, fresh, LONG_CUT_MS);
      platform.kill(fresh);
    },
  },
  {
    name: 'unlistedBesideLease',
    harm: 'none',
    applies: (platform) => platform.deployment.hasEngine && mayGrow(platform),
    *run(platform) {
      platform.hidden = startApart(platform);
      yield* expectNoFounding(platform, platform.hidden, 45_000);
      platform.hidden = [];
    },
  },
  {
    name: 'wrongRecovery',
    harm: 'split',
    applies: ({ deployment }) =>
      !deployment.hasEngine && !deployment.voters && (!deployment.hasDisks || deployment.size === 3),
    *run(platform) {
      const { world, ledger } = platform;
      yield* threeVoters(platform);
      const alone = platform.some(1);
      platform.isolate(alone);
      yield 14_000;
      // Discovery hides the majority, so the voter takes the two new nodes for its replacements.
      ledger.losers = platform.hidden = [...alone, ...platform.start(2)];
      platform.isolate(platform.hidden);
      yield* serve(platform, platform.hidden);
      yield 4_000;
      platform.hidden = [];
      ledger.metAt = world.scheduler.now;
    },
  },
  {
    name: 'oldDisksStartFirst',
    harm: 'split',
    applies: ({ deployment }) => deployment.hasDisks,
    *run(platform) {
      const { world, ledger } = platform;
      yield* threeVoters(platform);
      const old = disksOf(platform.some(2));
      const stopped = world.random() < 0.5 ? yield* cutPower(platform) : [];
      const snapshots = old.map((disk) => ({ disk, file: disk.copy() }));
      yield* restart(platform, stopped);
      yield* platform.ready(platform.nodes);
      yield* serve(platform);
      yield 3_000;
      // The remaining disk must have all writes, and not only a majority of them.
      for (const node of platform.nodes) node.isStopping = true;
      yield 6_000;
      const current = (yield* cutPower(platform)).filter((disk) => !old.includes(disk));
      for (const { disk, file } of snapshots) disk.file = file;
      yield* restart(platform, old);
      ledger.losers = platform.nodes;
      for (const node of platform.some(1)) ledger.reclaim(node);
      if (world.random() < 0.8) yield* serve(platform);
      ledger.metAt = world.scheduler.now;
      yield* restart(platform, current);
    },
  },
  {
    name: 'damagedDisksStartFirst',
    harm: 'loss',
    applies: ({ deployment }) => deployment.hasDisks,
    *run(platform) {
      const { world, deployment } = platform;
      yield* threeVoters(platform);
      const disks = yield* cutPower(platform);
      const lost = disks.splice(0, 2);
      for (const [at, disk] of lost.entries()) {
        disk.wipe();
        // The second one may be a new volume, unless one empty node is enough for a founding.
        disk.hasDamagedFiles =
          at === 0 || deployment.size !== 3 || deployment.hasEngine || world.random() < 0.5;
      }
      yield* restart(platform, shuffled(lost, world.random));
      yield* expectNoFounding(platform, platform.nodes, pick([15_000, LONG_CUT_MS], world.random));
      yield* restart(platform, disks);
    },
  },
];
