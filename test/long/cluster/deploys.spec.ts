/** Deploys and changes of the number of nodes, with each process on a host of its own, under load (V1 to V8). */
import { hostsOf } from '../../support/deploy-hosts.js';
import { Deployment, type State } from '../../support/deployment.js';
import { Lan } from '../../support/lan.js';
import { startLeaseHost, type LeaseHost } from '../../support/lease-host.js';
import { until } from '../../support/until.js';

const ENGINE_HOST = 9;

let lan: Lan;
let nodes: Deployment;

async function deploy(env: Readonly<Record<string, string>>, ...hosts: readonly number[]): Promise<void> {
  nodes = new Deployment(hostsOf(lan), env);
  await nodes.add(...hosts);
  await nodes.verify();
}

beforeEach(() => void (lan = new Lan(ENGINE_HOST)));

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

describe('with a lease in an engine and no size', () => {
  let engine: LeaseHost;
  beforeEach(
    async () => void (engine = await startLeaseHost(lan.space(ENGINE_HOST), lan.addressOf(ENGINE_HOST))),
  );
  afterEach(() => engine.close());

  it('two new nodes that are cut off from two old ones decide nothing, even with the lease', async () => {
    await deploy(engine.env, 1, 2);
    for (const old of [1, 2]) for (const fresh of [3, 4]) lan.cutLink(old, fresh);
    nodes.start(3, 4);
    await nodes.until(3, 'waits', ({ warnings }) => warnings.includes('CLUSTER_FOUNDING_WAITS'));
    await until('a new node has the lease', async () => {
      for (const old of [1, 2]) await nodes.node(old).ask('stepDown');
      const states = await Promise.all([3, 4].map((host) => nodes.node(host).ask<State>('state')));
      return states.some(({ isLeader }) => isLeader);
    });
    for (const host of [3, 4]) await nodes.until(host, 'has returned the lease', ({ isLeader }) => !isLeader);
    expect([...nodes.node(3).acked, ...nodes.node(4).acked]).toEqual([]);
    lan.mendLinks();
    await nodes.verify();
    expect([...nodes.losses]).toEqual([]);
  });

  it('after five of eight nodes are killed, the rest continues by itself', async () => {
    await deploy(engine.env, 1, 2, 3);
    await nodes.add(4, 5, 6, 7, 8);
    await nodes.verify();
    await nodes.stop('SIGKILL', 1, 2, 3, 4, 5);
    await nodes.verify(true);
    expect([...nodes.losses]).toEqual(['votersLost']);
  });

  it('after all nodes have stopped, the next one warns', async () => {
    await deploy(engine.env, 1, 2);
    await nodes.stop('SIGTERM', 1, 2);
    await nodes.add(3);
    await nodes.until(3, 'warns', ({ warnings }) => warnings.includes('CLUSTER_DECISIONS_LOST'));
    expect([...nodes.losses]).toEqual(['restarted']);
  });
});

it('a conditional entry ends although no leader lasts for its time to live', async () => {
  await deploy({}, 1);
  await nodes.node(1).ask('claim', 'claim', 20_000);
  await until('the entry has ended', async () => {
    const [old = 1] = nodes.up;
    await nodes.add(3 - old);
    await nodes.stop('SIGTERM', old);
    return (await nodes.node(3 - old).ask<string[]>('lacks', ['claim'])).length > 0;
  });
  await nodes.verify();
  expect([...nodes.losses]).toEqual([]);
});
