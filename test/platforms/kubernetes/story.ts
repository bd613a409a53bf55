/** The days of an application on Kubernetes. */
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, type Applications } from '../applications.js';
import { addKubernetes } from '../images.js';
import type { Tool } from '../tool.js';
import type { Trial } from '../trial.js';
import { waitFor } from '../wait.js';
import { takeMachineSteps } from './machine-steps.js';
import type { Machines } from './machines.js';
import { Namespace, TIMEOUT, type Folders } from './namespace.js';
import type { KubernetesSetup } from './setups.js';

/** SIGTERM comes after the 5 s of `preStop`, and SIGKILL after 30 s. */
const STOP_MS = 22_000;

export async function tryKubernetes(
  kubectl: Tool,
  applications: Applications,
  setup: KubernetesSetup,
  machines: Machines | undefined,
): Promise<void> {
  const namespace = new Namespace(kubectl, setup, await provideManifests(applications, setup));
  try {
    const trial = await namespace.beginTrial(machines);
    // The overlay of a mesh needs a machine for each pod.
    const hasOverlay = machines !== undefined || setup.way === 'engine';
    await namespace.chooseOverlay(hasOverlay);
    await trial.takeStep('start', () =>
      namespace.apply('first').then(() => namespace.waitForPods(setup.nodes)),
    );
    await takeMachineSteps(namespace, trial, setup, machines);
    await replacePods(namespace, trial, setup);
    if (hasOverlay)
      await trial.takeStep('removal of the overlay', async () => {
        await namespace.chooseOverlay(false);
        await namespace.apply('second');
        await namespace.waitForPods(setup.nodes);
      });
    await scalePods(namespace, trial, setup);
  } catch (error) {
    await namespace.keepEvidence();
    throw error;
  } finally {
    await namespace.remove();
  }
}

async function provideManifests(applications: Applications, setup: KubernetesSetup): Promise<Folders> {
  // Kustomize takes only relative paths, and resolves them after it has followed links.
  const scratch = realpathSync(applications.makeFolder(setup.name));
  if (setup.nestAdd === undefined)
    return {
      base: join(ROOT, 'deploy', setup.way),
      production: join(ROOT, 'deploy/production', setup.way),
      scratch,
    };
  const folder = realpathSync(join(await addKubernetes(applications, setup), 'k8s'));
  return { base: join(folder, 'base'), production: join(folder, 'production'), scratch };
}

async function replacePods(
  namespace: Namespace,
  trial: Trial,
  { nodes, workload }: KubernetesSetup,
): Promise<void> {
  const waitForPods = (): Promise<string[]> => namespace.waitForPods(nodes);
  let mostAtOnce = 0;
  const evictAll = async (): Promise<void> => {
    mostAtOnce = await drainPods(namespace, await waitForPods());
    await waitForPods();
  };
  await trial.takeStep('eviction', evictAll, { mayFail: false });
  // On a fast machine, new pods may be ready before the evicted ones stop answering.
  if (mostAtOnce > 1) throw new Error(`eviction: ${mostAtOnce} pods were evicted at once`);
  trial.expected.release = 'second';
  await trial.takeStep('deploy', () => namespace.apply('second').then(waitForPods));
  await trial.takeStep('bad image', async () => {
    await namespace.apply('bad');
    await trial.waitForBadRelease();
    await namespace.kubectl.run('rollout', 'undo', workload);
    await waitForPods();
  });
  await trial.takeStep('kill', () =>
    trial
      .killLeader()
      .then(() => trial.waitForCluster())
      .then(waitForPods),
  );
}

async function scalePods(namespace: Namespace, trial: Trial, setup: KubernetesSetup): Promise<void> {
  const { nodes, scaledNodes } = setup;
  const scaleBack = (): Promise<unknown> => namespace.scale(nodes).then(() => namespace.waitForPods(nodes));
  const resize = async (count: number): Promise<void> => {
    await (setup.way === 'statefulset'
      ? resizeStatefulSet(namespace, setup, trial.expected.nodes, count)
      : namespace.scale(count));
    trial.expected.nodes = count;
    await namespace.waitForPods(count);
  };
  await trial.takeStep('deletion while loading', () =>
    trial.removeWhileLoading(() => namespace.scale(nodes + 1), scaleBack, STOP_MS),
  );
  await trial.takeStep('scale up', () => resize(scaledNodes));
  await trial.takeStep('scale down', () => resize(nodes));
  const stopAll = async (): Promise<void> => {
    await namespace.scale(0);
    await namespace.waitForPods(0);
    await scaleBack();
  };
  await trial.takeStep('full stop', stopAll, { stopsAll: true });
}

/** Asks for all pods at once, and again for those that are refused. Resolves with the most that one round has evicted. */
async function drainPods(namespace: Namespace, pods: readonly string[]): Promise<number> {
  let [left, most] = [pods, 0];
  await waitFor('all pods are evicted', async () => {
    const evicted = await Promise.all(left.map((pod) => namespace.evictPod(pod)));
    most = Math.max(most, evicted.filter(Boolean).length);
    left = left.filter((_, at) => !evicted[at]);
    return left.length === 0;
  });
  return most;
}

/** The manual raises the replicas and `size` together. To shrink, it first replaces the pods that stay, in an order of its own. */
async function resizeStatefulSet(
  { kubectl }: Namespace,
  { workload, app }: KubernetesSetup,
  from: number,
  to: number,
): Promise<void> {
  const patch = (spec: object): Promise<string> =>
    kubectl.run('patch', workload, '--patch', JSON.stringify({ spec }));
  const template = {
    spec: { containers: [{ name: app, env: [{ name: 'CLUSTER_SIZE', value: String(to) }] }] },
  };
  if (to < from) {
    await patch({ template, updateStrategy: { type: 'OnDelete', rollingUpdate: null } });
    for (let ordinal = 0; ordinal < to; ordinal++) {
      await kubectl.run('delete', 'pod', `${app}-${ordinal}`);
      await kubectl.run('wait', workload, `--for=jsonpath={.status.availableReplicas}=${from}`, TIMEOUT);
    }
  }
  await patch({ template, replicas: to, updateStrategy: { type: 'RollingUpdate' } });
}
