import type { EphemeralMessage } from './message.js';
import { Mesh, valueOf, type MeshNode } from './mesh.fixture.js';

/** Three nodes in separate variables. */
function three(mesh: Mesh): [MeshNode, MeshNode, MeshNode] {
  const [a, b, c] = mesh.nodes;
  if (!a || !b || !c) throw new Error('three nodes are needed');
  return [a, b, c];
}

/** Delivers one part of a snapshot with two entries. */
function feedPart(to: MeshNode, { info }: MeshNode, version: number, key: string): void {
  const origin = info.incarnation;
  const entries = [{ key, value: valueOf('v') }];
  const message = { type: 'snapshot', origin, relays: [], version, total: 2, entries } as const;
  to.feed({ type: 'message', from: origin, message });
}

describe('ephemeral entries', () => {
  it('are visible on every node at once, and can be changed and deleted', () => {
    const mesh = new Mesh('abc');
    const [a, b, c] = three(mesh);
    a.write('room', 'ada');
    expect(a.changes).toEqual(['+a/room=ada']);
    mesh.settle();
    a.write('room', 'eve');
    b.write('room', 'bob');
    mesh.settle();
    expect([c.sees(a), c.sees(b)]).toEqual([{ room: 'eve' }, { room: 'bob' }]);
    a.delete('room');
    mesh.settle();
    expect(c.changes).toEqual(['+a/room=ada', '+a/room=eve', '+b/room=bob', '-a/room']);
  });

  it('are sent in one message for all changes of a turn', () => {
    const mesh = new Mesh('ab');
    const [a] = mesh.nodes;
    mesh.sent.length = 0;
    for (let count = 0; count < 100; count++) a?.write(`key-${count}`);
    mesh.settle();
    expect(mesh.sent).toHaveLength(1);
  });

  it('disappear when their node is down, and return with it', () => {
    const mesh = new Mesh('abc');
    const [a, b] = three(mesh);
    a.write('room', 'ada');
    mesh.settle();
    mesh.cut(a, b);
    mesh.down(a, b);
    a.write('late', 'ada');
    expect(b.sees(a)).toEqual({});
    mesh.join(a, b);
    mesh.settle();
    expect(b.changes).toEqual(['+a/room=ada', '-a/room', '+a/room=ada', '+a/late=ada']);
  });

  it('are received whether the node or its link becomes known first', () => {
    const mesh = new Mesh('abc');
    const [a, b] = three(mesh);
    a.write('room', 'ada');
    mesh.cut(a, b);
    mesh.down(a, b);
    mesh.link(a, b);
    mesh.settle();
    expect(b.sees(a)).toEqual({});
    mesh.up(a, b);
    mesh.settle();
    expect(b.sees(a)).toEqual({ room: 'ada' });
  });

  it('arrive through other nodes within a second if a link is missing, over several hops if necessary', () => {
    const mesh = new Mesh('abcde');
    const [a, b, c, d, e] = mesh.nodes;
    if (!a || !b || !c || !d || !e) throw new Error('five nodes are needed');
    // The remaining links form a chain.
    for (const [one, other] of [
      [a, c],
      [a, d],
      [a, e],
      [b, d],
      [b, e],
      [c, e],
    ] as const)
      mesh.cut(one, other);
    a.write('room', 'ada');
    mesh.pass(1_000);
    expect(e.sees(a)).toEqual({ room: 'ada' });
    a.delete('room');
    mesh.pass(400);
    expect(e.changes).toEqual(['+a/room=ada', '-a/room']);
  });

  it('are not lost on a peer with a congested link', () => {
    const mesh = new Mesh('ab', { logMax: 8 });
    const [a, b] = mesh.nodes;
    if (!a || !b) throw new Error('two nodes are needed');
    a.write('first');
    mesh.settle();
    for (const missed of [4, 100]) {
      a.feed({ type: 'congested', incarnation: b.info.incarnation });
      for (let count = 0; count < missed; count++) a.write(`${missed}-${count}`);
      a.delete('first');
      mesh.settle();
      expect(b.sees(a)).not.toEqual(a.sees(a));
      a.feed({ type: 'drained', incarnation: b.info.incarnation });
      mesh.settle();
      expect(b.sees(a)).toEqual(a.sees(a));
      mesh.pass(1_000);
    }
    // No change was reported twice.
    expect(new Set(b.changes).size).toBe(b.changes.length);
  });

  it('are sent in parts, and become visible when all parts have arrived', () => {
    const mesh = new Mesh('abc', { partBytes: 1_000, logMax: 8 });
    const [a, b, c] = three(mesh);
    mesh.cut(a, b);
    mesh.cut(b, c);
    mesh.down(a, b);
    for (let count = 0; count < 200; count++) a.write(`key-${count}`);
    mesh.settle();
    mesh.sent.length = 0;
    mesh.join(a, b);
    mesh.settle();
    expect(mesh.sent.filter(({ message }) => message.type === 'snapshot').length).toBeGreaterThan(10);
    expect(Object.keys(b.sees(a))).toHaveLength(200);
  });

  it('arrive in a snapshot that a late part of an older one interrupts', () => {
    const [a, b] = three(new Mesh('abc'));
    feedPart(b, a, 9, 'first');
    feedPart(b, a, 8, 'old');
    feedPart(b, a, 9, 'second');
    expect(b.sees(a)).toEqual({ first: 'v', second: 'v' });
  });

  it('arrive completely if a snapshot is repeated in another order', () => {
    const [a, b] = three(new Mesh('abc'));
    // The first part is lost. The repeated snapshot begins with the entry that has arrived.
    feedPart(b, a, 9, 'second');
    feedPart(b, a, 9, 'second');
    expect(b.sees(a)).toEqual({});
    feedPart(b, a, 9, 'first');
    expect(b.sees(a)).toEqual({ first: 'v', second: 'v' });
  });

  it('are requested again if a part of their snapshot is missing', () => {
    const mesh = new Mesh('abc');
    const [a, b] = three(mesh);
    a.write('key', 'v');
    mesh.pass(1_000);
    mesh.block(a, b);
    b.feed({ type: 'peerDown', node: a.info });
    b.feed({ type: 'peerUp', node: a.info });
    feedPart(b, a, 2, 'other');
    mesh.pass(1_000);
    expect(b.sees(a)).toEqual({ key: 'v' });
  });

  it('cause no messages and no ticks while nothing changes', () => {
    const mesh = new Mesh('abc');
    const [a] = three(mesh);
    a.write('room', 'ada');
    mesh.pass(1_000);
    mesh.sent.length = 0;
    mesh.pass(10_000);
    expect(mesh.sent).toEqual([]);
    expect(mesh.nodes.map(({ machine }) => machine.nextDeadline())).toEqual([Infinity, Infinity, Infinity]);
  });

  it('arrive through another node within a second if the open link to their node carries nothing', () => {
    const mesh = new Mesh('abcde');
    const [a, b] = mesh.nodes;
    if (!a || !b) throw new Error('two nodes are needed');
    mesh.pass(10_000);
    mesh.block(a, b);
    a.write('room', 'ada');
    mesh.pass(1_000);
    expect(b.sees(a)).toEqual({ room: 'ada' });
  });

  it('arrive through another node if membership receives nothing from their node', () => {
    const mesh = new Mesh('abc');
    const [a, b] = three(mesh);
    a.write('room', 'ada');
    mesh.settle();
    mesh.block(a, b);
    b.feed({ type: 'peerSeen', incarnation: a.info.incarnation, seen: false });
    mesh.pass(1_000);
    expect(mesh.sent.some(({ from, message }) => from === 'b' && message.type === 'ask')).toBe(true);
  });
});

describe('relayed entries of a node', () => {
  const lie = (origin: MeshNode, version: number): EphemeralMessage => ({
    type: 'snapshot',
    origin: origin.info.incarnation,
    relays: [],
    version,
    total: 1,
    entries: [{ key: 'forged', value: valueOf('') }],
  });

  it('are ignored while the node itself is connected, however high their version', () => {
    const mesh = new Mesh('abc');
    const [a, b, c] = three(mesh);
    a.write('room', 'ada');
    mesh.settle();
    b.feed({ type: 'message', from: c.info.incarnation, message: lie(a, 2 ** 50) });
    a.feed({ type: 'message', from: c.info.incarnation, message: lie(a, 2 ** 50) });
    mesh.pass(1_000);
    expect([a.sees(a), b.sees(a)]).toEqual([{ room: 'ada' }, { room: 'ada' }]);
  });

  it('are replaced once the node itself is connected again', () => {
    const mesh = new Mesh('abc');
    const [a, b, c] = three(mesh);
    a.write('room', 'ada');
    mesh.settle();
    mesh.cut(a, b);
    mesh.pass(500);
    b.feed({ type: 'message', from: c.info.incarnation, message: lie(a, 2 ** 50) });
    expect(b.sees(a)).toEqual({ forged: '' });
    mesh.link(a, b);
    mesh.settle();
    expect(b.sees(a)).toEqual({ room: 'ada' });
  });

  it('are dropped when the relaying node is down, even if others forwarded them', () => {
    const mesh = new Mesh('abcde');
    const [a, b, c, d, e] = mesh.nodes;
    if (!a || !b || !c || !d || !e) throw new Error('five nodes are needed');
    a.write('room', 'ada');
    mesh.settle();
    // Only d has a link to a.
    for (const one of [b, c, e]) mesh.cut(a, one);
    mesh.pass(500);
    b.feed({ type: 'message', from: c.info.incarnation, message: lie(a, 2 ** 50) });
    mesh.pass(1_000);
    expect([b.sees(a), e.sees(a)]).toEqual([{ forged: '' }, { forged: '' }]);
    for (const one of [a, b, d, e]) {
      mesh.cut(c, one);
      mesh.down(c, one);
    }
    mesh.pass(1_000);
    expect([b.sees(a), e.sees(a), d.sees(a)]).toEqual([{ room: 'ada' }, { room: 'ada' }, { room: 'ada' }]);
  });
});
