/** The test of the platforms runs only where its own variables say. */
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
