/** The days of a Compose project. */
import type { Applications } from '../applications.js';
import type { Tool } from '../tool.js';
import type { Trial } from '../trial.js';
import { Project } from './project.js';
import type { ComposeSetup } from './setups.js';

/** Less than the shortest `stop_grace_period`. */
const STOP_MS = 12_000;
const ALL = { stopsAll: true };

export async function tryCompose(
  docker: Tool,
  applications: Applications,
  setup: ComposeSetup,
): Promise<void> {
  const folder = await setup.prepare(applications);
  const project = new Project(setup.name, docker, setup, folder);
  const neighbour = new Project(`${setup.name}-neighbour`, docker, setup, folder);
  // Docker answers from the networks in the order of their names, and this one must come first to do harm.
  const proxy = `a-proxy-of-${project.id}`;
  await docker.run('network', 'create', proxy);
  try {
    const trial = await project.beginTrial();
    await takeSteps(docker, project, trial);
    project.joinNetwork(proxy);
    neighbour.joinNetwork(proxy);
    await startBeside(project, trial, neighbour);
  } catch (error) {
    await Promise.all([project.keepEvidence(), neighbour.keepEvidence()]);
    throw error;
  } finally {
    await Promise.all([project.remove(), neighbour.remove()]);
    await docker.run('network', 'rm', proxy);
  }
}

async function takeSteps(docker: Tool, project: Project, trial: Trial): Promise<void> {
  const scale = (nodes: number): Promise<string> => {
    trial.expected.nodes = nodes;
    return project.start('--no-recreate', '--scale', `app=${nodes}`);
  };
  await trial.takeStep('start', () => project.start());
  trial.expected.release = 'second';
  await trial.takeStep('deploy', () => project.deploy('second'), ALL);
  const deployBadImage = async (): Promise<void> => {
    await project.deploy('bad');
    await trial.waitForBadRelease();
    await project.deploy('second');
  };
  await trial.takeStep('bad image', deployBadImage, ALL);
  await trial.takeStep('stop while loading', () =>
    trial.removeWhileLoading(
      () => scale(4),
      () => scale(3),
      STOP_MS,
    ),
  );
  await trial.takeStep('kill', () => trial.killLeader().then(() => project.start('--no-recreate')));
  await trial.takeStep('stop of the leader', async () => {
    await docker.run('stop', (await trial.waitForCluster()).hostname);
    await project.start('--no-recreate');
  });
  await trial.takeStep('scale up', () => scale(4));
  await trial.takeStep('scale down', () => scale(3));
  // The witness keeps the network in use, so Compose leaves it.
  await trial.takeStep('full stop', () => project.compose.run('down').then(() => project.start()), ALL);
}

/** Each project starts while the other one runs. A request that reaches the wrong one is missing in the ledger. */
async function startBeside(project: Project, trial: Trial, neighbour: Project): Promise<void> {
  const other = await neighbour.beginTrial();
  other.expected.release = trial.expected.release;
  await other.takeStep('start', () => neighbour.start());
  await trial.takeStep(
    'start beside another project',
    () => project.compose.run('down').then(() => project.start()),
    ALL,
  );
  await other.takeStep('beside the first project', () => Promise.resolve());
}
