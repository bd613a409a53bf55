import { Fleet, type Site } from '../../../src/store/fleet.fixture.js';
import type { StoreMessage } from '../../../src/store/message.js';
import type { StoreOptions } from '../../../src/store/options.js';
import { bucketOf } from '../../../src/store/state/key-map.js';

/** The second node has received some of the first one's 30 keys, and receives no new writes meanwhile. */
function halfCopied(options: Partial<StoreOptions>): { fleet: Fleet; a: Site; b: Site } {
  const fleet = Fleet.ready(2, { options: { batchBytesMax: 4, ...options } });
  const [a, b] = [fleet.at(0), fleet.at(1)];
  fleet.split([a], [b]);
  for (let at = 10; at < 40; at++) fleet.set(a, `k${at}`, 'v', 'local');
  fleet.heal();
  fleet.run(20);
  expect(b.machine.size).toBeLessThan(20);
  fleet.give(a, { type: 'congested', incarnation: b.info.incarnation });
  return { fleet, a, b };
}

describe('a transfer during writes (S7, S8)', () => {
  it('sends the latest value of a key that changed before its turn', () => {
    const { fleet, a, b } = halfCopied({});
    fleet.set(a, 'k39', 'new', 'local');
    while (b.machine.size < 29) fleet.run(1);
    fleet.run(6);
    expect(fleet.get(b, 'k39')).toBe('new');
  });

  it('misses no key if the log is trimmed meanwhile', () => {
    const { fleet, a, b } = halfCopied({ logMax: 30 });
    for (let at = 10; at < 90; at++) fleet.set(a, `new${at}`, 'v', 'local');
    fleet.run(1_500);
    fleet.give(a, { type: 'drained', incarnation: b.info.incarnation });
    fleet.run(2_000);
    expect(fleet.content(b)).toEqual(fleet.content(a));
    expect(b.machine.size).toBe(110);
  });

  it('is requested again if the peer did not receive the request', () => {
    const fleet = Fleet.ready(2);
    fleet.split([fleet.at(0)], [fleet.at(1)]);
    fleet.set(fleet.at(0), 'k', 'v', 'local');
    let isLost = false;
    fleet.letThrough = ({ type }) => type !== 'pull' || isLost || !(isLost = true);
    fleet.heal();
    fleet.run(100);
    expect([isLost, fleet.get(fleet.at(1), 'k')]).toEqual([true, 'v']);
  });

  it('reads the whole store if the logs do not reach back far enough', () => {
    const fleet = Fleet.ready(2, { options: { logMax: 100 } });
    fleet.split([fleet.at(0)], [fleet.at(1)]);
    for (let at = 0; at < 1_000; at++) fleet.set(fleet.at(0), `k${at}`, 'v', 'local');
    fleet.delete(fleet.at(0), 'k1', 'local');
    fleet.heal();
    fleet.run(500);
    expect(fleet.at(1).machine.size).toBe(999);
  });
});

describe('the first copy of a joining node (S7)', () => {
  /** The number of keys in each part for a joining node. The part with the number `lost` does not arrive. */
  function partsOf(lost?: number): number[] {
    const fleet = Fleet.ready(2, { size: 3, options: { recentMax: 100 } });
    for (let at = 0; at < 3_000; at++) fleet.set(fleet.at(0), `k${at}`, 'v', 'local');
    const parts: number[] = [];
    fleet.letThrough = (message) => {
      if (message.type !== 'chunk') return true;
      return parts.push(message.parts.reduce((sum, { states }) => sum + states.length, 0)) - 1 !== lost;
    };
    const joining = fleet.start('b');
    fleet.run(10_000);
    expect(joining.machine.size).toBe(3_000);
    return parts;
  }

  it('begins with small parts, because new processes are slow at first', () => {
    expect(partsOf()).toEqual([26, 63, 127, 253, 288, 295, 303, 311, 319, 325, 333, 343, 14]);
  });

  it('sends one part at a time, even if several are acknowledged at once', () => {
    const fleet = Fleet.ready(1, { options: { recentMax: 10 } });
    const source = fleet.at(0);
    for (let at = 0; at < 3_000; at++) fleet.set(source, `k${at}`, 'v', 'local');
    const acknowledgements: StoreMessage[] = [];
    fleet.letThrough = (message) => message.type !== 'next' || acknowledgements.push(message) === 0;
    const { incarnation: from } = fleet.start('b').info;
    fleet.run(100);
    const before = fleet.sent;
    for (const message of acknowledgements) fleet.give(source, { type: 'message', from, message });
    const sent = Array.from({ length: 5 }, () => {
      fleet.give(source, { type: 'tick' });
      return fleet.sent - before;
    });
    expect(sent).toEqual([1, 2, 3, 4, 4]);
  });

  it('merges one part at a time, even if several arrive at once', () => {
    const fleet = Fleet.ready(1, { options: { recentMax: 10 } });
    const [source] = fleet.sites as [Site];
    for (let at = 0; at < 3_000; at++) fleet.set(source, `k${at}`, 'v', 'local');
    const parts: StoreMessage[] = [];
    fleet.letThrough = (message) => message.type !== 'chunk' || parts.push(message) === 0;
    const joining = fleet.start('b');
    fleet.run(100);
    const { incarnation: from } = source.info;
    for (const message of parts) fleet.give(joining, { type: 'message', from, message });
    const sizes = parts.map(() => {
      fleet.give(joining, { type: 'tick' });
      return joining.machine.size;
    });
    expect(sizes).toEqual([26, 89, 216, 469]);
  });

  it('is not copied back by nodes that have everything, however long it takes', () => {
    const options = { joinTimeoutMs: 200, clockIntervalMs: 50, batchEntriesMax: 4 };
    const fleet = Fleet.ready(2, { size: 3, options });
    for (let at = 0; at < 2_000; at++) fleet.set(fleet.at(0), `k${at}`, 'v', 'local');
    fleet.run(1_000);
    const pulls: string[] = [];
    fleet.letThrough = ({ type }, from) => type !== 'pull' || pulls.push(from.info.name) > 0;
    const joining = fleet.start('b');
    const began = fleet.mono;
    while (!joining.machine.status().ready) fleet.run(10);
    expect(fleet.mono - began).toBeGreaterThan(400);
    expect(new Set(pulls)).toEqual(new Set(['b']));
  });

  it('continues with large parts after a failure', () => {
    // Four parts are in flight when the first transfer stalls.
    expect(partsOf(5)[5 + 4]).toBe(1_024);
  });
});

/** Keys of one bucket, so that a transfer has to split it. */
const CROWDED: readonly string[] = (() => {
  const keys: string[] = [];
  for (let at = 0; keys.length < 6; at++) if (bucketOf(`c${at}`) === 5) keys.push(`c${at}`);
  return keys;
})();

type Kind = 'recent' | 'digests' | 'blank';

interface Play {
  readonly fleet: Fleet;
  readonly a: Site;
  readonly b: Site;
  /** The node that lacks writes of the others. */
  readonly taker: Site;
}

/**
 * Two nodes have a store, and are not connected to a third one yet. That one lacks a few writes (`recent`), more writes than
 * the logs contain (`digests`), or everything (`blank`). Each part of the transfer contains one or two keys.
 */
function before(kind: Kind, seed = 1): Play {
  const options = kind === 'recent' ? { batchBytesMax: 6 } : { batchBytesMax: 6, logMax: 4, recentMax: 4 };
  const fleet = Fleet.ready(3, { seed, options, size: 3 });
  const [a, b, c] = [fleet.at(0), fleet.at(1), fleet.at(2)];
  const keys = [...CROWDED, ...Array.from({ length: 4 }, (_, at) => `k${at}`)];
  for (const key of keys) fleet.set(a, key, 'v', 'local');
  fleet.run(2_000);
  fleet.split([a, b], [c]);
  for (const key of keys.slice(0, 4)) fleet.set(b, key, 'new', 'local');
  fleet.run(10);
  for (const key of keys.slice(4, 7)) fleet.delete(a, key, 'local');
  fleet.set(a, 'added', 'v', 'local');
  if (kind !== 'blank') {
    fleet.set(c, keys[0] ?? '', 'of the third', 'local');
    fleet.set(c, keys[4] ?? '', 'of the third', 'local');
    fleet.delete(c, 'k3', 'local');
    fleet.set(c, 'own', 'v', 'local');
  }
  fleet.run(2_000);
  if (kind !== 'blank') return { fleet, a, b, taker: c };
  fleet.crash(c);
  return { fleet, a, b, taker: fleet.start('n3', []) };
}

const isPart = ({ type }: StoreMessage): boolean =>
  type === 'recent' || type === 'digests' || type === 'chunk';

/** All nodes are ready, and have the same reported entries. */
function expectEqual(fleet: Fleet): void {
  for (const site of fleet.alive) {
    expect(site.machine.status().ready).toBe(true);
    expect(fleet.content(site)).toEqual(fleet.content(fleet.alive[0] as Site));
    expect(fleet.heard(site)).toEqual(fleet.content(site));
  }
}

describe.each<Kind>(['recent', 'digests', 'blank'])('a transfer of kind %s', (kind) => {
  /** The entries after a transfer without an interruption. */
  const expected = (): Record<string, string> => {
    const { fleet, a } = before(kind);
    fleet.heal();
    fleet.run(5_000);
    expectEqual(fleet);
    return fleet.content(a);
  };

  it('transfers writes and deletes in several parts, and keeps the writes of the receiver', () => {
    const { fleet, a, taker } = before(kind);
    const kinds = new Set<string>();
    let parts = 0;
    fleet.letThrough = (message, _from, to) => {
      if (to === taker && isPart(message)) {
        parts++;
        kinds.add(message.type);
      }
      return true;
    };
    fleet.heal();
    fleet.run(5_000);
    expectEqual(fleet);
    expect(parts).toBeGreaterThan(3);
    const types = { recent: ['recent'], digests: ['digests', 'chunk'], blank: ['chunk'] }[kind];
    for (const type of types) expect(kinds).toContain(type);
    const [first = '', , , , deleted = '', gone = ''] = CROWDED;
    const content = fleet.content(a);
    expect(content).toMatchObject({ added: 'v', [first]: kind === 'blank' ? 'new' : 'of the third' });
    expect(content[gone]).toBeUndefined();
    expect(content[deleted]).toBe(kind === 'blank' ? undefined : 'of the third');
    expect(content['k3']).toBe(kind === 'blank' ? 'v' : undefined);
  });

  it.each<[string, (play: Play, from: Site) => void]>([
    ['the link closes', ({ fleet, taker }, from) => fleet.unlink(from, taker)],
    ['the sender fails', ({ fleet }, from) => fleet.crash(from)],
    [
      'there is another partition',
      ({ fleet, taker }) =>
        fleet.split(
          [taker],
          fleet.alive.filter((site) => site !== taker),
        ),
    ],
    ['the message is lost', () => undefined],
  ])('continues with any node after an interruption at any part, because %s (I1, S7)', (_, cut) => {
    const content = expected();
    for (let at = 0, isOver = false; !isOver; at++) {
      const play = before(kind);
      const { fleet, taker } = play;
      let parts = 0;
      fleet.letThrough = (message, from, to) => {
        if (to !== taker || !isPart(message) || parts++ !== at) return true;
        cut(play, from);
        return false;
      };
      fleet.heal();
      fleet.run(700);
      isOver = parts <= at;
      fleet.heal();
      fleet.run(12_000);
      expectEqual(fleet);
      expect(fleet.content(taker)).toEqual(content);
    }
  });

  it('continues a partial transfer with another node after an interruption at any part (I1, I3)', () => {
    for (let at = 0, isOver = false; !isOver; at++) {
      const play = before(kind);
      const { fleet, a, b, taker } = play;
      let parts = 0;
      fleet.letThrough = (message, from, to) => {
        if (to !== taker || !isPart(message) || parts++ !== at) return true;
        fleet.unlink(from, taker);
        return false;
      };
      fleet.meet(a, taker);
      fleet.run(50);
      isOver = parts <= at;
      fleet.letThrough = () => true;
      fleet.delete(b, 'added', 'local');
      fleet.run(10);
      fleet.crash(a);
      fleet.meet(b, taker);
      fleet.run(8_000);
      expectEqual(fleet);
      expect(fleet.get(taker, 'added')).toBeUndefined();
    }
  });

  it('misses no write or delete that either node makes during any part (S7)', () => {
    const targets = [...CROWDED.slice(0, 5), 'k0', 'k3', 'added', 'fresh'];
    for (let at = 0, isOver = false; !isOver; at++) {
      const play = before(kind, at + 1);
      const { fleet, a, b, taker } = play;
      let parts = 0;
      fleet.letThrough = (message, _from, to) => {
        if (to !== taker || !isPart(message) || parts++ !== at) return true;
        for (const [number, key] of targets.entries()) {
          const site = [a, b, taker][number % 3] as Site;
          if (!site.machine.status().ready) continue;
          if ((number + at) % 2 === 0) fleet.delete(site, key, 'local');
          else fleet.set(site, key, `during ${at}`, 'local');
        }
        return true;
      };
      fleet.heal();
      fleet.run(6_000);
      isOver = parts <= at;
      expect(taker.machine.status().replicas).toEqual({ all: 2, inSync: 2 });
      expectEqual(fleet);
    }
  });

  it('leads to equal stores if messages are lost, duplicated and reordered (S2)', () => {
    for (let seed = 1; seed <= 15; seed++) {
      const { fleet, a, b, taker } = before(kind, seed);
      Object.assign(fleet.faults, { loss: 0.2, repeat: 0.3, disorder: true });
      fleet.heal();
      for (let at = 0; at < 20; at++) {
        const site = [a, b, taker][at % 3] as Site;
        if (site.machine.status().ready) fleet.set(site, CROWDED[at % 6] ?? '', `w${at}`, 'local');
        if (at % 5 === 0) fleet.delete(a, `k${at % 4}`, 'local');
        fleet.run(60);
      }
      Object.assign(fleet.faults, { loss: 0, repeat: 0, disorder: false });
      fleet.run(12_000);
      expect(taker.machine.status().replicas).toEqual({ all: 2, inSync: 2 });
      expectEqual(fleet);
    }
  });
});

describe('a bucket that is empty at the sender', () => {
  it('is emptied at the receiver, except for writes that are made meanwhile (S4)', () => {
    const fleet = Fleet.ready(2, { options: { batchBytesMax: 6, logMax: 2, recentMax: 2 } });
    const [a, b] = [fleet.at(0), fleet.at(1)];
    for (const key of CROWDED) fleet.set(a, key, 'v', 'local');
    fleet.run(1_000);
    fleet.split([a], [b]);
    for (const key of CROWDED) fleet.delete(a, key, 'local');
    fleet.run(1_000);
    fleet.letThrough = ({ type }, _from, to) => {
      if (type !== 'chunk' || to !== b) return true;
      fleet.letThrough = () => true;
      fleet.delete(b, CROWDED[0] ?? '', 'local');
      fleet.set(b, CROWDED[1] ?? '', 'meanwhile', 'local');
      fleet.set(a, CROWDED[2] ?? '', 'at the source', 'local');
      return true;
    };
    fleet.heal();
    fleet.run(3_000);
    expectEqual(fleet);
    expect(fleet.content(b)).toEqual({
      [CROWDED[1] ?? '']: 'meanwhile',
      [CROWDED[2] ?? '']: 'at the source',
    });
  });

  it('does not revive keys that a third node deletes while a joining node copies them (S4)', () => {
    const fleet = Fleet.ready(2, { size: 3, options: { batchBytesMax: 6 } });
    const [a, b] = [fleet.at(0), fleet.at(1)];
    for (const key of CROWDED) fleet.set(a, key, 'v', 'local');
    fleet.run(1_000);
    const late = fleet.start('late', [a]);
    let parts = 0;
    fleet.letThrough = ({ type }, _from, to) => {
      if (type !== 'chunk' || to !== late) return true;
      const key = CROWDED[parts++];
      if (key !== undefined) fleet.delete(b, key, 'local');
      return true;
    };
    fleet.run(20);
    fleet.meet(b, late);
    fleet.run(3_000);
    expectEqual(fleet);
    expect(late.machine.size).toBe(CROWDED.length - Math.min(parts, CROWDED.length));
  });
});

describe('the size of a transfer (S8)', () => {
  it('depends on the number of differences, not on the size of the store', () => {
    const keysSent = (stored: number, changed: number): number => {
      const fleet = Fleet.ready(2, { options: { logMax: 10, recentMax: 10 } });
      const [a, b] = [fleet.at(0), fleet.at(1)];
      for (let at = 0; at < stored; at++) fleet.set(a, `k${at}`, 'v', 'local');
      fleet.run(2_000);
      fleet.split([a], [b]);
      for (let at = 0; at < changed; at++) fleet.set(a, `k${at}`, 'w', 'local');
      let states = 0;
      fleet.letThrough = (message) => {
        if (message.type === 'chunk') for (const part of message.parts) states += part.states.length;
        return true;
      };
      fleet.heal();
      fleet.run(2_000);
      expect(fleet.content(b)).toEqual(fleet.content(a));
      return states;
    };
    expect(keysSent(1_500, 30)).toBe(30);
    expect(keysSent(300, 30)).toBe(30);
  });

  it('is zero if the clocks are equal', () => {
    const { fleet } = before('digests');
    fleet.heal();
    fleet.run(5_000);
    let pulls = 0;
    fleet.letThrough = ({ type }) => {
      pulls += Number(type === 'pull');
      return true;
    };
    const [a, b, c] = [fleet.at(0), fleet.at(1), fleet.at(2)];
    for (const site of [b, c]) {
      fleet.unlink(a, site);
      fleet.meet(a, site);
    }
    fleet.run(5_000);
    expect(pulls).toBe(0);
  });
});
