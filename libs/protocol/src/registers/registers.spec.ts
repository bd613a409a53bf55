import { ABSENT, ANY, RegisterCluster, type RegisterNode } from './cluster.fixture.js';
import type { RegisterOptions } from './machine.js';
import type { RegisterMessage } from './message.js';

function three(
  options: Partial<RegisterOptions> = {},
): [RegisterCluster, RegisterNode, RegisterNode, RegisterNode] {
  const cluster = new RegisterCluster('abc', options);
  const [a, b, c] = cluster.nodes as [RegisterNode, RegisterNode, RegisterNode];
  cluster.lead(a, 10);
  return [cluster, a, b, c];
}

describe('registers', () => {
  it('execute a conditional write once, from any node (K1, K2)', () => {
    const [cluster, a, b, c] = three();
    const first = b.write('seat', 'ada', ABSENT);
    const second = c.write('seat', 'bob', ABSENT);
    cluster.pass(20);
    expect(b.outcomes.get(first)).toMatchObject({ type: 'done', register: { value: 'ada' } });
    expect(c.outcomes.get(second)).toMatchObject({ type: 'conflict', register: { value: 'ada' } });
    for (const node of [a, b, c]) expect(node.machine.registers.get('seat')?.value).toBe('ada');
  });

  it('reject a write and a delete with an old revision', () => {
    const [cluster, a, b] = three();
    const first = a.write('seat', 'ada');
    cluster.pass(10);
    const outcome = a.outcomes.get(first);
    const revision = outcome?.type === 'done' ? (outcome.register?.revision ?? 0) : 0;
    const next = b.write('seat', 'eve', { type: 'revision', revision });
    const late = b.write('seat', 'bob', { type: 'revision', revision });
    cluster.pass(10);
    const deleted = b.call({ type: 'delete', key: 'seat', condition: { type: 'revision', revision } });
    cluster.pass(10);
    expect([next, late, deleted].map((id) => b.outcomes.get(id)?.type)).toEqual([
      'done',
      'conflict',
      'conflict',
    ]);
  });

  it('keep acknowledged writes when the leader crashes (K3)', () => {
    const [cluster, a, b, c] = three();
    for (let round = 0; round < 20; round++) c.write(`k${round}`, 'v');
    cluster.pass(10);
    cluster.crash(a);
    cluster.lead(b, 20);
    const read = c.call({ type: 'read', key: 'k7' });
    cluster.pass(20);
    expect(c.outcomes.get(read)).toMatchObject({ type: 'done', register: { value: 'v' } });
  });

  it('acknowledge a write of a leader that was replaced only when the next one has decided it (K5)', () => {
    const [cluster, a, b, c] = three();
    a.write('k', 'old');
    cluster.pass(10);
    cluster.isolate(a);
    const repeated = a.write('k', 'repeated');
    cluster.lead(b, 20, [b, c]);
    const kept = c.write('k', 'new');
    cluster.pass(10);
    expect(a.outcomes.has(repeated)).toBe(false);
    a.lease = undefined;
    cluster.link(a, b);
    cluster.link(a, c);
    a.feed({ type: 'leader', leader: b.info.incarnation, token: 20 });
    cluster.pass(200);
    expect(c.outcomes.get(kept)).toMatchObject({ type: 'done', register: { revision: 20_001 } });
    expect(a.outcomes.get(repeated)).toMatchObject({ type: 'done', register: { revision: 20_002 } });
    for (const node of [a, b, c]) expect(node.machine.registers.get('k')?.value).toBe('repeated');
  });

  it('serve writes that wait for a deleted register in order, also after a new leader (X4, X5)', () => {
    const [cluster, a, b, c] = three();
    const first = b.write('lock', 'b1', ABSENT);
    cluster.pass(10);
    const next = c.write('lock', 'c1', ABSENT, { waitMs: 4_000, isUnique: true });
    cluster.pass(10);
    const last = b.write('lock', 'b2', ABSENT, { waitMs: 4_000, isUnique: true });
    cluster.pass(10);
    const held = b.outcomes.get(first);
    const revision = held?.type === 'done' ? (held.register?.revision ?? 0) : 0;
    expect([c.outcomes.get(next), b.outcomes.get(last)]).toEqual([undefined, undefined]);
    cluster.crash(a);
    cluster.lead(c, 30);
    b.call({ type: 'delete', key: 'lock', condition: { type: 'revision', revision } });
    cluster.pass(30);
    const served = [c.outcomes.get(next), b.outcomes.get(last)].filter((outcome) => outcome !== undefined);
    expect(served).toHaveLength(1);
    expect(served[0]).toMatchObject({ type: 'done' });
  });

  it('delete a register after its time to live, unless it is renewed (X3)', () => {
    const [cluster, , b] = three();
    const id = b.write('lock', 'v', ABSENT, { ttlMs: 1_000 });
    cluster.pass(10);
    const held = b.outcomes.get(id);
    const revision = held?.type === 'done' ? (held.register?.revision ?? 0) : 0;
    cluster.pass(700);
    b.call({ type: 'renew', key: 'lock', revision });
    cluster.pass(700);
    expect(b.machine.registers.has('lock')).toBe(true);
    cluster.pass(400);
    expect(b.machine.registers.has('lock')).toBe(false);
  });

  it('serve a thousand waiting writes in order of arrival, except those that were cancelled (X4)', () => {
    const [cluster, a, b] = three();
    a.write('lock', 'first', ABSENT);
    cluster.pass(10);
    const waiting = Array.from({ length: 1_000 }, (_, index) =>
      b.write('lock', `w${index}`, ABSENT, { waitMs: 60_000, isUnique: true }),
    );
    cluster.pass(10);
    b.feed({ type: 'cancel', id: waiting[1] ?? 0 });
    const served: string[] = [];
    for (let round = 0; round < 1_000; round++) {
      a.call({ type: 'delete', key: 'lock', condition: ANY });
      cluster.pass(3);
      served.push(a.machine.registers.get('lock')?.value ?? 'none');
    }
    const expected = waiting.map((_, index) => `w${index}`).filter((value) => value !== 'w1');
    expect(served).toEqual([...expected, 'none']);
  });

  it('refuse further writes if too many wait, from any node (X4)', () => {
    const [cluster, a, b, c] = three({ callsMax: 2 });
    a.write('lock', 'first', ABSENT);
    cluster.pass(10);
    const wait = (node: RegisterNode, value: string): number =>
      node.write('lock', value, ABSENT, { waitMs: 60_000, isUnique: true });
    for (const value of ['1', '2']) wait(b, value);
    cluster.pass(10);
    const refused = [b.outcomes.get(wait(b, '3')), wait(c, '4')] as const;
    cluster.pass(10);
    const full = { type: 'refused', reason: 'full' };
    expect([refused[0], c.outcomes.get(refused[1])]).toEqual([full, full]);
  });

  describe('after a malicious node has claimed a later term (W7)', () => {
    const FALSE_STATE = { seat: 'false', more: 'false' };

    /** The last node claims to lead, and a follower takes over its false state. Then the real leader is known again. */
    function mislead(cluster: RegisterCluster, follower: RegisterNode, version: number): void {
      const [a, , c] = cluster.nodes as [RegisterNode, RegisterNode, RegisterNode];
      const from = c.info.incarnation;
      const position = { term: 11, version };
      const revision = a.machine.registers.get('seat')?.revision ?? 0;
      const changes = Object.entries(FALSE_STATE).map(([key, value]) => ({
        key,
        register: { value, revision, ttlMs: 0 },
      }));
      cluster.isolate(c);
      cluster.link(c, follower);
      c.isAlive = false;
      const receive = (message: RegisterMessage): void => follower.feed({ type: 'message', from, message });
      follower.feed({ type: 'leader', leader: from, token: 11 });
      receive({ type: 'lead', term: 11, base: null, version: version + 1 });
      receive({ type: 'state', term: 11, position, isLeader: true, isFirst: true, isLast: true, changes });
      expect(follower.machine.registers.get('seat')?.value).toBe('false');
      cluster.cut(c, follower);
      follower.feed({ type: 'leader', leader: a.info.incarnation, token: 10 });
    }

    it('followers delete false registers of a cluster without any', () => {
      const [cluster, a, b] = three();
      mislead(cluster, b, 1);
      cluster.pass(200);
      expect(b.machine.registers.size).toBe(0);
      const id = a.write('seat', 'ada', ABSENT);
      cluster.pass(10);
      expect(a.outcomes.get(id)).toMatchObject({ type: 'done' });
      expect([...b.machine.registers]).toEqual([...a.machine.registers]);
    });

    it.each(['a higher version', 'the same version'])('followers take over the real state: %s', (which) => {
      const [cluster, a, b] = three();
      a.write('seat', 'ada');
      cluster.pass(10);
      const { version = 0 } = a.machine.position ?? {};
      mislead(cluster, b, which === 'the same version' ? version : version + 1_000);
      cluster.pass(200);
      expect([...b.machine.registers]).toEqual([...a.machine.registers]);
      const next = a.write('next', 'v');
      cluster.pass(10);
      expect(a.outcomes.get(next)).toMatchObject({ type: 'done' });
      expect([...b.machine.registers]).toEqual([...a.machine.registers]);
    });

    it('followers promise no term, and take over no state, that a leader could not exceed', () => {
      const [cluster, a, b, c] = three();
      const from = c.info.incarnation;
      b.feed({ type: 'leader', leader: from, token: 11 });
      const receive = (message: RegisterMessage): void => b.feed({ type: 'message', from, message });
      receive({ type: 'survey', term: Number.MAX_SAFE_INTEGER });
      receive({ type: 'lead', term: 11, base: null, version: 1 });
      const position = { term: 1_000_000, version: 1 };
      receive({
        type: 'state',
        term: 11,
        position,
        isLeader: true,
        isFirst: true,
        isLast: true,
        changes: [],
      });
      cluster.isolate(c);
      cluster.lead(a, 12, [a, b]);
      const id = a.write('seat', 'ada', ABSENT);
      cluster.pass(100);
      expect(a.outcomes.get(id)).toMatchObject({ type: 'done' });
    });

    it('a follower of three nodes gets its answer after one round trip, because it is part of the quorum', () => {
      const cluster = new RegisterCluster('abc');
      const [a, b, c] = cluster.nodes as [RegisterNode, RegisterNode, RegisterNode];
      cluster.lead(a, 1);
      cluster.cut(a, c);
      const call = b.write('x', 'new');
      cluster.pass(3);
      expect(b.outcomes.get(call)).toMatchObject({ type: 'done' });
    });

    it('a follower whose connection is full gets its answer, because the others are a quorum', () => {
      const [cluster, a, b] = three();
      cluster.pass(10);
      a.feed({ type: 'congested', incarnation: b.info.incarnation });
      const call = b.write('x', 'new');
      cluster.pass(10);
      expect(b.outcomes.get(call)).toMatchObject({ type: 'done' });
    });

    it('the leader answers an operation that it executed while it had no followers', () => {
      const [cluster, a, b] = three();
      a.write('seat', 'ada');
      cluster.pass(10);
      const { incarnation } = a.info;
      b.feed({ type: 'leader', leader: b.info.incarnation, token: 11 });
      const lost = a.write('seat', 'eve');
      cluster.isolate(cluster.nodes[2] as RegisterNode);
      cluster.pass(10);
      expect(a.outcomes.get(lost)).toBeUndefined();
      b.feed({ type: 'leader', leader: incarnation, token: 10 });
      cluster.pass(200);
      expect(a.outcomes.get(lost)).toMatchObject({ type: 'done' });
      expect(b.machine.registers.get('seat')?.value).toBe('eve');
    });
  });

  it('a leader whose lease was late decides again', () => {
    const [cluster, a, b] = three();
    a.lease = undefined;
    const late = b.write('k', 'late');
    cluster.pass(10);
    expect(b.outcomes.has(late)).toBe(false);
    a.lease = 10;
    const next = b.write('k', 'next');
    cluster.pass(200);
    expect(b.outcomes.get(late)).toMatchObject({ type: 'done', register: { value: 'late' } });
    expect(b.outcomes.get(next)).toMatchObject({ type: 'done', register: { value: 'next' } });
  });

  it('a leader that has lost its lease deletes nothing, because the next one may have renewed it (L1)', () => {
    const [cluster, a, b, c] = three();
    b.write('session', 'v', ABSENT, { ttlMs: 1_000 });
    cluster.pass(10);
    cluster.isolate(a);
    a.lease = undefined;
    cluster.lead(b, 20, [b, c]);
    cluster.pass(2_000);
    expect([a.machine.registers.has('session'), b.machine.registers.has('session')]).toEqual([true, false]);
  });

  it('a follower that rejects a term while the lease is late follows again (K1)', () => {
    const [cluster, a, b, c] = three();
    a.lease = undefined;
    b.report(c, 11);
    b.report(a, 10);
    cluster.pass(10);
    a.lease = 10;
    cluster.pass(100);
    const id = b.write('seat', 'ada');
    cluster.pass(10);
    expect(b.outcomes.get(id)).toMatchObject({ type: 'done' });
  });

  it('a follower that fetches the state while the lease is late follows again (K1)', () => {
    const [cluster, a, b] = three();
    cluster.letThrough = (message, _from, to) => message.type !== 'changes' || to !== b;
    a.write('missed', 'v');
    cluster.pass(10);
    a.write('next', 'v');
    a.lease = undefined;
    // Acknowledgements would make the leader notice its late lease, and begin a new term.
    cluster.letThrough = (message) => message.type !== 'ack';
    cluster.pass(10);
    cluster.letThrough = () => true;
    a.lease = 10;
    cluster.pass(100);
    a.write('seat', 'ada');
    cluster.pass(10);
    expect(b.machine.registers.get('seat')?.value).toBe('ada');
  });

  it('a follower acknowledges nothing in a term that it has not promised (K3)', () => {
    const [cluster, a, b, c] = three();
    b.report(undefined, 0);
    cluster.lead(a, 12, [a, c]);
    a.write('seat', 'ada');
    cluster.pass(10);
    expect(b.machine.position?.term).toBe(10);
    b.report(a, 12);
    cluster.pass(100);
    expect(b.machine.position).toEqual(a.machine.position);
  });

  it('a replica that has missed a change fetches the state', () => {
    const [cluster, a, b] = three();
    cluster.letThrough = ({ type }, _from, to) => type !== 'changes' || to !== b;
    a.write('missed', 'v');
    cluster.pass(10);
    cluster.letThrough = () => true;
    a.write('next', 'v');
    cluster.pass(10);
    expect([...b.machine.registers]).toEqual([...a.machine.registers]);
  });

  it('a leader keeps its state when that of an earlier leader arrives late (K3)', () => {
    const [cluster, a, b, c] = three();
    const delayed: (() => void)[] = [];
    let changes = 0;
    cluster.letThrough = (message, from, to) => {
      // Only the second change reaches b, which therefore asks for the whole state.
      if (message.type === 'changes' && from === a) return to === b && ++changes > 1;
      if (message.type !== 'state') return from !== a;
      delayed.push(() => to.feed({ type: 'message', from: from.info.incarnation, message }));
      return false;
    };
    for (const value of ['lost', 'lost, too']) {
      a.write('k', value);
      cluster.pass(5);
    }
    expect(delayed).toHaveLength(1);
    cluster.lead(b, 20, [b, c]);
    const write = c.write('k', 'new');
    cluster.pass(10);
    expect(c.outcomes.get(write)?.type).toBe('done');
    for (const arrive of delayed) arrive();
    expect(b.machine.registers.get('k')?.value).toBe('new');
  });

  it('a new leader waits for a replica with a state, because restarted ones have forgotten theirs (K3)', () => {
    const [cluster, a, b, c] = three();
    cluster.letThrough = (_message, _from, to) => to !== c;
    a.write('k', 'v');
    cluster.pass(10);
    cluster.letThrough = () => true;
    cluster.isolate(a);
    cluster.crash(b);
    const restarted = cluster.start('b');
    cluster.cut(a, restarted);
    cluster.lead(restarted, 20, [c, restarted]);
    cluster.pass(500);
    cluster.link(a, restarted);
    cluster.link(a, c);
    a.feed({ type: 'leader', leader: restarted.info.incarnation, token: 20 });
    cluster.pass(500);
    expect(restarted.machine.registers.get('k')?.value).toBe('v');
  });

  it('a new leader decides nothing while the only node with the last change does not respond (K3)', () => {
    const [cluster, a, b, c] = three();
    cluster.isolate(c);
    a.write('k', 'v');
    cluster.pass(10);
    cluster.crash(a);
    cluster.isolate(b);
    const restarted = cluster.start('a');
    cluster.cut(restarted, b);
    cluster.link(restarted, c);
    cluster.lead(c, 20, [c, restarted]);
    const read = restarted.call({ type: 'read', key: 'k' }, 60_000);
    cluster.pass(30_000);
    expect(restarted.outcomes.get(read)).toBeUndefined();
    expect(c.blocked).toEqual([true]);
    cluster.link(b, c);
    cluster.link(b, restarted);
    b.feed({ type: 'leader', leader: c.info.incarnation, token: 20 });
    cluster.pass(500);
    expect(restarted.outcomes.get(read)).toMatchObject({ type: 'done', register: { value: 'v' } });
    expect(c.blocked).toEqual([true, false]);
  });

  it.each(['the restarted node', 'the other node'])(
    'keep what the last two nodes had if both restart one after the other while the third is away: %s leads (K3)',
    (which) => {
      const [cluster, a, b, c] = three();
      const first = c.write('k', 'v', ABSENT);
      cluster.pass(10);
      cluster.isolate(c);
      cluster.crash(a);
      const second = cluster.start('a');
      cluster.cut(second, c);
      cluster.lead(which === 'the other node' ? b : second, 20, [b, second]);
      cluster.pass(5_000);
      cluster.crash(b);
      const third = cluster.start('b');
      cluster.cut(third, c);
      cluster.lead(which === 'the other node' ? third : second, 30, [second, third]);
      const again = third.write('k', 'again', ABSENT);
      cluster.pass(4_000);
      expect(c.outcomes.get(first)).toMatchObject({ type: 'done' });
      expect(third.outcomes.get(again)).toMatchObject({ type: 'conflict', register: { value: 'v' } });
      for (const node of [second, third]) expect([...node.machine.registers.keys()]).toEqual(['k']);
    },
  );

  it('a new leader decides when another process has taken the place of the missing node (K3)', () => {
    const [cluster, a, b, c] = three();
    a.write('k', 'v');
    cluster.pass(10);
    cluster.crash(a);
    cluster.crash(b);
    cluster.lead(c, 20, [c, cluster.start('a')]);
    cluster.pass(10_000);
    expect(c.blocked).toEqual([true]);
    cluster.start('d').feed({ type: 'leader', leader: c.info.incarnation, token: 20 });
    cluster.pass(500);
    expect(c.blocked).toEqual([true, false]);
  });

  it('restarted nodes that follow a leader without a lease do not count for the next leader (K3)', () => {
    const cluster = new RegisterCluster('abcde');
    type Five = [RegisterNode, RegisterNode, RegisterNode, RegisterNode, RegisterNode];
    const [a, b, c, d, e] = cluster.nodes as Five;
    cluster.lead(a, 10);
    cluster.isolate(a);
    a.lease = undefined;
    cluster.lead(b, 20, [b, c, d, e]);
    const write = b.write('k', 'v');
    cluster.pass(10);
    expect(b.outcomes.get(write)?.type).toBe('done');
    for (const node of [b, c, d, e]) cluster.isolate(node);
    // Only b, c and d have the write. c and d restart, and reach only a.
    const restarted = [c, d].map((node) => {
      cluster.crash(node);
      const next = cluster.start(node.name);
      for (const other of [b, e]) cluster.cut(next, other);
      return next;
    });
    for (const node of restarted) node.feed({ type: 'leader', leader: a.info.incarnation, token: 10 });
    cluster.pass(500);
    cluster.lead(a, 30, [a, ...restarted]);
    const read = a.call({ type: 'read', key: 'k' }, 60_000);
    cluster.pass(5_000);
    expect(a.outcomes.get(read)).toBeUndefined();
    expect(a.blocked).toEqual([true]);
    for (const node of [b, e]) {
      cluster.link(a, node);
      node.feed({ type: 'leader', leader: a.info.incarnation, token: 30 });
    }
    cluster.pass(500);
    expect(a.outcomes.get(read)).toMatchObject({ type: 'done', register: { value: 'v' } });
  });

  it('keep acknowledged writes when an earlier leader is reported late (K3)', () => {
    const [cluster, a, b, c] = three();
    cluster.isolate(a);
    cluster.lead(b, 20, [b, c]);
    c.write('k', 'v');
    cluster.pass(10);
    const late = { type: 'leader', leader: a.info.incarnation, token: 10 } as const;
    for (const node of [b, c]) node.feed(late);
    cluster.pass(5_000);
    cluster.link(a, b);
    cluster.link(a, c);
    cluster.lead(a, 30);
    expect(a.machine.registers.get('k')?.value).toBe('v');
  });

  it('follow a leader with a lower token that still leads, because a majority has forgotten the others', () => {
    const [cluster, a, b, c] = three();
    cluster.crash(a);
    cluster.crash(b);
    const d = cluster.start('d');
    const e = cluster.start('e');
    cluster.lead(d, 5, [c, d, e]);
    d.write('k', 'v');
    cluster.pass(7_000);
    expect(c.machine.registers.get('k')?.value).toBe('v');
  });

  it('transfer a large state once, however long it takes', () => {
    const cluster = new RegisterCluster('abc', { partBytes: 1 });
    const [a, b, c] = cluster.nodes as [RegisterNode, RegisterNode, RegisterNode];
    cluster.crash(c);
    cluster.lead(a, 10);
    cluster.pass(2_500);
    for (let round = 0; round < 50; round++) a.write(`k${round}`, 'v');
    cluster.pass(10);
    let states = 0;
    const delayed: (() => void)[] = [];
    cluster.letThrough = (message, from, to) => {
      if (message.type !== 'state') return true;
      states += Number(message.isFirst);
      delayed.push(() => to.feed({ type: 'message', from: from.info.incarnation, message }));
      return false;
    };
    const d = cluster.start('d');
    d.feed({ type: 'leader', leader: a.info.incarnation, token: 10 });
    cluster.pass(500);
    expect(states).toBe(1);
    for (const arrive of delayed) arrive();
    cluster.pass(100);
    expect(d.machine.registers.size).toBe(50);
    expect(b.machine.registers.size).toBe(50);
  });
});
