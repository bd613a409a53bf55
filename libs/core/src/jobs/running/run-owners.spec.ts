import type { StoredRun, JobOffer } from '@nest-cluster/protocol';
import { BLOCK_MS, RunOwners, type OwnerParts } from './run-owners.js';

const RUN = { node: 'a', owner: 'a-1', startedAt: 100 } as StoredRun;
const announce = (ms: number) => ({ awaitedMs: { 'a-1': ms } }) as unknown as JobOffer;

function createOwners(isConnected: () => boolean, status = 'down', process = {}) {
  const time = { now: 0 };
  const awaited: string[] = [];
  const parts = {
    cluster: { nodes: [{ name: 'a', incarnation: 'a-1', status, ...process }] },
    node: { running: { plane: { mayBeBlocked: async () => isConnected() } } },
    runtime: { mono: () => time.now },
  } as unknown as OwnerParts;
  const owners = new RunOwners(parts, { awaited: (node) => awaited.push(node), gone: () => undefined });
  const mayWorkAt = async (now: number): Promise<boolean> => {
    time.now = now;
    owners.mayWork('a-1', RUN, 0);
    await new Promise(setImmediate);
    return owners.mayWork('a-1', RUN, 0);
  };
  return { mayWorkAt, awaited, owners, parts };
}

describe('the owner of a run that is not up (C10)', () => {
  it('is awaited for more than a minute while it is connected, but not for ever', async () => {
    const { mayWorkAt, awaited } = createOwners(() => true);
    expect([await mayWorkAt(0), await mayWorkAt(60_000), await mayWorkAt(BLOCK_MS)]).toEqual([
      true,
      true,
      false,
    ]);
    expect(awaited).toEqual(['a']);
  });

  it('is given up when its connection closes', async () => {
    let isConnected = true;
    const { mayWorkAt } = createOwners(() => isConnected);
    expect(await mayWorkAt(0)).toBe(true);
    isConnected = false;
    expect(await mayWorkAt(5_000)).toBe(false);
  });

  it.each([
    [50, true],
    [150, false],
  ])('beside a namesake that started at %i is awaited: %s', async (startedAt, isAwaited) => {
    expect(await createOwners(() => true, 'up', { incarnation: 'a-other', startedAt }).mayWorkAt(0)).toBe(
      isAwaited,
    );
  });

  it('is awaited for the rest of the shortest wait that other nodes announce', async () => {
    const { mayWorkAt, owners } = createOwners(() => true);
    expect(owners.shareWaits([announce(60_000), announce(40_000)])).toEqual({ 'a-1': 40_000 });
    expect([await mayWorkAt(29_000), await mayWorkAt(30_000)]).toEqual([true, false]);
  });

  it('is awaited no longer by a new node that finds the run before the offers', async () => {
    const { mayWorkAt, owners } = createOwners(() => true, 'up', { name: 'b', incarnation: 'b-1' });
    await mayWorkAt(0);
    owners.shareWaits([announce(0), announce(40_000)]);
    expect([await mayWorkAt(29_000), await mayWorkAt(30_000)]).toEqual([true, false]);
  });

  it('gets the whole wait again if it was up meanwhile', async () => {
    const { mayWorkAt, owners, parts } = createOwners(() => true);
    owners.shareWaits([announce(60_000)]);
    Object.assign(parts.cluster.nodes[0] ?? {}, { status: 'up' });
    expect(owners.shareWaits([announce(60_000)])).toBeUndefined();
    Object.assign(parts.cluster.nodes[0] ?? {}, { status: 'down' });
    expect([await mayWorkAt(0), await mayWorkAt(60_000)]).toEqual([true, true]);
  });

  it('is not awaited if it has left', async () => {
    expect(await createOwners(() => true, 'left').mayWorkAt(0)).toBe(false);
  });
});

describe('a red node with a run that needs no lease (C9, C20)', () => {
  const member = (status: string) => ({ role: 'member', status });

  it.each([
    ['doubts its quorum for a second', 999, {}, 'doubted'],
    ['has lost it after that', 1_000, {}, 'lost'],
    ['has lost it when it suspects a member', 0, { nodes: ['up', 'suspect', 'suspect'].map(member) }, 'lost'],
    ['has lost it when a suspect is down', 0, { nodes: ['up', 'up', 'down'].map(member) }, 'lost'],
    ['has lost it when it must join again', 0, { hasJoined: false }, 'lost'],
  ])('%s', (_, ms, change, verdict) => {
    let now = 0;
    const cluster = {
      state: 'green',
      quorum: 2,
      hasJoined: true,
      nodes: ['up', 'up', 'suspect'].map(member),
    };
    const parts = { cluster, node: {}, runtime: { mono: () => now } } as unknown as OwnerParts;
    const judgeQuorum = new RunOwners(parts, { awaited: jest.fn(), gone: jest.fn() }).watchQuorum();
    now = 60_000;
    expect(judgeQuorum()).toBe('reached');
    now += ms;
    Object.assign(cluster, { state: 'red' }, change);
    expect(judgeQuorum()).toBe(verdict);
  });
});
