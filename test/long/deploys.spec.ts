/** Deploys and changes of the number of nodes, with each process on a host of its own, under load (V1 to V8). */
import { Deployment, hostsOf } from '../support/deployment.js';
import { Lan } from '../support/lan.js';

let lan: Lan;
let nodes: Deployment;

async function deploy(env: Readonly<Record<string, string>>, ...hosts: readonly number[]): Promise<void> {
  nodes = new Deployment(hostsOf(lan), env);
  await nodes.add(...hosts);
  await nodes.verify();
}

beforeEach(() => void (lan = new Lan(8)));

afterEach(async () => {
  await nodes.close();
  await lan.close();
});

jest.setTimeout(300_000);

describe.each<[string, Record<string, string>]>([
  ['size 3', { CLUSTER_SIZE: '3' }],
  ['no size', {}],
])('with %s', (_, env) => {
  it('new nodes wait for old ones that they cannot reach at first, and then replace them', async () => {
    await deploy(env, 1, 2, 3);
    lan.split([4, 5, 6]);
    nodes.start(4, 5, 6);
    await nodes.until(4, 'waits', ({ warnings }) => warnings.includes('CLUSTER_FOUNDING_WAITS'));
    lan.heal();
    await nodes.verify();
    await nodes.stop('SIGTERM', 1, 2, 3);
    await nodes.verify();
    expect([...nodes.losses]).toEqual([]);
  });

  it('a rolling update, and scaling from 3 to 8 and back, lose nothing', async () => {
    await deploy(env, 1, 2, 3);
    for (const old of [1, 2, 3]) {
      await nodes.add(old + 3);
      await nodes.stop('SIGTERM', old);
    }
    await nodes.add(1, 2, 3, 7, 8);
    await nodes.stop('SIGTERM', 4, 5, 6, 1, 2);
    await nodes.verify();
    expect([...nodes.losses]).toEqual([]);
  });

  it('two of three nodes are killed and replaced without an operator', async () => {
    await deploy(env, 1, 2, 3);
    await nodes.stop('SIGKILL', 1, 2);
    await nodes.add(4, 5);
    await nodes.verify();
    expect([...nodes.losses]).not.toContain('merged');
  });

  it('after five of eight nodes are killed, one call recovers the rest', async () => {
    await deploy(env, 1, 2, 3);
    await nodes.add(4, 5, 6, 7, 8);
    await nodes.stop('SIGKILL', 1, 2, 3, 4, 5);
    const { missing } = await nodes.until(6, 'names the call', ({ warnings }) =>
      warnings.includes('CLUSTER_MAJORITY_LOST'),
    );
    await nodes.node(6).ask('recover', missing);
    await nodes.verify();
    expect([...nodes.losses]).toEqual(['votersLost']);
  });

  it('with lostMajority discovery, the survivors recover by themselves', async () => {
    await deploy({ ...env, CLUSTER_LOST_MAJORITY: 'discovery' }, 1, 2, 3);
    await nodes.add(4, 5, 6);
    await nodes.stop('SIGKILL', 1, 2, 3);
    await nodes.verify();
    expect([...nodes.losses]).toEqual(['votersLost']);
  });
});

it('one replica is updated by starting the new process first', async () => {
  await deploy({ CLUSTER_SIZE: '1' }, 1);
  for (const old of [1, 2, 3, 4]) {
    await nodes.add(old + 1);
    await nodes.stop('SIGTERM', old);
    await nodes.verify();
  }
  expect([...nodes.losses]).toEqual([]);
});

it('with sizeMin 1, one of three nodes continues after the others have shut down', async () => {
  await deploy({ CLUSTER_SIZE: '3', CLUSTER_SIZE_MIN: '1' }, 1, 2, 3);
  await nodes.stop('SIGTERM', 1, 2);
  await nodes.verify();
  expect([...nodes.losses]).toEqual([]);
});
