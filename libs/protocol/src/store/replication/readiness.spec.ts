import { contentOf } from '../checks.js';
import { Fleet, type Site } from '../fleet.fixture.js';

function contentWhenReady(fleet: Fleet, site: Site): Record<string, string> {
  for (let ms = 0; ms < 20_000 && !site.machine.status().ready; ms++) fleet.run(1);
  expect(site.machine.status().ready).toBe(true);
  return fleet.content(site);
}

describe('joining (S7)', () => {
  it('ends when the store is copied, and misses no write that is made meanwhile', () => {
    const fleet = Fleet.ready(3, { options: { batchBytesMax: 2_000 } });
    for (let at = 0; at < 2_000; at++) fleet.set(fleet.at(at % 3), `k${at}`, `v${at}`);
    fleet.run(3_000);
    const late = fleet.start('late');
    let rounds = 0;
    for (; !late.machine.status().ready; rounds++) {
      for (const site of fleet.alive.slice(0, 3)) {
        fleet.set(site, `k${(rounds * 7) % 2_000}`, `again ${rounds}`);
        fleet.set(site, `new ${site.info.name} ${rounds}`, 'v');
        fleet.delete(site, `k${(rounds * 11 + 1) % 2_000}`);
      }
      fleet.run(1);
    }
    expect(rounds).toBeGreaterThan(20);
    fleet.run(200);
    for (const site of fleet.alive) expect(fleet.content(site)).toEqual(fleet.content(fleet.at(0)));
    expect(fleet.sites.filter(({ machine }) => !machine.status().ready)).toEqual([]);
  });

  it.each([1, 2])('continues with another node if %d sources stop answering', (count) => {
    const fleet = Fleet.ready(5, { options: { batchBytesMax: 500 } });
    for (let at = 0; at < 300; at++) fleet.set(fleet.at(0), `k${at}`, 'v');
    fleet.run(3_000);
    // The main thread of these nodes is blocked, so they stay up and linked.
    const blocked = new Set<Site>();
    fleet.letThrough = ({ type }, from, to) => {
      if (type === 'pull' && blocked.size < count) blocked.add(to);
      return !blocked.has(from) && !blocked.has(to);
    };
    const late = fleet.start('late');
    expect(contentWhenReady(fleet, late)).toEqual(fleet.content(fleet.at(0)));
    expect(blocked.size).toBe(count);
  });

  it('copies entries that only a second node has', () => {
    const fleet = Fleet.ready(2);
    const [a, b] = [fleet.at(0), fleet.at(1)];
    fleet.split([a], [b]);
    fleet.set(a, 'a', 'v', 'local');
    fleet.set(b, 'b', 'v', 'local');
    const late = fleet.start('late');
    fleet.run(100);
    expect(late.machine.status().ready).toBe(true);
    expect(fleet.content(late)).toEqual({ a: 'v', b: 'v' });
  });

  it('fetches writes that others received while it waited for an unreachable node', () => {
    const fleet = Fleet.ready(3);
    const [a, b, silent] = [fleet.at(0), fleet.at(1), fleet.at(2)];
    // The joining node receives no new writes, and must fetch them.
    fleet.letThrough = ({ type }, _from, to) => type !== 'deltas' || to === a || to === b;
    const late = fleet.start('late', [a, b], [silent]);
    fleet.run(2_500);
    expect(late.machine.status().ready).toBe(false);
    fleet.set(a, 'meanwhile', 'v', 'local');
    fleet.run(1_500);
    fleet.crash(silent);
    expect(contentWhenReady(fleet, late)).toEqual({ meanwhile: 'v' });
  });

  it('asks for a full clock if the first one was lost', () => {
    const fleet = Fleet.ready(2);
    const [a, b] = [fleet.at(0), fleet.at(1)];
    fleet.split([a], [b]);
    fleet.set(b, 'b', 'v', 'local');
    fleet.run(5_000);
    // The next clock of b names no writer, because nothing has changed for a while.
    fleet.letThrough = ({ type }, from) => from !== b || type !== 'clock';
    const late = fleet.start('late');
    fleet.run(10);
    fleet.letThrough = (message, _from, to) => to !== b || message.type !== 'clock' || message.reply;
    expect(contentWhenReady(fleet, late)).toEqual({ b: 'v' });
  });

  it('copies a node whose last clock showed an empty store', () => {
    const fleet = Fleet.ready(1);
    const late = fleet.start('late');
    fleet.set(fleet.at(0), 'k', 'v', 'local');
    expect(contentWhenReady(fleet, late)).toEqual({ k: 'v' });
  });

  it('reports an incomplete store after 30 s without the only other node that may hold its writes (S2)', () => {
    const fleet = Fleet.ready(3);
    fleet.crash(fleet.at(0));
    const restarted = fleet.start('n0', [fleet.at(1)], [fleet.at(2)]);
    fleet.run(29_000);
    expect(fleet.readiness(restarted)).toEqual([]);
    fleet.run(2_000);
    expect(fleet.readiness(restarted)).toEqual([false]);
  });

  it('waits only 5 s for a silent node if the others include a holder of each acknowledged write (S2)', () => {
    const fleet = Fleet.ready(5);
    fleet.crash(fleet.at(0));
    const restarted = fleet.start('n0', fleet.alive.slice(1), [fleet.at(1)]);
    fleet.run(5_500);
    expect(fleet.readiness(restarted)).toEqual([true]);
  });

  it('continues with another node if the first one fails meanwhile', () => {
    const fleet = Fleet.ready(3, { options: { batchBytesMax: 50 } });
    for (let at = 0; at < 500; at++) fleet.set(fleet.at(at % 3), `k${at}`, `v${at}`);
    fleet.run(3_000);
    const late = fleet.start('late');
    fleet.run(20);
    expect([late.machine.status().ready, late.machine.size > 0]).toEqual([false, true]);
    fleet.crash(fleet.at(0));
    fleet.run(1_000);
    expect(late.machine.status().ready).toBe(true);
    expect(contentOf(late.machine)).toEqual(contentOf(fleet.at(1).machine));
    expect(late.machine.size).toBe(500);
  });

  it('waits for an earlier node that does not answer yet', () => {
    const fleet = new Fleet();
    const a = fleet.start('a');
    fleet.set(a, 'k', 'v');
    const late = fleet.start('late', [], [a]);
    fleet.run(20_000);
    expect(late.machine.status().ready).toBe(false);
    fleet.meet(a, late);
    fleet.run(100);
    expect(late.machine.status().ready).toBe(true);
    expect(fleet.content(late)).toEqual({ k: 'v' });
  });

  it('rejects writes until the store is copied', () => {
    const fleet = new Fleet();
    const alone = fleet.start('alone');
    expect(alone.machine.status().ready).toBe(true);
    const late = fleet.start('late');
    expect(late.results.get(fleet.set(late, 'k', 'v'))).toBe('CLUSTER_STORE_NOT_READY');
  });

  it('ends with an empty store when a quorum of nodes without a store is connected', () => {
    const fleet = new Fleet({ size: 3 });
    for (const name of ['a', 'b', 'c']) fleet.start(name);
    fleet.run(50);
    expect(fleet.alive.map(({ machine }) => machine.status().ready)).toEqual([true, true, true]);
  });

  it('merges the stores of two clusters that started separately', () => {
    const fleet = new Fleet();
    const [a] = [fleet.start('a', [])];
    fleet.start('b', [a]);
    const c = fleet.start('c', []);
    fleet.start('d', [c]);
    fleet.run(100);
    fleet.set(a, 'a', 'v', 'local');
    fleet.set(a, 'k', 'early', 'local');
    fleet.run(1);
    fleet.set(c, 'c', 'v', 'local');
    fleet.set(c, 'k', 'late', 'local');
    fleet.run(10_000);
    fleet.heal();
    fleet.run(1_000);
    for (const site of fleet.alive) expect(fleet.content(site)).toEqual({ a: 'v', c: 'v', k: 'late' });
  });

  it('copies the entries of both sides of a partition, and the writes that both make meanwhile', () => {
    const fleet = Fleet.ready(3, { options: { batchBytesMax: 4 } });
    const [a, b, alone] = [fleet.at(0), fleet.at(1), fleet.at(2)];
    for (let at = 0; at < 20; at++) fleet.set(a, `k${at}`, 'v');
    fleet.set(a, 'gone', 'v');
    fleet.run(10);
    fleet.split([a, b], [alone]);
    fleet.delete(a, 'gone');
    fleet.set(alone, 'k0', 'written while apart', 'local');
    fleet.run(10_000);
    const late = fleet.start('late', [a, alone], [b]);
    fleet.run(8);
    fleet.set(alone, 'only', 'v', 'local');
    fleet.run(200);
    fleet.heal();
    fleet.run(5_000);
    const all = Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`k${at}`, 'v']));
    const expected = { ...all, k0: 'written while apart', only: 'v' };
    for (const site of fleet.alive) expect(fleet.content(site)).toEqual(expected);
    expect(fleet.readiness(late)).toEqual([true]);
  });

  it('merges the stores of two clusters if the joining node is connected to both', () => {
    const fleet = new Fleet({ options: { batchBytesMax: 40 } });
    const a = fleet.start('a', []);
    fleet.start('b', [a]);
    const other = fleet.start('other', []);
    fleet.run(100);
    for (let at = 0; at < 20; at++)
      for (const site of [a, other]) fleet.set(site, `${site.info.name}${at}`, 'v', 'local');
    fleet.run(6_000);
    const late = fleet.start('late');
    fleet.run(4_000);
    fleet.heal();
    fleet.run(4_000);
    for (const site of fleet.alive) {
      expect(fleet.readiness(site)).toEqual([true]);
      expect(fleet.content(site)).toEqual(fleet.content(late));
    }
    expect(late.machine.size).toBe(40);
  });
});

describe('a node of a cluster with a known size (S7)', () => {
  it('never starts with an empty store alone, even after discovery has ended', () => {
    const fleet = new Fleet({ size: 3 });
    const alone = fleet.start('a');
    fleet.run(600_000);
    fleet.give(alone, { type: 'discoveryCompleted' });
    fleet.run(600_000);
    expect(fleet.readiness(alone)).toEqual([]);
  });

  it('never starts with an empty store in a minority', () => {
    const fleet = new Fleet({ size: 5 });
    for (const name of ['a', 'b']) fleet.start(name);
    fleet.run(600_000);
    for (const site of fleet.alive) expect(fleet.readiness(site)).toEqual([]);
    fleet.start('c');
    fleet.run(300);
    for (const site of fleet.alive) expect(fleet.readiness(site)).toEqual([true]);
  });

  it('starts with an empty store only if all nodes of the quorum are connected to each other', () => {
    const fleet = new Fleet({ size: 5 });
    const a = fleet.start('a');
    const b = fleet.start('b', [a]);
    const c = fleet.start('c', [b]);
    fleet.run(20_000);
    expect(fleet.alive.flatMap((site) => fleet.readiness(site))).toEqual([]);
    fleet.meet(a, c);
    fleet.run(300);
    for (const site of fleet.alive) expect(fleet.readiness(site)).toEqual([true]);
  });

  it('copies the store of the only survivor', () => {
    const fleet = Fleet.ready(3);
    const [a, b, c] = [fleet.at(0), fleet.at(1), fleet.at(2)];
    fleet.set(a, 'k', 'v', 'all');
    fleet.run(1_000);
    for (const gone of [b, c]) fleet.crash(gone);
    for (const name of ['n1', 'n2']) fleet.start(name);
    fleet.run(1_000);
    for (const site of fleet.alive) {
      expect(fleet.content(site)).toEqual({ k: 'v' });
      expect(fleet.readiness(site)).toEqual([true]);
    }
  });

  it.each([
    [29_000, true],
    [31_000, false],
  ])(
    'waits up to 30 s for a voter that is up and has the only store; it answers after %d ms',
    (ms, isComplete) => {
      const fleet = Fleet.ready(3);
      const [a, b, c] = [fleet.at(0), fleet.at(1), fleet.at(2)];
      fleet.set(a, 'k', 'v', 'all');
      fleet.run(1_000);
      for (const gone of [b, c]) fleet.crash(gone);
      const first = fleet.start('n1', [], [a]);
      const second = fleet.start('n2', [first], [a]);
      fleet.run(ms);
      expect(fleet.readiness(first)).toEqual(isComplete ? [] : [false]);
      fleet.heal();
      fleet.run(1_000);
      for (const site of [first, second]) expect(fleet.readiness(site)).toEqual([isComplete]);
      for (const site of fleet.alive) expect(fleet.content(site)).toEqual({ k: 'v' });
    },
  );
});

describe('a node of a cluster of unknown size (S7)', () => {
  it('does not start with an empty store before discovery has ended', () => {
    const fleet = new Fleet();
    const { give } = fleet;
    fleet.give = (site, input) =>
      input.type === 'discoveryCompleted' ? undefined : give.call(fleet, site, input);
    const a = fleet.start('a');
    fleet.run(60_000);
    expect(fleet.readiness(a)).toEqual([]);
    give.call(fleet, a, { type: 'discoveryCompleted' });
    expect(fleet.readiness(a)).toEqual([true]);
  });

  it('waits for the rest of a partial copy, and then reports that the store is incomplete', () => {
    const fleet = new Fleet({ options: { batchBytesMax: 40, joinTimeoutMs: 5_000 } });
    const first = fleet.start('first');
    for (let at = 0; at < 200; at++) fleet.set(first, `k${at}`, 'v', 'local');
    fleet.run(1_000);
    const half = fleet.start('half');
    fleet.run(20);
    expect([half.machine.status().ready, half.machine.size > 0]).toEqual([false, true]);
    fleet.crash(first);
    fleet.run(4_900);
    expect(fleet.readiness(half)).toEqual([]);
    fleet.run(200);
    expect(fleet.readiness(half)).toEqual([false]);
    expect(half.machine.size).toBeLessThan(200);
  });

  it('completes a partial copy at once from another node that has the store', () => {
    const fleet = new Fleet({ options: { batchBytesMax: 40, joinTimeoutMs: 5_000 } });
    const first = fleet.start('first');
    fleet.start('second');
    for (let at = 0; at < 200; at++) fleet.set(first, `k${at}`, 'v', 'local');
    fleet.run(1_000);
    const half = fleet.start('half');
    fleet.run(20);
    fleet.crash(first);
    fleet.run(1_000);
    expect([fleet.readiness(half), half.machine.size]).toEqual([[true], 200]);
  });
});

describe('a ready node (S7)', () => {
  it('stays ready when all others fail, and when they return without a store', () => {
    const fleet = Fleet.ready(3);
    const [a, b, c] = [fleet.at(0), fleet.at(1), fleet.at(2)];
    fleet.set(a, 'k', 'v', 'all');
    fleet.run(100);
    for (const gone of [b, c]) fleet.crash(gone);
    fleet.run(60_000);
    expect([a.machine.status().ready, fleet.get(a, 'k')]).toEqual([true, 'v']);
    for (const name of ['n1', 'n2']) fleet.start(name);
    fleet.run(60_000);
    expect(fleet.readiness(a)).toEqual([true]);
  });

  it('has the entries of all ready nodes that it was connected to', () => {
    const fleet = Fleet.ready(3);
    const [a, b, c] = [fleet.at(0), fleet.at(1), fleet.at(2)];
    for (const one of [a, b, c]) for (const other of [a, b, c]) if (one !== other) fleet.unlink(one, other);
    for (const site of [a, b, c]) fleet.set(site, site.info.name, 'v', 'local');
    const late = fleet.start('late', [a, b, c]);
    for (let ms = 0; ms < 1_000 && !late.machine.status().ready; ms++) fleet.run(1);
    expect(fleet.content(late)).toEqual({ n0: 'v', n1: 'v', n2: 'v' });
  });
});
