// Counts the dials, messages and timers of the control plane, and shows that the savings do not delay failure detection (M3, M6).
import type { NodeEffect } from '@nest-cluster/protocol';
import { CALM } from './conditions.js';
import { loseHost } from './faults.js';
import { PRODUCT } from './product.js';
import { settingsOf } from './settings.js';
import { World } from './world.js';

/** Nodes that start together and hear of each other, as with gossip. The dials of the first `walled` ones get nowhere. */
function formed(nodes: number, { seed = 1, walled = 0 } = {}) {
  const log: string[] = [];
  const world = new World(
    { ...settingsOf(seed, { nodes, size: nodes, leaseMs: 1_500 }), network: CALM },
    {
      createMachine: (config, now) => {
        const machine = PRODUCT.createMachine(config, now);
        const isWalled = walled-- > 0;
        return {
          nextDeadline: () => machine.nextDeadline(),
          step: (input, at): NodeEffect[] => {
            const effects = machine.step(
              input.type === 'contacts' ? { ...input, isAnnounced: true } : input,
              at,
            );
            log.push(
              input.type,
              ...effects.map((each) => (each.type === 'send' ? each.message.type : each.type)),
            );
            return effects.filter(({ type }) => type !== 'dial' || !isWalled);
          },
        };
      },
    },
  );
  world.contactPoints = world.contactPoints.slice(0, nodes);
  const processes = Array.from({ length: nodes }, (_, index) => world.start(index));
  const pass = (ms: number) => world.scheduler.run(world.scheduler.now + ms, () => false);
  pass(10_000);
  return { world, processes, log, pass, count: (type: string) => log.filter((each) => each === type).length };
}

describe('nodes that start together', () => {
  it('dial once for each link', () => {
    const { count } = formed(10);
    expect([count('dial'), count('linkOpened')]).toEqual([45, 90]);
  });

  it('link although the first to dial cannot', () => {
    expect(formed(4, { walled: 1 }).count('linkOpened')).toBe(12);
  });
});

describe.each([3, 10])('%i idle nodes', (nodes) => {
  it('have no timer but the renewal, probe at most every 2 s, and send short frames', () => {
    const { world, log, pass, count } = formed(nodes);
    const { frames, bytes } = world.network;
    log.length = 0;
    pass(30_000);
    expect(count('tick')).toBe(count('accept') / (nodes - 1));
    expect(count('probe') / nodes).toBeLessThanOrEqual(15);
    expect(count('probe') / nodes).toBeGreaterThan(5);
    expect((world.network.bytes - bytes) / (world.network.frames - frames)).toBeLessThan(10);
  });

  it.each(['leader', 'follower'])('all know of a silent %s within 3.2 s', (role) => {
    for (let seed = 1; seed <= 5; seed++) {
      const { world, processes, pass } = formed(nodes, { seed });
      const lost = processes.filter((each) => each.isLeader() === (role === 'leader')).slice(-1);
      for (const each of lost) loseHost(world, each);
      pass(3_200);
      expect(
        lost.map(({ info }) => [...world.running].some((each) => world.viewOf(each).sees(info))),
      ).toEqual([false]);
    }
  });
});
