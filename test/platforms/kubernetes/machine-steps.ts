/** The steps in which the application loses a machine. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Trial } from '../trial.js';
import { interruption, waitFor } from '../wait.js';
import { WITHOUT_MACHINES, type Machines } from './machines.js';
import type { Namespace } from './namespace.js';
import type { KubernetesSetup } from './setups.js';

/** Longer than each lease and session, so that a wrong takeover has time to happen. */
const CUT_MS = 30_000;

interface Scene {
  readonly namespace: Namespace;
  readonly trial: Trial;
  readonly setup: KubernetesSetup;
  readonly machines: Machines;
}

const STEPS = { drains: drainEach, 'loss of a machine': stopLeader, 'cut between machines': cutPair };

export async function takeMachineSteps(
  namespace: Namespace,
  trial: Trial,
  setup: KubernetesSetup,
  machines: Machines | undefined,
): Promise<void> {
  for (const [step, act] of Object.entries(STEPS)) {
    if (machines === undefined) console.log(`  ${setup.name}, ${step}: ${WITHOUT_MACHINES}`);
    else await trial.takeStep(step, () => act({ namespace, trial, setup, machines }));
  }
}

async function drainEach({ namespace, setup, machines }: Scene): Promise<void> {
  for (const machine of machines.workers) {
    // The machine returns only after the scheduler has decided, as in an upgrade.
    await machines.whileDrained(machine, setup.selector, () => namespace.waitForScheduler(setup.nodes));
    await namespace.waitForPods(setup.nodes);
  }
}

async function stopLeader({ namespace, trial, setup, machines }: Scene): Promise<void> {
  const leader = await trial.waitForCluster();
  const places = await namespace.locatePods();
  const machine = places.get(leader.hostname) ?? '';
  trial.allowRepeats(trial.witness.listNodes().filter(({ hostname }) => places.get(hostname) === machine));
  await machines.whileStopped(machine, async () => {
    await trial.waitForSuccessor(leader);
    await trial.checkWork();
  });
  await namespace.waitForPods(setup.nodes);
}

async function cutPair({ namespace, trial, setup, machines }: Scene): Promise<void> {
  const leader = await trial.waitForCluster();
  const places = await namespace.locatePods();
  const machine = places.get(leader.hostname) ?? '';
  const follower = trial.witness.listNodes().find(({ hostname }) => places.get(hostname) !== machine);
  if (follower === undefined) throw new Error(`all pods are on ${machine}`);
  const canReach = (): Promise<boolean> => namespace.canReach(follower.hostname, leader.address);
  await waitFor('the follower reaches the leader', canReach);
  await machines.whileCut(machine, places.get(follower.hostname) ?? '', async () => {
    await waitFor('the follower is cut from the leader', async () => !(await canReach()));
    await sleep(CUT_MS, undefined, { signal: interruption.signal });
    await trial.waitForAcceptance();
  });
  await namespace.waitForPods(setup.nodes);
}
