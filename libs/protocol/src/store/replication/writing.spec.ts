import type { Incarnation, NodeName } from '../../node.js';
import { Fleet, type Site } from '../fleet.fixture.js';

describe('writes (S1, S2)', () => {
  it('reach every node, and resolve when as many nodes hold them as `ack` requires', () => {
    const fleet = Fleet.ready(3);
    const [a, b, c] = [fleet.at(0), fleet.at(1), fleet.at(2)];
    const local = fleet.set(a, 'k', 'one', 'local');
    expect(a.results.get(local)).toBe('acked');
    const quorum = fleet.set(a, 'k', 'two', 'quorum');
    const all = fleet.set(a, 'k', 'three', 'all');
    expect(a.results.get(quorum)).toBeUndefined();
    fleet.run(50);
    expect([quorum, all].map((id) => a.results.get(id))).toEqual(['acked', 'acked']);
    expect([a, b, c].map((site) => fleet.get(site, 'k'))).toEqual(['three', 'three', 'three']);
  });

  it('are rejected after the timeout if too few nodes acknowledge them', () => {
    const fleet = Fleet.ready(3);
    const [a, b, c] = [fleet.at(0), fleet.at(1), fleet.at(2)];
    fleet.split([a], [b, c]);
    const id = fleet.set(a, 'k', 'alone');
    fleet.run(4_900);
    expect(a.results.get(id)).toBeUndefined();
    fleet.run(200);
    expect(a.results.get(id)).toBe('CLUSTER_QUORUM_UNAVAILABLE');
  });

  it('are not acknowledged by a node that has not received an earlier one', () => {
    const fleet = Fleet.ready(3);
    const [a, , c] = [fleet.at(0), fleet.at(1), fleet.at(2)];
    fleet.crash(c);
    fleet.faults.loss = 1;
    const missed = fleet.set(a, 'k1', 'v');
    fleet.run(1);
    fleet.faults.loss = 0;
    const next = fleet.set(a, 'k2', 'v');
    fleet.run(3);
    expect([missed, next].map((id) => a.results.get(id))).toEqual([undefined, undefined]);
    fleet.run(1_000);
    expect([missed, next].map((id) => a.results.get(id))).toEqual(['acked', 'acked']);
    expect(fleet.content(fleet.at(1))).toEqual({ k1: 'v', k2: 'v' });
  });

  it('with `ack: all` do not wait for a node that went down', () => {
    const fleet = Fleet.ready(3);
    const id = fleet.set(fleet.at(0), 'k', 'v', 'all');
    fleet.crash(fleet.at(2));
    fleet.run(50);
    expect(fleet.at(0).results.get(id)).toBe('acked');
  });
});

describe('a value that fills an earlier write (S14)', () => {
  function writeEmptyValue(ttlMs = 0) {
    const fleet = Fleet.ready(3);
    const [a, b] = [fleet.at(0), fleet.at(1)];
    fleet.set(a, 'k', 'empty', 'local', ttlMs);
    const { time, expiresAt } = a.machine.lookup('k')!;
    const fill = () => {
      const call = fleet.ask(a, (id) => ({ type: 'fill', id, key: 'k', value: 'filled', time, ack: 'all' }));
      fleet.run(50);
      expect(a.results.get(call)).toBe('acked');
      return [0, 1, 2].map((at) => fleet.get(fleet.at(at), 'k'));
    };
    return { fleet, a, b, time, expiresAt, fill };
  }

  it.each([0, 500])('keeps its time, and its expiry of %i ms', (ttlMs) => {
    const { fleet, b, time, expiresAt, fill } = writeEmptyValue(ttlMs);
    fleet.run(100);
    expect(fill()).toEqual(['filled', 'filled', 'filled']);
    expect(b.machine.lookup('k')).toMatchObject({ time, expiresAt });
  });

  it.each([0, 1, 50])('loses to a write that another node has made %i ms before', (ms) => {
    const { fleet, b, fill } = writeEmptyValue();
    fleet.run(100);
    fleet.set(b, 'k', 'later');
    fleet.run(ms);
    expect(fill()).toEqual(['later', 'later', 'later']);
  });

  it.each(['deleted', 'expired'])('does not bring back a key that is %s', (end) => {
    const { fleet, a, fill } = writeEmptyValue(end === 'expired' ? 100 : 0);
    if (end === 'deleted') fleet.delete(a, 'k');
    fleet.run(100);
    expect(fill()).toEqual([undefined, undefined, undefined]);
  });
});

describe('writes that wait for acknowledgements', () => {
  it('are limited in number; further ones are rejected at once (S1, W5)', () => {
    const fleet = Fleet.ready(3, { options: { writesMax: 10 } });
    fleet.split([fleet.at(0)], [fleet.at(1), fleet.at(2)]);
    const ids = Array.from({ length: 12 }, (_, at) => fleet.set(fleet.at(0), `k${at}`, 'v'));
    expect(ids.filter((id) => fleet.at(0).results.get(id) === 'CLUSTER_STORE_BUSY')).toHaveLength(2);
  });

  it('do not wait for a node without a store (S1)', () => {
    const fleet = Fleet.ready(2);
    const [a] = [fleet.at(0)];
    const node = {
      ...a.info,
      name: 'bare' as NodeName,
      incarnation: 'f'.repeat(32) as Incarnation,
      dataPort: 0,
    };
    fleet.give(a, { type: 'peerUp', node });
    const id = fleet.set(a, 'k', 'v', 'all');
    fleet.run(5_000);
    expect(a.results.get(id)).toBe('acked');
  });

  it('with `ack: all` wait for a node that is up, but unreachable (S1)', () => {
    const fleet = Fleet.ready(2);
    const [a, b] = [fleet.at(0), fleet.at(1)];
    fleet.unlink(a, b);
    const missed = fleet.set(a, 'k', 'v', 'all');
    fleet.run(2_000);
    expect(a.results.get(missed)).toBeUndefined();
    fleet.meet(a, b);
    fleet.run(50);
    expect(a.results.get(missed)).toBe('acked');
  });
});

describe('a delete', () => {
  it('of a missing key waits for a quorum, even on a node that has not written anything (S2)', () => {
    const fleet = Fleet.ready(3);
    fleet.crash(fleet.at(1));
    fleet.crash(fleet.at(2));
    fleet.run(50);
    const id = fleet.delete(fleet.at(0), 'missing');
    fleet.run(50);
    expect(fleet.at(0).results.get(id)).toBeUndefined();
  });

  it('of a missing key sends nothing, and resolves at once (S1)', () => {
    const fleet = Fleet.ready(3);
    const before = fleet.sent;
    const ids = (['local', 'quorum', 'all'] as const).map((ack) => fleet.delete(fleet.at(0), 'nothing', ack));
    expect(ids.map((id) => fleet.at(0).results.get(id))).toEqual(['acked', 'acked', 'acked']);
    fleet.give(fleet.at(0), { type: 'flush' });
    expect(fleet.sent).toBe(before);
  });
});

describe('clear', () => {
  it('deletes every key', () => {
    const fleet = Fleet.ready(3);
    for (let at = 0; at < 5_000; at++) fleet.set(fleet.at(at % 3), `k${at}`, 'v');
    fleet.run(20);
    const id = fleet.ask(fleet.at(1), (ask) => ({ type: 'clear', id: ask, ack: 'all' }));
    fleet.run(50);
    expect(fleet.at(1).results.get(id)).toBe('acked');
    expect(fleet.alive.map(({ machine }) => machine.size)).toEqual([0, 0, 0]);
  });

  it('deletes the writes of a node whose clock is far ahead, and no later writes', () => {
    const fleet = Fleet.ready(2);
    const [a, b] = [fleet.at(0), fleet.at(1)];
    b.skewMs = 10 * 60_000;
    fleet.set(b, 'old', 'from ahead');
    fleet.run(20);
    fleet.ask(a, (ask) => ({ type: 'clear', id: ask, ack: 'all' }));
    fleet.set(a, 'new', 'after it');
    fleet.run(50);
    expect(fleet.alive.map((site) => fleet.content(site))).toEqual([
      { new: 'after it' },
      { new: 'after it' },
    ]);
  });

  it('works in small steps, and keeps writes that are made meanwhile (S7)', () => {
    const fleet = Fleet.ready(2);
    const [a, b] = [fleet.at(0), fleet.at(1)];
    for (let at = 0; at < 1_500; at++) fleet.set(a, `k${at}`, 'v', 'local');
    fleet.run(50);
    const id = fleet.ask(a, (ask) => ({ type: 'clear', id: ask, ack: 'all' }));
    expect(a.machine.size).toBeGreaterThan(500);
    for (let at = 0; at < 1_500; at += 100) fleet.set(a, `k${at}`, 'again', 'local');
    fleet.run(50);
    expect(a.results.get(id)).toBe('acked');
    const { length } = Object.values(fleet.content(a)).filter((text) => text === 'again');
    expect([length, a.machine.size]).toEqual([15, 15]);
    expect(fleet.content(b)).toEqual(fleet.content(a));
  });
});

describe('a joining node', () => {
  it('counts for the quorum of a write when it is ready (S2)', () => {
    const fleet = Fleet.ready(3);
    const [writer, gone, restarted] = fleet.sites as [Site, Site, Site];
    fleet.set(writer, 'before', 'v');
    fleet.run(100);
    fleet.crash(gone);
    fleet.crash(restarted);
    fleet.letThrough = ({ type }) => type !== 'chunk' && type !== 'recent';
    const joining = fleet.start('n2', [writer]);
    fleet.run(50);
    const id = fleet.set(writer, 'key', 'v');
    fleet.run(500);
    expect(joining.machine.status().ready).toBe(false);
    expect(writer.results.get(id)).toBeUndefined();
    fleet.letThrough = () => true;
    fleet.run(4_000);
    expect(joining.machine.status().ready).toBe(true);
    expect(writer.results.get(id)).toBe('acked');
  });
});
