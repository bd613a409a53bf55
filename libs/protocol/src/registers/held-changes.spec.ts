import { ABSENT, ANY, RegisterCluster, type RegisterNode } from './cluster.fixture.js';
import { HOLD_MS } from './held-changes.js';
import { PERMIT_PREFIX } from './keys.js';

describe('a burst of lock calls from one follower', () => {
  let cluster: RegisterCluster;
  let leader: RegisterNode;
  let caller: RegisterNode;
  let third: RegisterNode;
  /** Each message as its type, its sender and its receiver. */
  let sent: string[];

  function start(names: string): void {
    cluster = new RegisterCluster(names);
    [leader, caller, third] = cluster.nodes as [RegisterNode, RegisterNode, RegisterNode];
    cluster.lead(leader, 1);
    sent = [];
    cluster.letThrough = ({ type }, from, to) => sent.push(`${type} ${from.name}${to.name}`) > 0;
  }

  const count = (message: string): number => sent.filter((each) => each.startsWith(message)).length;
  const lock = (node: RegisterNode, key: string): number =>
    node.write(`lock:${key}`, node.name, ABSENT, { ttlMs: 10_000, isUnique: true });

  /** Returns the time until the answer. */
  function finish(node: RegisterNode, id: number): number {
    const since = cluster.now;
    while (!node.outcomes.has(id)) cluster.pass(1);
    return cluster.now - since;
  }

  /** Takes the locks 1 to `last`, one at a time. The third is the first that the leader may hold back. */
  function burst(last = 3): void {
    for (let key = 1; key <= last; key++) finish(caller, lock(caller, String(key)));
  }

  function startBurst(): void {
    start('abc');
    burst();
    cluster.pass(1);
    expect(third.machine.registers.has('lock:3')).toBe(false);
  }

  it('shares the messages on which no answer depends, and the third node catches up', () => {
    start('abc');
    burst(40);
    cluster.pass(HOLD_MS + 1);
    expect(third.machine.registers).toEqual(leader.machine.registers);
    expect(count('changes ab')).toBe(40);
    for (const message of ['changes ac', 'ack ba', 'ack ca']) expect(count(message)).toBeLessThan(25);
    expect(count('fetch')).toBe(0);
  });

  it('holds nothing back for a lone lock and its release', () => {
    start('abc');
    finish(caller, lock(caller, 'a'));
    finish(caller, caller.call({ type: 'delete', key: 'lock:a', condition: ANY }));
    expect(third.machine.position).toEqual(leader.machine.position);
    expect(count('ack ba')).toBe(2);
  });

  it('K3: holds nothing back if the caller and the leader are no quorum', () => {
    start('abcde');
    burst(10);
    expect(['ab', 'ac', 'ad', 'ae'].map((way) => count(`changes ${way}`))).toEqual([10, 10, 10, 10]);
  });

  it('B9, K9: delays no entry, and none passes the locks before it', () => {
    startBurst();
    finish(caller, caller.write('store:a', 'b'));
    expect(third.machine.registers).toEqual(leader.machine.registers);
    expect(count('fetch')).toBe(0);
  });

  it.each([
    ['the queue', `${PERMIT_PREFIX}queue:3`],
    ['a slot', `${PERMIT_PREFIX}1:3`],
  ])('Z6: delays no change of %s of permits', (_what, key) => {
    startBurst();
    finish(caller, lock(caller, key));
    expect(third.machine.registers.has(`lock:${key}`)).toBe(true);
  });

  it('Z6: does not delay the release of the first slot while a call waits for a permit', () => {
    startBurst();
    finish(third, lock(third, `${PERMIT_PREFIX}queue:1`));
    burst(5);
    finish(caller, caller.call({ type: 'delete', key: 'lock:1', condition: ANY }));
    expect(third.machine.registers.has('lock:1')).toBe(false);
  });

  it.each(['leader', 'third'])('X1: the %s node is refused a held lock after one round trip', (who) => {
    startBurst();
    const node = who === 'leader' ? leader : third;
    const id = lock(node, '3');
    expect(finish(node, id)).toBeLessThanOrEqual(3);
    expect(node.outcomes.get(id)).toMatchObject({ type: 'conflict', register: { value: 'b' } });
    expect(third.machine.registers.has('lock:3')).toBe(true);
  });

  it('acknowledges at once if the leader has no other follower', () => {
    start('abc');
    cluster.crash(third);
    burst(10);
    expect(count('ack ba')).toBe(10);
  });

  it('acknowledges by itself if the third node is silent', () => {
    startBurst();
    third.isAlive = false;
    expect(finish(leader, leader.call({ type: 'read', key: 'lock:3' }))).toBeLessThanOrEqual(HOLD_MS + 1);
  });

  it.each(['leader', 'caller'])('X5: the third node leads with all locks after a crash of the %s', (who) => {
    startBurst();
    cluster.crash(who === 'leader' ? leader : caller);
    cluster.lead(third, 2);
    const id = lock(third, '3');
    finish(third, id);
    expect(third.outcomes.get(id)).toMatchObject({ type: 'conflict', register: { value: 'b' } });
  });

  it('K7: a leader that steps down sends what it holds, and holds no more', () => {
    startBurst();
    leader.report(undefined, 0);
    finish(caller, lock(caller, '4'));
    expect(third.machine.registers).toEqual(leader.machine.registers);
    cluster.lead(caller, 2);
    expect(count('fetch')).toBe(0);
  });
});
