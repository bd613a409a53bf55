/** The test of the platforms runs only where its own variables say. */
import { Machines, readMachineCommands } from './kubernetes/machines.js';
import { pointAtEngine, readOnlyContext, readTargets } from './targets.js';

const USUAL = { DOCKER_HOST: 'unix:///usual.sock', DOCKER_CONTEXT: 'usual', KUBECONFIG: __filename };

it('takes none of the usual variables, and says how to get an engine and a cluster', () => {
  expect(() => readTargets(USUAL)).toThrow(/PLATFORMS_DOCKER_HOST[^]*kind create cluster/);
  expect(readTargets({ ...USUAL, PLATFORMS_DOCKER_HOST: 'unix:///own.sock' }).kubectl).toBeUndefined();
  expect(readTargets({ ...USUAL, PLATFORMS_KUBECONFIG: __filename }).docker).toBeUndefined();
});

it('lets no context, builder or project of the user override its engine', () => {
  const env = { ...USUAL, BUILDX_BUILDER: 'remote', COMPOSE_PROJECT_NAME: 'shop', PATH: '/bin' };
  expect(pointAtEngine(env, 'unix:///own.sock')).toEqual({
    DOCKER_HOST: 'unix:///own.sock',
    BUILDX_BUILDER: 'default',
    KUBECONFIG: __filename,
    PATH: '/bin',
  });
});

it('refuses a kubeconfig that does not exist', () => {
  expect(() => readTargets({ PLATFORMS_KUBECONFIG: `${__filename}.none` })).toThrow(/none does not exist/);
});

it('refuses a kubeconfig without a context, or with several', async () => {
  const listing = (names: string) => ({ run: () => Promise.resolve(names) });
  await expect(readOnlyContext(listing('kind-platforms'))).resolves.toBe('kind-platforms');
  for (const names of ['', 'kind-platforms\nproduction'])
    await expect(readOnlyContext(listing(names))).rejects.toThrow(/exactly one context/);
});

describe('the loss of a machine', () => {
  const COMMANDS = { stop: 'off', start: 'on', cut: 'cut', mend: 'mend' };
  const ENV = {
    PLATFORMS_STOP_MACHINE: 'off',
    PLATFORMS_START_MACHINE: 'on',
    PLATFORMS_CUT_MACHINES: 'cut',
    PLATFORMS_MEND_MACHINES: 'mend',
  };

  it('needs all its commands or none', () => {
    expect(readMachineCommands({})).toBeUndefined();
    expect(readMachineCommands(ENV)).toEqual(COMMANDS);
    expect(() => readMachineCommands({ ...ENV, PLATFORMS_START_MACHINE: '' })).toThrow(
      'Also set PLATFORMS_START_MACHINE',
    );
  });

  it('spares the control plane, and needs three workers', async () => {
    const machine = (name: string, key?: string) => ({
      metadata: { name },
      spec: { taints: key ? [{ key, effect: 'NoSchedule' }] : [] },
    });
    const find = (...items: object[]) =>
      Machines.find({ run: () => Promise.resolve(JSON.stringify({ items })) }, COMMANDS);
    const workers = [machine('a', 'node.kubernetes.io/unschedulable'), machine('b'), machine('c')];
    const control = machine('control', 'node-role.kubernetes.io/control-plane');
    await expect(find(...workers, control)).resolves.toMatchObject({
      controlPlane: 'control',
      workers: ['a', 'b', 'c'],
    });
    await expect(find(...workers)).rejects.toThrow('a control plane');
    await expect(find(control, ...workers.slice(1))).rejects.toThrow('exactly 3 workers');
  });
});
