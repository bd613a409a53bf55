/** The days of an application on Kubernetes. */
import type { Applications } from '../applications.js';
import type { Tool } from '../tool.js';
import type { Trial } from '../trial.js';
import { waitFor } from '../wait.js';
import { Namespace } from './namespace.js';
import type { KubernetesSetup } from './setups.js';

/** SIGTERM comes after the 5 s of `preStop`, and SIGKILL after 30 s. */
const STOP_MS = 22_000;

export async function tryKubernetes(
  kubectl: Tool,
  applications: Applications,
  setup: KubernetesSetup,
): Promise<void> {
  const namespace = new Namespace(kubectl, setup, applications.makeFolder(setup.name));
  try {
    await takeSteps(namespace, await namespace.beginTrial(), setup);
  } catch (error) {
    await namespace.keepEvidence();
    throw error;
  } finally {
    await namespace.remove();
  }
}

async function takeSteps(namespace: Namespace, trial: Trial, setup: KubernetesSetup): Promise<void> {
  const { nodes, scaledNodes, workload } = setup;
  const waitForPods = (): Promise<string[]> => namespace.waitForPods(trial.expected.nodes);
  const scaleBack = (): Promise<unknown> => namespace.scale(nodes).then(waitForPods);
  const resize = async (count: number): Promise<void> => {
    trial.expected.nodes = count;
    await (workload.startsWith('statefulset/')
      ? resizeMesh(namespace, workload, count)
      : namespace.scale(count));
    await waitForPods();
  };
  await trial.takeStep('start', () => namespace.apply('first').then(waitForPods));
  await trial.takeStep('deletion while loading', () =>
    trial.removeWhileLoading(() => namespace.scale(nodes + 1), scaleBack, STOP_MS),
  );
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

/** The manual changes the number of replicas and `size` together. */
async function resizeMesh({ kubectl }: Namespace, workload: string, count: number): Promise<void> {
  const containers = [{ name: 'demo', env: [{ name: 'CLUSTER_SIZE', value: String(count) }] }];
  const patch = { spec: { replicas: count, template: { spec: { containers } } } };
  await kubectl.run('patch', workload, '--patch', JSON.stringify(patch));
}
