/** Real processes with `kubernetesLease()` and no size, as the Deployment runs them (V7). */
import { fork } from 'node:child_process';
import { MeshWiring, type Network } from '../../days/real/mesh-wiring.js';
import type { Act } from '../../days/story/story.js';
import { freePorts } from '../../support/free-port.js';
import { bundleNode, kill, listLosses, reach, start, work, writeMeshStory } from '../../support/mesh-days.js';
import { expectWorkDone, playStory } from '../../support/real-days.js';
import { apiServer } from '../../system/kubernetes/api-server.js';

function refuseFault(): never {
  throw new Error('loopback cannot be cut');
}

/** No namespace reaches the API server. */
const LOOPBACK: Network = {
  addressOf: (machine) => `127.0.0.${machine}`,
  fork: (_, [program = '', ...args], env) =>
    fork(program, args, { env, execArgv: [], stdio: ['ignore', 'ignore', 'ignore', 'ipc'] }),
  filterPackets: refuseFault,
  breakConnections: refuseFault,
};

/** The survivor must work alone before the next replica starts. */
function replace(victim: number, survivor: number, role: 'leading' | 'following'): Act[] {
  const leader = role === 'leading' ? victim : survivor;
  return [
    reach('leading', leader),
    kill(victim),
    work(survivor),
    start(survivor + 1),
    reach('green', survivor, survivor + 1),
  ];
}

async function play(name: string, ...acts: readonly Act[]): Promise<string[]> {
  const [program, server] = [await bundleNode(), await apiServer()];
  try {
    const wiring = new MeshWiring(LOOPBACK, {
      KUBECONFIG: server.kubeConfigFile,
      CLUSTER_PORT: String(await freePorts(2)),
      CLUSTER_LEADERSHIP: 'kubernetes',
      CLUSTER_KUBERNETES_LEASE: 'shop',
      CLUSTER_KUBERNETES_LEASE_SECONDS: '4',
    });
    const story = writeMeshStory({ size: 2, mesh: { strategy: 'file' } }, ...acts);
    const journal = await playStory(name, story, wiring, () => program);
    expectWorkDone(journal);
    return listLosses(journal);
  } finally {
    await server.close();
  }
}

it.concurrent('two replicas lose nothing when the leader or the other one is killed', async () => {
  const acts = [1, 2, 3, 4].flatMap((old) => replace(old, old + 1, old % 2 === 0 ? 'leading' : 'following'));
  expect(await play('two-replicas', ...acts)).toEqual([]);
});

it.concurrent(
  'one of five nodes continues by itself after the others are killed, and reports that',
  async () => {
    const acts = [start(3, 4, 5), reach('green', 1, 2, 3, 4, 5), kill(1, 2, 3, 4), work(5)];
    expect(await play('five-replicas', ...acts)).toEqual(['votersLost']);
  },
);
