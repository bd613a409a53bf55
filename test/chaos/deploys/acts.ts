/** What operators and platforms do to real processes. Each act starts in a cluster that works. */
import type { State } from '../../support/deployment.js';
import { hold, until } from '../until.js';
import { NODES_MAX, type Platform } from './platform.js';

export interface Act {
  /** It ends half of the voters or more, so the last writes may be gone if that is reported. */
  readonly mayLose?: boolean;
  run(platform: Platform): Promise<void>;
}

const RECOVERY_MS = 60_000;

/** The hosts of the running nodes, and as many free ones. */
async function generations(platform: Platform): Promise<readonly [old: number[], fresh: number[]]> {
  await platform.resize(Math.min(3, platform.nodes.up.length));
  return [platform.nodes.up, platform.free(platform.nodes.up.length)];
}

/** Starts a new generation behind an obstacle, and stops the old one as soon as the new one is ready. */
async function replaceAfter(
  platform: Platform,
  hinder: (fresh: readonly number[]) => void,
  clear: () => void,
): Promise<void> {
  const { nodes, random } = platform;
  const [old, fresh] = await generations(platform);
  hinder(fresh);
  nodes.start(...fresh);
  for (const host of fresh) await nodes.until(host, 'runs', () => true);
  // An engine may give its lease to a new node.
  for (const host of old) await nodes.node(host).ask('stepDown');
  await hold(random.between(2_000, 6_000));
  clear();
  for (const host of fresh) await nodes.until(host, 'is ready', ({ isReady }) => isReady);
  await nodes.stop('SIGTERM', ...old);
}

/** Does what the log says, unless the cluster continues by itself. */
async function recover({ nodes }: Platform): Promise<void> {
  const node = nodes.node(nodes.up[0] ?? 0);
  await until('a loss is reported', RECOVERY_MS, async () => {
    const { missing, warnings } = await node.ask<State>('state');
    // A further voter may be declared down meanwhile, which the next call names.
    if (warnings.includes('CLUSTER_MAJORITY_LOST')) await node.ask('recover', missing).catch(() => undefined);
    return nodes.losses.size > 0;
  });
}

export const ACTS: Readonly<Record<string, Act>> = {
  surge: {
    async run(platform) {
      const [old] = await generations(platform);
      for (const host of old) {
        await platform.nodes.add(...platform.free(1));
        await platform.nodes.stop('SIGTERM', host);
      }
    },
  },
  'blue-green': {
    async run(platform) {
      const [old, fresh] = await generations(platform);
      await platform.nodes.add(...fresh);
      await platform.nodes.stop('SIGTERM', ...old);
    },
  },
  scale: {
    async run(platform) {
      await platform.resize(platform.random.pick([4, 5, 8, NODES_MAX]));
      await platform.resize(platform.random.pick([platform.setup.fewest, 3]));
    },
  },
  'late-meeting': {
    run: (platform) =>
      replaceAfter(
        platform,
        (fresh) => platform.isolate(fresh),
        () => platform.heal(),
      ),
  },
  'slow-discovery': {
    run(platform) {
      const { nodes } = platform;
      return replaceAfter(
        platform,
        (fresh) => fresh.forEach((host) => nodes.unanswered.add(host)),
        () => {
          nodes.unanswered.clear();
          nodes.list();
        },
      );
    },
  },
  'minority-killed': {
    async run(platform) {
      const count = platform.random.pick([3, 5]);
      await platform.resize(count);
      await platform.nodes.stop('SIGKILL', ...platform.some((count - 1) / 2));
      await platform.resize(3);
    },
  },
  'host-vanishes': {
    async run(platform) {
      await platform.resize(3);
      await platform.vanish(platform.some(1));
      await platform.resize(3);
    },
  },
  'stale-discovery': {
    mayLose: true,
    async run(platform) {
      const { nodes, random } = platform;
      await platform.resize(3);
      const victims = platform.some(2);
      for (const host of victims) nodes.stale.add(host);
      await platform.vanish(victims);
      nodes.start(...platform.free(2));
      await hold(random.between(2_000, 10_000));
      nodes.stale.clear();
      nodes.list();
    },
  },
  'majority-killed': {
    mayLose: true,
    async run(platform) {
      await platform.resize(5);
      const victims = platform.some(3);
      if (platform.random.chance(0.5)) await platform.vanish(victims);
      else await platform.nodes.stop('SIGKILL', ...victims);
      await recover(platform);
    },
  },
};
