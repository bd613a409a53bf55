/** Runs the shipped files on Docker and on Kubernetes: node test/platforms/dist/main.js [<parts of the names of setups>] */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Applications } from './applications.js';
import { COMPOSE_SETUPS } from './compose/setups.js';
import { tryCompose } from './compose/story.js';
import { buildImages } from './images.js';
import { Machines, readMachineCommands } from './kubernetes/machines.js';
import { KUBERNETES_SETUPS, type KubernetesSetup } from './kubernetes/setups.js';
import { tryKubernetes } from './kubernetes/story.js';
import { pointAtEngine, readOnlyContext, readTargets } from './targets.js';
import { Tool } from './tool.js';
import { interruption } from './wait.js';

interface Test {
  readonly name: string;
  readonly run: (applications: Applications) => Promise<unknown>;
}

const describeError = (error: unknown): string => (error instanceof Error ? error.message : String(error));

async function chooseTests(words: readonly string[]): Promise<Test[]> {
  const { docker, kubectl: anyContext } = readTargets(process.env);
  const context = anyContext && (await readOnlyContext(anyContext));
  const kubectl = anyContext?.extend([`--context=${context}`]);
  await docker?.run('version');
  await kubectl?.run('version');
  const kindCluster = context?.match(/^kind-(.+)/)?.[1];
  const commands = readMachineCommands(process.env);
  const machines = kubectl && commands && (await Machines.find(kubectl, commands));
  const built = new Set<string>();
  const provideImages = async (applications: Applications, setup: KubernetesSetup): Promise<void> => {
    if (docker === undefined || built.has(setup.application)) return;
    await loadImages(await buildImages(docker, applications, setup), kindCluster);
    built.add(setup.application);
  };
  if (kubectl && !(docker && kindCluster))
    console.log(
      'The cluster must have the images nest-cluster-platforms-*, which the setups "images-*" build on Docker.',
    );

  const tests: Test[] = [];
  if (docker) {
    for (const source of ['kubernetes', 'shipped']) {
      const run = async (applications: Applications): Promise<void> => {
        for (const setup of KUBERNETES_SETUPS)
          if (setup.name.startsWith(source)) await provideImages(applications, setup);
      };
      tests.push({ name: `images-${source}`, run });
    }
    for (const setup of COMPOSE_SETUPS)
      tests.push({ name: setup.name, run: (applications) => tryCompose(docker, applications, setup) });
  } else console.log('Docker is left out, because PLATFORMS_DOCKER_HOST is not set.');
  if (kubectl) {
    for (const setup of KUBERNETES_SETUPS) {
      const run = async (applications: Applications): Promise<void> => {
        await provideImages(applications, setup);
        await tryKubernetes(kubectl, applications, setup, machines);
      };
      tests.push({ name: setup.name, run });
    }
  } else console.log('Kubernetes is left out, because PLATFORMS_KUBECONFIG is not set.');

  const unknown = words.find((word) => !tests.some(({ name }) => name.includes(word)));
  if (unknown !== undefined)
    throw new Error(`No setup has "${unknown}" in its name: ${tests.map(({ name }) => name).join(', ')}`);
  return tests.filter(({ name }) => words.length === 0 || words.some((word) => name.includes(word)));
}

async function loadImages(names: readonly string[], kindCluster: string | undefined): Promise<void> {
  if (kindCluster === undefined) return;
  const env = pointAtEngine(process.env, process.env['PLATFORMS_DOCKER_HOST'] ?? '');
  await new Tool('kind', [], { env }).run('load', 'docker-image', '--name', kindCluster, ...names);
}

const tests = await chooseTests(process.argv.slice(2)).catch((error: unknown) => {
  console.error(describeError(error));
  process.exit(2);
});
// npm passes the terminal's signal on, so it arrives twice.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => interruption.abort());
const applications = new Applications(mkdtempSync(join(tmpdir(), 'nest-cluster-platforms-')));
let passed = 0;
for (const { name, run } of tests) {
  if (interruption.signal.aborted) break;
  const began = Date.now();
  try {
    await run(applications);
    passed++;
    console.log(`PASSED ${name} in ${Math.round((Date.now() - began) / 1_000)} s`);
  } catch (error) {
    console.error(`FAILED ${name}: ${describeError(error)}`);
  }
}
rmSync(applications.workshop, { recursive: true, force: true });
if (passed < tests.length) console.error('The logs are in test-results/platforms.');
console.log(`${passed} passed, ${tests.length - passed} failed`);
process.exit(passed === tests.length ? 0 : 1);
