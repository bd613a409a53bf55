import type { Incarnation } from '../../node.js';
import { ALL_NODES, type EnginePacketsEffect, type EnginePacketsInput } from './machine.js';
import { EnginePackets } from './packets.js';

const [A, B, C] = ['a', 'b', 'c'] as [Incarnation, Incarnation, Incarnation];

function connect() {
  const line = { isCut: false, losesProbes: false };
  const create = (self: Incarnation) =>
    new EnginePackets({ self, bodyMax: 100, silenceMs: 15_000, version: () => 0 });
  const [a, b] = [create(A), create(B)];
  const reports: EnginePacketsEffect[] = [];
  const feed = (machine: EnginePackets, input: EnginePacketsInput, mono: number): void => {
    const now = { mono, wall: mono };
    for (const effect of [...machine.step(input, now), ...machine.step({ type: 'flush' }, now)]) {
      if (effect.type === 'broken' && machine === b) reports.push(effect);
      if (effect.type !== 'publish') continue;
      feed(machine, { type: 'published', isDone: true }, mono);
      if (line.isCut) continue;
      for (const packet of effect.packets)
        if (!line.losesProbes || packet.packet.kind !== 'probe')
          feed(machine === a ? b : a, { type: 'heard', ...packet }, mono);
    }
  };
  return { a, b, line, reports, feed };
}

it('reports a message that it dropped before it knew the sender, although no other follows (B1)', () => {
  const { a, b, reports, feed } = connect();
  feed(a, { type: 'up', node: B }, 0);
  feed(a, { type: 'reached', node: B, version: 0 }, 0);
  feed(a, { type: 'send', channel: B, frame: 'news', addressees: [B] }, 0);
  feed(b, { type: 'tick' }, 6_000);
  feed(b, { type: 'up', node: A }, 6_000);
  feed(b, { type: 'reached', node: A, version: 0 }, 6_000);
  feed(b, { type: 'tick' }, 9_000);
  expect(reports).toEqual([{ type: 'broken', node: A, missed: 1 }]);
});

it.each([true, false])(
  'reports a frame that was lost before it counted as down only if it had messages: %s (B1)',
  (hasMessages) => {
    const { a, b, line, reports, feed } = connect();
    feed(b, { type: 'up', node: A }, 0);
    feed(b, { type: 'reached', node: A, version: 0 }, 0);
    feed(a, { type: 'up', node: B }, 0);
    line.isCut = true;
    feed(a, { type: 'send', channel: B, frame: 'news', addressees: hasMessages ? [B] : [] }, 0);
    feed(a, { type: 'down', node: B }, 15_000);
    line.isCut = false;
    feed(a, { type: 'up', node: B }, 20_000);
    feed(b, { type: 'tick' }, 23_000);
    expect(reports[0]).toEqual({ type: 'broken', node: A, missed: Number(hasMessages) });
  },
);

it.each([
  ['for this node', [B, C], false, 1],
  ['for other nodes', [C], false, 0],
  ['about which the sender does not answer', [C], true, 1],
])('judges a lost broadcast %s (B1)', (_, addressees, losesProbes, missed) => {
  const { a, b, line, reports, feed } = connect();
  feed(b, { type: 'up', node: A }, 0);
  feed(b, { type: 'reached', node: A, version: 0 }, 0);
  feed(a, { type: 'up', node: B }, 0);
  const broadcast = (to: Incarnation[]): void =>
    feed(a, { type: 'send', channel: ALL_NODES, frame: 'news', addressees: to }, 0);
  broadcast([B, C]);
  line.isCut = true;
  broadcast(addressees);
  Object.assign(line, { isCut: false, losesProbes });
  broadcast([B, C]);
  feed(b, { type: 'tick' }, 2_000);
  expect(reports).toEqual([{ type: 'broken', node: A, missed }]);
});
