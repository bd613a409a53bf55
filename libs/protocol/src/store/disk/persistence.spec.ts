import { Fleet, type Site } from '../fleet.fixture.js';
import type { StoreOptions } from '../options.js';
import { choose, keep, waitingAt } from '../partitions/partitions.fixture.js';
import { TestDisk } from './disk.fixture.js';

const NAMES = ['n0', 'n1', 'n2'];

function withDisks(options: Partial<StoreOptions> = {}, count = 3) {
  const disks = { n0: new TestDisk(), n1: new TestDisk(), n2: new TestDisk() };
  return { fleet: Fleet.ready(count, { options, disks }), disks };
}

/** Stops all nodes, and starts these. */
function restart(fleet: Fleet, names = NAMES, stoppedMs = 0): [Site, ...Site[]] {
  for (const site of fleet.alive) site.alive = false;
  fleet.run(stoppedMs);
  const sites = names.map((name) => fleet.start(name));
  fleet.run(3_000);
  return sites as [Site, ...Site[]];
}

function write(fleet: Fleet, site: Site, keys: number, prefix = 'k'): void {
  for (let at = 0; at < keys; at++) {
    fleet.set(site, `${prefix}${at}`, 'v');
    fleet.run(10);
  }
}

/** What a single node shows that starts with this disk. */
function contentOf(disk: TestDisk): Record<string, string> {
  const fleet = Fleet.ready(1, { disks: { n0: disk } });
  return fleet.content(fleet.at(0));
}

const has = ({ effects }: Site, type: Site['effects'][number]['type']): boolean =>
  effects.some((effect) => effect.type === type);

describe('R1: what waits for a sync', () => {
  it.each(['quorum', 'all'] as const)(
    'before the first list, level %s waits for missing directories',
    (ack) => {
      const { fleet } = withDisks();
      const holders = { type: 'holders', nodes: undefined, areEnough: false } as const;
      fleet.give(fleet.at(0), { ...holders, needed: undefined });
      const id = fleet.set(fleet.at(0), 'k', 'v', ack);
      fleet.run(1_000);
      expect(fleet.at(0).results.get(id)).toBeUndefined();
      fleet.give(fleet.at(0), { ...holders, needed: fleet.alive.map(({ info }) => info.incarnation) });
      expect(fleet.at(0).results.get(id)).toBe('acked');
    },
  );

  it.each([
    ['local', ['n0']],
    ['quorum', ['n0']],
    ['quorum', ['n1', 'n2']],
    ['all', ['n2']],
  ] as const)('a write at level %s waits for the disks %j, and readers do not', (ack, stalled) => {
    const { fleet, disks } = withDisks();
    for (const name of stalled) disks[name].isStalled = true;
    const id = fleet.set(fleet.at(0), 'k', 'v', ack);
    fleet.run(3_000);
    expect([fleet.at(0).results.get(id), fleet.get(fleet.at(2), 'k')]).toEqual([undefined, 'v']);
    disks[stalled[0]].isStalled = false;
    fleet.run(10);
    expect(fleet.at(0).results.get(id)).toBe('acked');
  });

  it.each([
    ['handedOver', 1],
    ['prepared', 1],
    ['prepared', 0],
  ] as const)('%s waits for the disk of node %i', (type, index) => {
    const { fleet, disks } = withDisks();
    const [site, disk] = [fleet.at(0), disks[`n${index}`]];
    const proposal = { id: 1, after: 0, voters: [fleet.at(index).info] };
    const isAnswered = (): boolean => {
      for (let round = 0; round < 2; round++) {
        fleet.run(100);
        fleet.give(site, type === 'prepared' ? { type: 'prepare', proposal } : { type: 'handOver' });
      }
      return has(site, type);
    };
    disk.isStalled = true;
    fleet.set(fleet.at(2), 'k', 'v');
    expect(isAnswered()).toBe(false);
    disk.isStalled = false;
    expect(isAnswered()).toBe(true);
  });

  it('a new node is ready when its disk has the copy', () => {
    const { fleet, disks } = withDisks({}, 2);
    write(fleet, fleet.at(0), 3);
    const site = fleet.start('n2');
    disks.n2.isStalled = true;
    fleet.run(1_000);
    expect(fleet.readiness(site)).toEqual([]);
    disks.n2.isStalled = false;
    fleet.run(10);
    expect([fleet.readiness(site), disks.n2.entries.size]).toEqual([[true], 3]);
  });

  it('a write costs two rows besides its own, and an idle store none', () => {
    const { fleet, disks } = withDisks();
    const { length } = disks.n1.log;
    write(fleet, fleet.at(0), 1);
    fleet.run(20_000);
    expect(disks.n1.log.slice(length).map(({ entries, records }) => [entries.length, records.size])).toEqual([
      [1, 2],
    ]);
  });
});

describe('R2: after a stop of all nodes', () => {
  it('a majority starts with all entries, and reports each once, unless it has expired meanwhile (R7)', () => {
    const { fleet, disks } = withDisks();
    fleet.set(fleet.at(0), 'short', 'v', 'quorum', 5_000);
    fleet.set(fleet.at(0), 'long', 'v', 'quorum', 20_000);
    fleet.run(100);
    const [site] = restart(fleet, ['n2', 'n1'], 10_000);
    expect(fleet.readiness(site)).toEqual([true]);
    expect(fleet.changes(site)).toMatchObject([{ type: 'written', key: 'long', node: { name: 'n0' } }]);
    fleet.run(8_000);
    expect([fleet.heard(site), disks.n2.entries.size]).toEqual([{}, 0]);
  });

  it('an empty disk does not count for the majority', () => {
    const { fleet, disks } = withDisks();
    disks.n2.isStalled = true;
    write(fleet, fleet.at(0), 1);
    disks.n1 = new TestDisk();
    const sites = restart(fleet, ['n1', 'n2']);
    fleet.run(60_000);
    expect(sites.flatMap((site) => fleet.readiness(site))).toEqual([]);
    fleet.start('n0');
    fleet.run(10_000);
    expect(sites.flatMap((site) => fleet.readiness(site))).toEqual([true, true]);
    expect(fleet.content(sites[0])).toEqual({ k0: 'v' });
  });

  it('the entries are there if a rolling update has added the disks', () => {
    const disks: Record<string, TestDisk> = {};
    const fleet = Fleet.ready(3, { disks });
    for (const [index, name] of NAMES.entries()) {
      write(fleet, fleet.at(index), 1, name);
      fleet.crash(fleet.at(index), true);
      disks[name] = new TestDisk();
      fleet.start(name);
      fleet.run(500);
    }
    expect(fleet.content(restart(fleet)[0])).toEqual({ n00: 'v', n10: 'v', n20: 'v' });
  });
});

describe('R4: a disk that is not current', () => {
  it('is refused if any row is missing', () => {
    const { fleet, disks } = withDisks();
    write(fleet, fleet.at(0), 3);
    fleet.delete(fleet.at(1), 'k0');
    fleet.run(100);
    expect(contentOf(disks.n0.after(Infinity))).toEqual({ k1: 'v', k2: 'v' });
    for (const table of ['entries', 'records'] as const)
      for (const key of disks.n0[table].keys()) {
        const copy = disks.n0.after(Infinity);
        copy[table].delete(key);
        expect(() => contentOf(copy)).toThrow('the store on the disk is damaged');
      }
  });

  it.each(['automatic', 'manual'] as const)(
    'changes nothing, from any moment of a first copy, with %s recovery',
    (recovery) => {
      const { fleet, disks } = withDisks({ recovery, batchEntriesMax: 4 }, 2);
      write(fleet, fleet.at(0), 20);
      let site = fleet.start('n2');
      fleet.run(2_000);
      const original = disks.n2;
      expect(original.log.length).toBeGreaterThan(4);
      for (let at = 0; at < 10; at++) fleet.delete(fleet.at(0), `k${at}`);
      const expected = fleet.content(fleet.at(0));
      for (const count of original.log.keys()) {
        fleet.crash(site);
        disks.n2 = original.after(count + 1);
        site = fleet.start('n2');
        fleet.run(3_000);
        for (const each of fleet.alive) expect([fleet.heard(each), waitingAt(each)]).toEqual([expected, []]);
      }
    },
  );
});

describe('R5: a disk that does not keep up', () => {
  it('refuses writes when its queue is full, even after the earlier ones have timed out', () => {
    const { fleet, disks } = withDisks({ writesMax: 4 });
    const site = fleet.at(0);
    disks.n0.isStalled = true;
    for (const prefix of ['a', 'b']) {
      write(fleet, site, 3, prefix);
      fleet.run(6_000);
    }
    expect(site.results.get(fleet.set(site, 'k', 'v', 'local'))).toBe('CLUSTER_STORE_BUSY');
  });

  it('delays the writes of peers, so its transactions stay small', () => {
    const { fleet, disks } = withDisks({ recentMax: 4, stepWritesMax: 1 });
    disks.n2.isStalled = true;
    write(fleet, fleet.at(0), 20);
    disks.n2.isStalled = false;
    fleet.run(1_000);
    expect([disks.n2.entries.size, Math.max(...disks.n2.log.map(({ entries }) => entries.length))]).toEqual([
      20, 4,
    ]);
  });

  it('serves reads after a failure, and counts again only when the new file has replaced the old one', () => {
    const { fleet, disks } = withDisks({ recentMax: 4 }, 2);
    const [writer, site] = [fleet.at(0), fleet.at(1)];
    write(fleet, writer, 10);
    fleet.give(site, { type: 'diskFailed' });
    const id = fleet.set(writer, 'late', 'v');
    fleet.run(1_000);
    expect(fleet.get(site, 'late')).toBe('v');
    disks.n1 = new TestDisk();
    fleet.give(site, { type: 'diskRewrite' });
    fleet.run(1_000);
    expect(disks.n1.log.map(({ isWhole }) => isWhole)).toEqual([false, false, true]);
    expect(site.results.get(fleet.set(site, 'refused', 'v', 'local'))).toBe('CLUSTER_DISK_FAILED');
    expect(writer.results.get(id)).toBeUndefined();
    fleet.give(site, { type: 'diskRecovered' });
    fleet.run(10);
    expect(writer.results.get(id)).toBe('acked');
    expect(contentOf(disks.n1)).toEqual(fleet.content(writer));
  });
});

describe('S10: epochs', () => {
  function afterRestarts(names: string[]) {
    const { fleet, disks } = withDisks({ retireAfter: 2, recentMax: 4 });
    write(fleet, fleet.at(0), 12);
    const { length } = disks.n0.log;
    for (let round = 0; round < 10; round++) write(fleet, restart(fleet, names)[0], 1, `r${round}.`);
    return { fleet, disks, length };
  }

  it('origins retire across stops, in small transactions, each of which loads', () => {
    const { disks, length } = afterRestarts(NAMES);
    expect(disks.n0.records.size).toBeLessThanOrEqual(8);
    for (let count = length; count <= disks.n0.log.length; count++) {
      expect(disks.n0.log[count - 1]?.entries.length).toBeLessThanOrEqual(4);
      expect(Object.keys(contentOf(disks.n0.after(count))).filter((key) => key.startsWith('k'))).toHaveLength(
        12,
      );
    }
  });

  it('a disk that has missed them is replaced and reported, and makes a majority', () => {
    const { fleet } = afterRestarts(['n0', 'n1']);
    fleet.delete(restart(fleet, ['n0', 'n1'])[0], 'k0');
    fleet.run(100);
    const [old] = restart(fleet, ['n2', 'n1']);
    expect([fleet.readiness(old), has(old, 'outdated'), waitingAt(old)]).toEqual([[true], true, []]);
    expect([Object.keys(fleet.heard(old)).length, fleet.get(old, 'k0')]).toEqual([21, undefined]);
  });

  it('such a disk still makes a majority after a stop in the middle of its copy', () => {
    const { fleet } = afterRestarts(['n0', 'n1']);
    fleet.letThrough = ({ type }) => type !== 'chunk';
    expect(fleet.readiness(restart(fleet, ['n2', 'n1'])[0])).toEqual([]);
    fleet.letThrough = () => true;
    expect(restart(fleet, ['n2', 'n1'])[0].machine.status()).toMatchObject({ ready: true, size: 22 });
  });

  it('a disk of a later epoch keeps its entries among ready nodes that began empty', () => {
    const { fleet, disks } = afterRestarts(NAMES);
    Object.assign(disks, { n0: new TestDisk(), n1: new TestDisk() });
    write(fleet, restart(fleet, ['n0', 'n1'])[0], 1, 'young');
    fleet.start('n2');
    fleet.run(5_000);
    expect(fleet.alive.map(({ machine }) => machine.status())).toMatchObject(
      NAMES.map(() => ({ ready: true, size: 23 })),
    );
  });

  it('a disk of a later epoch waits for a choice among ready nodes of an earlier one', () => {
    const { fleet, disks, length } = afterRestarts(['n0', 'n1']);
    disks.n0 = disks.n0.after(length);
    restart(fleet, ['n0', 'n2']);
    const site = fleet.start('n1');
    fleet.run(5_000);
    choose(fleet, site, fleet.alive[0] as Site, keep(site));
    fleet.run(5_000);
    expect(fleet.alive.map(({ machine }) => machine.size)).toEqual([22, 22, 22]);
  });
});

describe('P4: manual recovery', () => {
  function parted(writers: readonly number[]): Fleet {
    const { fleet } = withDisks();
    fleet.give(fleet.at(0), { type: 'recovery', mode: 'manual' });
    write(fleet, fleet.at(0), 1);
    fleet.run(4_000);
    fleet.split(fleet.sites.slice(0, 2), [fleet.at(2)]);
    for (const index of writers) fleet.set(fleet.at(index), `of${index}`, 'v', 'local');
    fleet.run(4_000);
    return fleet;
  }

  it.each([[[0, 2]], [[2]]])('the mode, the sides and the choice survive stops; writers: %j', (writers) => {
    const fleet = parted(writers);
    const kept = fleet.content(fleet.at(0));
    const [small, large] = restart(fleet, ['n2', 'n0', 'n1']) as [Site, Site];
    expect([fleet.content(small), fleet.content(large)]).toEqual([{ k0: 'v', of2: 'v' }, kept]);
    choose(fleet, small, large, keep(large));
    fleet.run(3_000);
    for (const site of restart(fleet)) expect([fleet.content(site), waitingAt(site)]).toEqual([kept, []]);
  });

  it('a majority that restarts does not take the side of a minority that kept running', () => {
    const fleet = parted([2]);
    for (const index of [0, 1]) fleet.crash(fleet.at(index));
    const sites = [fleet.start('n0'), fleet.start('n1')];
    fleet.run(4_000);
    for (const site of sites)
      expect([fleet.readiness(site), fleet.content(site), waitingAt(site).length]).toEqual([
        [true],
        { k0: 'v' },
        1,
      ]);
  });

  it('a node that was cut off and has no writes of its own needs no choice after a restart', () => {
    const fleet = parted([0]);
    fleet.crash(fleet.at(2));
    fleet.start('n2', fleet.alive, fleet.alive);
    fleet.run(4_000);
    for (const site of fleet.alive)
      expect([fleet.heard(site), waitingAt(site)]).toEqual([{ k0: 'v', of0: 'v' }, []]);
  });
});
