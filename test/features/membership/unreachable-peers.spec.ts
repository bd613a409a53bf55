/** What a node says while only some of its links work (N7). */
import { registerLease, type ClusterOptions } from '@nest-cluster/core';
import { ClusterTestingModule, MemoryLeaseServer, type TestNode } from '@nest-cluster/testing';
import { Logger } from '@nestjs/common';

const CODE = 'CLUSTER_PEER_UNREACHABLE';

let cluster: ClusterTestingModule;
let spies: jest.SpyInstance[];

const listLines = (text: string): string[] =>
  spies.flatMap(({ mock }) => mock.calls.map(([line]) => String(line))).filter((line) => line.includes(text));
const listNamed = (node: TestNode): (string | undefined)[] =>
  node.cluster.warnings
    .filter(({ code }) => code === CODE)
    .map(({ message }) => /not reached (\S+)/.exec(message)?.[1]);
const withLease = (): ClusterOptions => {
  const register = new MemoryLeaseServer().register();
  const provider = registerLease('memory', () => ({ leaseMs: 2_000, register: () => register }));
  return { leadership: { provider } };
};

/** Resolves with the leader, followed by the others. */
async function start(options: ClusterOptions = {}): Promise<[TestNode, TestNode, TestNode]> {
  cluster = await ClusterTestingModule.start({ seed: 1, options, module: (node) => ({ imports: [node] }) });
  return cluster.nodes.toSorted((a, b) => Number(b.isLeader) - Number(a.isLeader)) as never;
}

beforeEach(() => {
  spies = (['log', 'warn'] as const).map((level) => jest.spyOn(Logger.prototype, level).mockImplementation());
});
afterEach(async () => {
  await cluster.close();
  jest.restoreAllMocks();
});

it.each([
  ['the leader and a follower', 0, (): ClusterOptions => ({})],
  ['two followers', 2, (): ClusterOptions => ({})],
  ['the holder of a lease and a follower', 0, withLease],
] as const)('%s name each other while they are cut apart', async (_, index, options) => {
  const nodes = await start(options());
  const [one, other, third] = [nodes[1], nodes[index], nodes[2 - index] as TestNode];
  cluster.split([one.name], [other.name]);
  await cluster.advance(29_000);
  expect(listLines(CODE)).toEqual([]);
  await cluster.advance(11_000);
  expect([one, other, third].map(listNamed)).toEqual([[other.name], [one.name], []]);
  await cluster.advance(60_000);
  expect(listLines(CODE)).toEqual(
    Array(2).fill(expect.stringContaining('locks, schedules and jobs may fail')),
  );
  cluster.heal();
  await cluster.eventually('the warnings have ended', () => nodes.flatMap(listNamed).length === 0, 20_000);
  expect(listLines('this node reaches')).toHaveLength(2);
});

it('ends the warning on both sides when one of them leaves, and reports no repair', async () => {
  const [leader, follower] = await start();
  cluster.split([leader.name], [follower.name]);
  await cluster.eventually('both warn', () => listLines(CODE).length === 2, 40_000);
  await cluster.finish(follower.cluster.leave());
  expect(listNamed(follower)).toEqual([]);
  await cluster.eventually('the leader warns no more', () => listNamed(leader).length === 0);
  expect(listLines('this node reaches')).toEqual([]);
});

it('does not add short cuts up', async () => {
  const [leader, follower] = await start();
  for (let turn = 0; turn < 4; turn++) {
    cluster.split([leader.name], [follower.name]);
    await cluster.advance(15_000);
    expect(follower.cluster.node(leader.name)).toMatchObject({ up: true, seen: false });
    cluster.heal();
    await cluster.eventually('the link works', () => follower.cluster.node(leader.name)?.seen, 20_000);
  }
  expect(listLines(CODE)).toEqual([]);
});

it('stays silent in a start, a deploy, and the loss of a machine', async () => {
  const [leader, ...followers] = await start();
  for (const node of cluster.nodes) {
    await node.stop();
    await node.start();
    await cluster.settled();
  }
  cluster.split(
    followers.map(({ name }) => name),
    [leader.name],
  );
  await cluster.advance(60_000);
  expect(listLines(CODE)).toEqual([]);
});

it('stays silent about a lost machine that a long suspicion keeps up', async () => {
  const [leader, follower, lost] = await start({ membership: { suspicionMs: 60_000 } });
  cluster.split([leader.name, follower.name], [lost.name]);
  await cluster.advance(50_000);
  expect(leader.cluster.node(lost.name)).toMatchObject({ up: true, seen: false, status: 'suspect' });
  expect(listLines(CODE)).toEqual([]);
});

it('logs that locks continue only when they do, although a lone holder of the lease keeps stepping down', async () => {
  const [leader, lone, third] = await start(withLease());
  cluster.split([leader.name, third.name], [lone.name]);
  await cluster.eventually('the lone node has been blocked', () => {
    if (!lone.isLeader) cluster.leader?.leadership.stepDown();
    return listLines('CLUSTER_DECISIONS_BLOCKED').length > 0;
  });
  await cluster.eventually('it has stepped down', () => !lone.isLeader);
  await cluster.advance(10_000);
  expect(listLines('elections continue')).toEqual([]);
  cluster.heal();
  await cluster.settled();
  expect(listLines('elections continue')).toHaveLength(1);
});
