/** What a leader grants if it may lack acknowledged changes, and when a new node is ready. */
import type { NodeInfo } from '../node.js';
import type { KeptList } from '../voter-list.js';
import { ABSENT, RegisterCluster, type RegisterNode } from './cluster.fixture.js';
import { REGISTER_DEFAULTS, type RegisterEffect, type RegisterInput } from './machine.js';
import { createRegisters } from './registers.js';

const nodeOf = (name: string) => ({ name, incarnation: name }) as NodeInfo;
const [a, b] = [nodeOf('a'), nodeOf('b')];
const LOCK_MS = 60_000;

/** The node a, without links, with a lease in an engine and an empty store. */
function alone() {
  const list = { sizeMin: 1, votersMax: 3, engineLeaseMs: () => 2_000 };
  const machine = createRegisters({ self: a, list, options: REGISTER_DEFAULTS, leads: () => true });
  const effects: RegisterEffect[] = [];
  let [now, token, id] = [1_000, 0, 0];
  const feed = (input: RegisterInput): void => {
    for (const effect of machine.step(input, { mono: now, wall: now })) {
      effects.push(effect);
      if (effect.type === 'prepare') feed({ ...effect, type: 'prepared' });
      if (effect.type === 'keepList') feed({ type: 'listed', kept: effect });
    }
  };
  const pass = (ms: number): void => {
    now += ms;
    feed({ type: 'tick' });
  };
  const lead = (kept: Omit<KeptList, 'token'>): void => {
    feed({ type: 'listed', kept: { ...kept, token: (token += 10) } });
    feed({ type: 'leader', leader: a.incarnation, token });
    pass(600);
  };
  const write = (key: string, ttlMs: number): string | undefined => {
    const operation = {
      type: 'write',
      key,
      value: 'v',
      ttlMs,
      condition: { type: 'absent' },
      waitMs: 0,
      isUnique: false,
    } as const;
    feed({ type: 'call', id: ++id, operation, timeoutMs: 5_000 });
    feed({ type: 'flush' });
    return effects.flatMap((effect) =>
      effect.type === 'answered' && effect.id === id ? effect.outcome.type : [],
    )[0];
  };
  feed({ type: 'quorum', needed: 1, voters: 1 });
  feed({ type: 'seat', wish: 'now' });
  lead({ list: undefined });
  return { effects, feed, pass, lead, write };
}

it.each([
  [false, [a, b], 'done'],
  [true, [a], 'done'],
  [true, [a, b], 'conflict'],
])('V7: if mayBeOld is %s, and only a of %j answers, a lock is %s', (mayBeOld, voters, outcome) => {
  const { effects, lead, pass, write } = alone();
  lead({ mayBeOld, list: { version: 15_000, author: a.incarnation, lockMs: LOCK_MS, voters } });
  expect(write('lock:one', 1_000)).toBe(outcome);
  expect(effects.some(({ type }) => type === 'lost')).toBe(outcome === 'conflict');
  pass(2 * LOCK_MS);
  expect(write('lock:other', 1_000)).toBe('done');
});

it('V8: after a recovery, an election waits for a session, and not for the longest lock', () => {
  const { lead, pass, write } = alone();
  write('session:a', 4_500);
  lead({ list: { version: 15_000, author: null, lockMs: LOCK_MS, voters: [a] } });
  pass(3_900);
  expect(write('election:reports', 0)).toBe('conflict');
  pass(200);
  expect(write('election:reports', 0)).toBe('done');
});

it('V3: a new node gets the list before each message with which it begins to follow', () => {
  const { effects, feed } = alone();
  feed({ type: 'linkOpened', peer: b });
  feed({ type: 'message', from: b.incarnation, message: { type: 'fetch', term: 10 } });
  const sent = effects.flatMap((effect) => (effect.type === 'send' ? effect.message.type : []));
  expect(sent).toEqual(['seat', 'voters', 'lead', 'voters', 'state']);
});

describe('X1: without a list of voters', () => {
  function three() {
    const cluster = new RegisterCluster('abc');
    const [first, second, third] = cluster.nodes as [RegisterNode, RegisterNode, RegisterNode];
    const lock = (node: RegisterNode, name: string, ttlMs: number): string | undefined => {
      const id = node.write(`lock:${name}`, node.name, ABSENT, { ttlMs });
      cluster.pass(10);
      return node.outcomes.get(id)?.type;
    };
    const restart = (node: RegisterNode): RegisterNode => {
      cluster.crash(node);
      return cluster.start(node.name);
    };
    cluster.lead(first, 10);
    return { cluster, first, second, third, lock, restart };
  }

  it.each([
    ['the survivor has seen', 3_000, 100],
    ['a caller asks for', 100, 3_000],
  ])('a lost majority bars locks for the longest time that %s', (_, seenMs, askedMs) => {
    const { cluster, first, second, third, lock, restart } = three();
    lock(first, 'seen', seenMs);
    cluster.pass(4_000);
    cluster.isolate(third);
    expect(lock(first, 'missed', 3_000)).toBe('done');
    restart(first);
    restart(second);
    cluster.lead(third, 20);
    cluster.pass(2_500);
    expect(lock(third, 'missed', askedMs)).toBe('conflict');
    cluster.pass(500);
    expect(lock(third, 'missed', askedMs)).toBe('done');
  });

  it('the first start and a rolling restart bar nothing', () => {
    const { cluster, first, lock, restart } = three();
    expect(lock(first, 'first', LOCK_MS)).toBe('done');
    for (const [at, node] of cluster.alive.entries()) {
      const next = restart(node);
      cluster.lead(next, 20 + 10 * at);
      expect(lock(next, next.name, LOCK_MS)).toBe('done');
    }
  });
});
