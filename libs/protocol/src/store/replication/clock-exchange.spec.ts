import { Fleet } from '../fleet.fixture.js';
import type { MessageOf } from '../message.js';

describe('a process that has left and still runs', () => {
  it('adds no entries when it opens a link again (P4)', () => {
    const fleet = Fleet.ready(2);
    const [stays, left] = [fleet.at(0), fleet.at(1)];
    fleet.unlink(stays, left);
    fleet.lose(stays, left, true);
    for (const site of [stays, left]) fleet.set(site, site.info.name, 'v', 'local');
    stays.sees.add(left);
    fleet.meet(stays, left);
    fleet.run(5_000);
    expect(fleet.content(stays)).toEqual({ n0: 'v' });
  });
});

describe('a congested peer', () => {
  it('receives nothing, delays no write, and is repaired when it has drained', () => {
    const fleet = Fleet.ready(3);
    const [a, , c] = [fleet.at(0), fleet.at(1), fleet.at(2)];
    fleet.give(a, { type: 'congested', incarnation: c.info.incarnation });
    const ids = Array.from({ length: 500 }, (_, at) => fleet.set(a, `k${at}`, 'v'));
    fleet.run(20);
    expect(ids.every((id) => a.results.get(id) === 'acked')).toBe(true);
    fleet.give(a, { type: 'drained', incarnation: c.info.incarnation });
    fleet.run(50);
    expect(c.machine.size).toBe(500);
  });
});

describe('a clock', () => {
  const clocks = (fleet: Fleet, ms: number) => {
    const seen: MessageOf<'clock'>[] = [];
    fleet.letThrough = (message) => {
      if (message.type === 'clock') seen.push(message);
      return true;
    };
    fleet.run(ms);
    fleet.letThrough = () => true;
    return seen;
  };

  it('rarely contains processes that ended long ago (S8)', () => {
    const fleet = Fleet.ready(2);
    for (let life = 0; life < 30; life++) {
      const last = fleet.alive.at(-1);
      if (last === undefined) throw new Error('no node');
      fleet.set(last, `k${life}`, 'v');
      fleet.run(20);
      fleet.crash(last);
      fleet.start('n1');
      fleet.run(200);
    }
    fleet.run(10_000);
    const seen: MessageOf<'clock'>[] = [];
    for (let second = 0; second < 60; second++) {
      fleet.set(fleet.at(0), 'k', 'v');
      seen.push(...clocks(fleet, 1_000));
    }
    expect(seen.length).toBeGreaterThan(20);
    const long = seen.filter(({ clock }) => clock.length > 3);
    expect(long.length).toBeLessThanOrEqual(seen.length / 4);
    for (const { clock } of long) expect(clock.length).toBeGreaterThanOrEqual(30);
  });

  it('is not sent between equal stores, and in each round with writes', () => {
    const fleet = Fleet.ready(3);
    fleet.run(10_000);
    const calm = clocks(fleet, 10_000).length;
    fleet.set(fleet.at(0), 'k', 'v');
    const busy = clocks(fleet, 1_600).length;
    expect(calm).toBe(0);
    expect(busy).toBeGreaterThanOrEqual(6 * 2);
  });

  it('is repeated until the peer agrees, however many are lost', () => {
    const fleet = Fleet.ready(2);
    const [a, b] = [fleet.at(0), fleet.at(1)];
    fleet.run(10_000);
    fleet.faults.loss = 1;
    fleet.set(a, 'k', 'v');
    fleet.give(b, { type: 'recovery', mode: 'manual' });
    fleet.run(30_000);
    fleet.faults.loss = 0;
    fleet.run(30_000);
    expect(fleet.get(b, 'k')).toBe('v');
    for (const { machine } of [a, b])
      expect(machine.status()).toMatchObject({ recovery: 'manual', replicas: { inSync: 1 } });
    expect(clocks(fleet, 10_000)).toEqual([]);
  });

  it('may be lost, because the next one has the same effect (S2)', () => {
    const fleet = Fleet.ready(3);
    const [a, b, c] = [fleet.at(0), fleet.at(1), fleet.at(2)];
    let lost = 0;
    fleet.letThrough = ({ type }, from, to) => {
      const isLost = (type === 'deltas' || (type === 'clock' && lost < 2)) && from === a && to === c;
      lost += Number(isLost && type === 'clock');
      return !isLost;
    };
    fleet.set(a, 'k', 'v');
    fleet.run(5_000);
    expect([a, b, c].map((site) => fleet.get(site, 'k'))).toEqual(['v', 'v', 'v']);
  });
});

describe('anti-entropy (S8)', () => {
  it('repairs lost writes within a second', () => {
    const fleet = Fleet.ready(3);
    fleet.faults.loss = 1;
    fleet.set(fleet.at(0), 'k', 'v');
    fleet.run(5);
    fleet.faults.loss = 0;
    fleet.run(900);
    expect(fleet.alive.map((site) => fleet.get(site, 'k'))).toEqual(['v', 'v', 'v']);
  });

  it('spreads a write that a crashed writer sent to only one node', () => {
    const fleet = Fleet.ready(3);
    const [a, b, c] = [fleet.at(0), fleet.at(1), fleet.at(2)];
    fleet.unlink(a, c);
    fleet.set(a, 'k', 'v');
    fleet.run(4);
    fleet.crash(a);
    fleet.run(1_000);
    expect([b, c].map((site) => fleet.get(site, 'k'))).toEqual(['v', 'v']);
  });

  it('sends nothing without writes, whatever the size of the store', () => {
    const fleet = Fleet.ready(3);
    for (let at = 0; at < 5_000; at++) fleet.set(fleet.at(at % 3), `k${at}`, 'v');
    fleet.run(5_000);
    const before = fleet.sent;
    fleet.run(10_000);
    expect(fleet.sent - before).toBe(0);
  });
});
