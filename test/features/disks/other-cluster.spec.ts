/** R4, V5: the directory of a is of an earlier founding than those of b and c, and that of d is empty. In virtual time. */
import type { MemoryDisk } from '@nest-cluster/core/internal';
import { ClusterTestingModule } from '@nest-cluster/testing';

const ESTABLISHED_MS = 660_000;
const [EARLIER, LATER] = [
  ['a', 'a', 'a'],
  ['b', undefined, undefined],
];

let cluster: ClusterTestingModule;

const node = (name: string) => cluster.node(name);
const diskOf = (name: string) => node(name).disk as MemoryDisk;
const claim = (name: string, key: string) =>
  cluster.finish(node(name).store.set(key, name, { if: 'absent' }));
const dataAt = (name: string) => ['key', 'conditional', 'plain'].map((key) => node(name).store.peek(key));
const warningsAt = (name: string) => node(name).cluster.warnings.map(({ code }) => code);

function wipe(names: string): void {
  for (const name of names) for (const table of Object.values(diskOf(name).file)) table.clear();
}

async function start(names: string): Promise<void> {
  for (const name of names) await node(name).start();
}

async function joined(names: string): Promise<void> {
  for (const name of names)
    await cluster.eventually(
      `${name} has joined`,
      () => node(name).cluster.hasJoined && node(name).store.ready,
    );
}

async function stop(): Promise<void> {
  for (const each of cluster.nodes) await each.stop();
}

beforeEach(async () => {
  cluster = await ClusterTestingModule.start({
    seed: 1,
    disks: true,
    nodes: ['a', 'b', 'c', 'd'],
    module: (own) => ({ imports: [own] }),
    options: { size: 3 },
  });
  await node('d').stop();
  await claim('a', 'key');
  await claim('a', 'conditional');
  await cluster.finish(node('a').store.set('plain', 'a'));
  await stop();
  wipe('bcd');
  await start('bc');
  await joined('bc');
  await claim('b', 'key');
  await stop();
});
afterEach(() => cluster.close());

it('a wins against nodes that have just started empty', async () => {
  await start('bc');
  await joined('bc');
  await start('a');
  await cluster.advance(40_000);
  expect([dataAt('a'), dataAt('b')]).toEqual([EARLIER, EARLIER]);
  expect(node('b').cluster.losses.flatMap(({ conflicts }) => conflicts)).toMatchObject([
    { key: 'key', kept: 'a', dropped: 'b' },
  ]);
});

describe('once the later cluster is established', () => {
  beforeEach(() => cluster.advance(ESTABLISHED_MS));

  it.each(['bc', ''])('a is refused each time, and keeps its data; running before: "%s"', async (running) => {
    const { store, registers } = diskOf('a').copy();
    await start(running);
    await joined(running);
    for (const attempt of ['first', 'second']) {
      await start('abc');
      await cluster.advance(40_000);
      expect([node('a').cluster.isMember, node('a').store.ready]).toEqual([false, false]);
      expect(warningsAt('a').sort()).toEqual(['CLUSTER_DISK_REFUSED', 'CLUSTER_NOT_GREEN']);
      expect([...warningsAt('b'), ...warningsAt('c')]).toContain('CLUSTER_DISK_REFUSED');
      await claim('b', attempt);
      await node('a').stop();
    }
    expect([diskOf('a').file.store, diskOf('a').file.registers]).toEqual([store, registers]);
    wipe('a');
    await start('a');
    await joined('a');
    expect([dataAt('a'), node('b').cluster.losses]).toEqual([LATER, []]);
  });

  it.each(['runs on', 'restarts'])('d drops what it has copied from a, and %s', async (how) => {
    await start('da');
    await cluster.advance(20_000);
    expect(diskOf('d').file.registers.size).toBeGreaterThan(0);
    if (how === 'restarts') await stop();
    await start('bcd');
    await joined('bcd');
    expect([dataAt('b'), dataAt('d'), node('b').cluster.losses]).toEqual([LATER, LATER, []]);
  });

  it('the team can return to the data of a, and c does not displace it at the next start', async () => {
    await start('abc');
    await joined('bc');
    await stop();
    wipe('b');
    await start('abd');
    await joined('abd');
    await stop();
    await start('cabd');
    await joined('abd');
    expect([dataAt('b'), node('c').cluster.isMember]).toEqual([EARLIER, false]);
  });
});
