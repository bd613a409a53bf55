/** W5: malicious messages cause no unlimited growth and no exception, and false claims have no effect. */
import type { NodeInput } from '../machine.js';
import type { Claim, MembershipMessage } from '../message.js';
import type { Address, NodeInfo } from '../node.js';
import { seededRandom, type Random } from '../random.js';
import { MachineHarness, MEMBERS_MAX, nodeInfo } from './machine-harness.fixture.js';

describe('W5: bounds', () => {
  it('limit the number of members, current and past', () => {
    const harness = new MachineHarness();
    const peer = nodeInfo(1);
    harness.link(peer);
    for (let index = 2; index < 1_000; index++) {
      const node = nodeInfo(index);
      const kind = index % 3 === 0 ? 'down' : index % 3 === 1 ? 'left' : 'alive';
      const claim: Claim =
        kind === 'alive' ? { kind, node, version: 1, degraded: false } : { kind, node, version: 1 };
      harness.gossip(peer, claim);
      expect(harness.machine.members().length).toBeLessThanOrEqual(MEMBERS_MAX);
    }
    expect(harness.machine.isUp(peer.incarnation)).toBe(true);
  });

  it('close links of nodes that exceed the limit', () => {
    const harness = new MachineHarness();
    for (let index = 1; index < MEMBERS_MAX; index++) harness.link(nodeInfo(index));
    const late = nodeInfo(999);
    const effects = harness.give({ type: 'linkOpened', peer: late });
    expect(effects).toContainEqual({ type: 'closeLink', incarnation: late.incarnation });
    expect(harness.machine.get(late.incarnation)).toBeUndefined();
  });

  it('allow a dozen claims per message, no matter how many are queued', () => {
    const harness = new MachineHarness();
    const peers = [nodeInfo(1), nodeInfo(2)];
    for (const peer of peers) harness.link(peer);
    const claims = Array.from({ length: 40 }, (_, index): Claim => {
      return { kind: 'alive', node: nodeInfo(index + 3), version: 1, degraded: false };
    });
    const sent = [...harness.gossip(peers[0] as NodeInfo, ...claims)];
    for (let step = 0; step < 200; step++) {
      harness.now = Math.max(harness.now, harness.machine.nextDeadline());
      sent.push(...harness.give({ type: 'tick' }));
    }
    for (const effect of sent) {
      if (effect.type !== 'send' || effect.message.type === 'pushPull' || !('claims' in effect.message))
        continue;
      expect(effect.message.claims.length).toBeLessThanOrEqual(14);
    }
  });

  it('prevent dials to unknown addresses on behalf of a peer', () => {
    const harness = new MachineHarness();
    const peer = nodeInfo(1);
    harness.link(peer);
    const effects = harness.receive(peer, { type: 'indirectProbe', seq: 1, target: nodeInfo(7), claims: [] });
    expect(effects.filter(({ type }) => type === 'dial')).toEqual([]);
  });
});

describe('W5: false claims', () => {
  it('about this node only change its version', () => {
    const harness = new MachineHarness();
    const peer = nodeInfo(1);
    harness.link(peer);
    const forged = { ...harness.self, address: 'evil:1' as Address, priority: 99 };
    const answer = harness.gossip(peer, { kind: 'down', node: forged, version: 5 });
    expect(harness.machine.get(harness.self.incarnation)).toEqual(harness.self);
    expect(harness.machine.isUp(harness.self.incarnation)).toBe(true);
    const claims = answer.flatMap((effect) =>
      effect.type === 'send' && 'claims' in effect.message ? effect.message.claims : [],
    );
    expect(claims).toContainEqual({ kind: 'alive', node: harness.self, version: 6, degraded: false });
    harness.gossip(peer, { kind: 'left', node: harness.self, version: 50 });
    harness.gossip(peer, { kind: 'down', node: harness.self, version: Number.MAX_SAFE_INTEGER });
    harness.gossip(peer, { kind: 'down', node: harness.self, version: Number.NaN });
    expect(harness.machine.isUp(harness.self.incarnation)).toBe(true);
  });

  it('that this node is degraded are refuted (W7)', () => {
    const harness = new MachineHarness();
    const peer = nodeInfo(1);
    harness.link(peer);
    harness.gossip(peer, { kind: 'down', node: harness.self, version: 5 });
    const answer = harness.gossip(peer, { kind: 'alive', node: harness.self, version: 6, degraded: true });
    const claims = answer.flatMap((effect) =>
      effect.type === 'send' && 'claims' in effect.message ? effect.message.claims : [],
    );
    expect(claims).toContainEqual({ kind: 'alive', node: harness.self, version: 7, degraded: false });
  });

  it('about a member do not override its own claims', () => {
    const harness = new MachineHarness();
    const [peer, malicious] = [nodeInfo(1), nodeInfo(2)];
    harness.link(peer);
    harness.link(malicious);
    const forged = { ...peer, address: 'evil:1' as Address };
    harness.gossip(malicious, { kind: 'alive', node: forged, version: 3, degraded: false });
    expect(harness.machine.get(peer.incarnation)?.address).toBe(peer.address);
  });

  it('that a member is down are verified with a probe, and forwarded to the member', () => {
    const harness = new MachineHarness();
    const [peer, malicious] = [nodeInfo(1), nodeInfo(2)];
    harness.link(peer);
    harness.link(malicious);
    const effects = harness.gossip(malicious, { kind: 'down', node: peer, version: 1 });
    expect(
      effects.filter((effect) => effect.type === 'send' && effect.to === peer.incarnation),
    ).toMatchObject([
      { message: { type: 'probe' } },
      { message: { type: 'gossip', claims: [{ kind: 'down', node: peer }] } },
    ]);
    expect(harness.statusOf(peer)).toBe('up');
  });

  it('about a taken name are ignored if the holder has another name or is younger', () => {
    const harness = new MachineHarness();
    const peer = nodeInfo(1);
    harness.link(peer);
    for (const holder of [peer, harness.self, nodeInfo(9, harness.self.name)]) {
      harness.receive(peer, { type: 'nameTaken', holder });
      expect(harness.machine.isNameTaken()).toBe(false);
    }
  });
});

describe('W5: random messages', () => {
  it('are tolerated in any order and number', () => {
    for (let seed = 1; seed <= 10; seed++) {
      const random = seededRandom(seed);
      const harness = new MachineHarness(seed);
      let [effectsMost, membersMost, isLate] = [0, 0, false];
      for (let step = 0; step < 1_000; step++) {
        harness.now += random() < 0.02 ? random() * 3_000 : random() * 20;
        const effects = harness.give(anything(random, harness.self));
        if (harness.machine.nextDeadline() <= harness.now) isLate = true;
        effectsMost = Math.max(effectsMost, effects.length);
        membersMost = Math.max(membersMost, harness.machine.members().length);
      }
      expect(isLate).toBe(false);
      expect(effectsMost).toBeLessThan(600);
      expect(membersMost).toBeLessThanOrEqual(MEMBERS_MAX);
    }
  });
});

function anything(random: Random, self: NodeInfo): NodeInput {
  const below = (count: number) => Math.floor(random() * count);
  const someone = () => (random() < 0.1 ? self : nodeInfo(1 + below(80), `n${below(40)}`));
  const someClaim = (): Claim => {
    const [node, version] = [someone(), below(5)];
    const claims: Claim[] = [
      { kind: 'alive', node, version, degraded: random() < 0.5 },
      { kind: 'suspect', node, version, by: someone().incarnation },
      { kind: 'down', node, version },
      { kind: 'left', node, version },
    ];
    return claims[below(4)] as Claim;
  };
  const claims = Array.from({ length: below(4) }, someClaim);
  const { incarnation: from, address } = someone();
  const outcomes = ['reached', 'refused', 'silent'] as const;
  const messages: MembershipMessage[] = [
    { type: 'probe', seq: below(20), digest: below(9), claims },
    { type: 'ack', seq: below(20), digest: below(9), lagMs: 0, claims },
    { type: 'indirectProbe', seq: below(20), target: someone(), claims },
    { type: 'indirectAck', seq: below(20), target: from, outcome: outcomes[below(3)] ?? 'silent', claims },
    { type: 'gossip', claims },
    { type: 'pushPull', reply: random() < 0.5, claims },
  ];
  const message = messages[below(6)] as MembershipMessage;
  if (random() < 0.6) return { type: 'message', from, message };
  const others: NodeInput[] = [
    { type: 'linkOpened', peer: someone() },
    { type: 'linkOpened', peer: someone() },
    { type: 'linkClosed', incarnation: from },
    { type: 'dialFailed', address, refused: random() < 0.5 },
    { type: 'contacts', addresses: [address] },
    { type: 'mainThread', lagMs: below(3_000) },
    { type: 'message', from, message: { type: 'nameTaken', holder: someone() } },
  ];
  return others[below(7)] as NodeInput;
}
