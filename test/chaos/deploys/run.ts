/** One history with `--deploys`: acts under load. After each, nothing that was acknowledged may be gone without a report (V5). */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { Deployment, type Hosts } from '../../support/deployment.js';
import { startLeaseHost } from '../../support/lease-host.js';
import type { Network } from '../lab/network.js';
import { Random } from '../random.js';
import { now } from '../until.js';
import type { Act } from './acts.js';
import { ENGINE_HOST, Platform, type Setup } from './platform.js';

const SETUPS: readonly [Setup, ...Setup[]] = [
  { env: { CLUSTER_SIZE: '3' }, hasEngine: false, fewest: 2 },
  { env: {}, hasEngine: true, fewest: 1 },
  { env: {}, hasEngine: false, fewest: 1 },
  { env: { CLUSTER_SIZE: '1' }, hasEngine: false, fewest: 1 },
  { env: { CLUSTER_SIZE: '3' }, hasEngine: true, fewest: 2 },
];

/** Plays each act once. The seed decides their order and the setup. Returns false after a violation. */
export async function runDeploys(
  network: Network,
  root: string,
  seed: number,
  acts: readonly (readonly [string, Act])[],
): Promise<boolean> {
  const setup = SETUPS[seed % SETUPS.length] ?? SETUPS[0];
  console.log(`seed ${seed}: ${JSON.stringify(setup)}`);
  const engine = setup.hasEngine
    ? await startLeaseHost(network.space(ENGINE_HOST), network.addressOf(ENGINE_HOST))
    : undefined;
  const nodes = new Deployment(hostsOf(network, root), { ...setup.env, ...engine?.env });
  const platform = new Platform(network, nodes, setup, new Random(seed));
  try {
    await platform.resize(Number(setup.env['CLUSTER_SIZE'] ?? 3));
    await nodes.verify();
    for (const [name, act] of platform.random.shuffle(acts)) await play(platform, name, act);
    return true;
  } catch (error) {
    console.log(` violation: ${error instanceof Error ? error.message : String(error)}`);
    return false;
  } finally {
    await nodes.close();
    await engine?.close();
    platform.heal();
  }
}

async function play(platform: Platform, name: string, act: Act): Promise<void> {
  const { nodes } = platform;
  const since = now();
  console.log(` ${name}`);
  nodes.losses.clear();
  await act.run(platform);
  await nodes.verify(act.mayLose);
  platform.heal();
  const unexpected = [...nodes.losses].filter((cause) => !act.mayLose || cause !== 'votersLost');
  if (unexpected.length > 0) throw new Error(`this act must not report ${unexpected.join(', ')}`);
  console.log(
    `  ${nodes.up.length} nodes have all ${nodes.acknowledged} writes after ${Math.round((now() - since) / 1_000)} s`,
  );
}

function hostsOf(network: Network, root: string): Hosts {
  const program = join(root, 'test/programs/deploy-node.mjs');
  return {
    addressOf: (host) => network.addressOf(host),
    start: (host, name, env) =>
      spawn('ip', ['netns', 'exec', network.space(host), process.execPath, program], {
        stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
        env: {
          PATH: process.env['PATH'] ?? '',
          CLUSTER_NODE_NAME: name,
          CLUSTER_BIND: network.addressOf(host),
          ...env,
        },
      }),
  };
}
