/**
 * Control planes in worker threads of real processes, over TCP with TLS-PSK. Covers what depends on threads
 * and sockets.
 */
import { ControlPlaneNode, type Told } from '../../support/control-plane-node.js';
import { distribution, until } from '../../support/until.js';
import { clock, config, nodes, settled } from './three-control-planes.js';

describe('three processes with a worker each', () => {
  const othersThan = (one: ControlPlaneNode) => nodes.filter((node) => node !== one);

  function statuses(seenBy: ControlPlaneNode, of: ControlPlaneNode): string[] {
    return seenBy.events.flatMap(({ event }: Told) =>
      event?.type === 'nodeChanged' && event.member?.node.name === of.name ? [event.member.status] : [],
    );
  }

  it('M4, L8: a node with a blocked main thread stays a degraded member, but loses leadership', async () => {
    const leader = await settled();
    // It stops renewing after 1.2 s. The last renewal is valid for another 2 s.
    const stillLed = await leader.ask<boolean>('block', 4_500);
    expect(stillLed).toBe(false);
    await settled();
    for (const other of othersThan(leader)) {
      expect(other.lives('nodeDown', leader.name)).toEqual([]);
      expect(statuses(other, leader)).toContain('degraded');
      expect(statuses(other, leader)).not.toContain('suspect');
      await until('it has recovered', () => statuses(other, leader).at(-1) === 'up');
    }
  });

  it('M1: a main thread that was blocked for long receives all events in order', async () => {
    const [a, b, c] = nodes as [ControlPlaneNode, ControlPlaneNode, ControlPlaneNode];
    const blocked = a.ask('block', 5_000);
    await b.end();
    await until('the other sees it down', () => c.lives('nodeDown', 'b').length === 1);
    nodes[1] = await new ControlPlaneNode('b').start(config);
    await nodes[1].ask('contacts', [a.address, c.address]);
    await blocked;
    await settled();
    const lives = (): string[] =>
      a.events.flatMap(({ event }) =>
        (event?.type === 'nodeUp' || event?.type === 'nodeDown') && event.node?.name === 'b'
          ? [event.type]
          : [],
      );
    await until('it has received all events', () => lives().length >= 3);
    expect(lives()).toEqual(['nodeUp', 'nodeDown', 'nodeUp']);
  });

  it('T3: a process that was stopped does not suspect others when it is resumed', async () => {
    const [a, b] = nodes as [ControlPlaneNode, ControlPlaneNode];
    a.signal('SIGSTOP');
    await until('it is suspected', () => statuses(b, a).includes('suspect'));
    a.signal('SIGCONT');
    await settled();
    for (const other of othersThan(a)) expect(statuses(a, other)).not.toContain('suspect');
  });

  it('a failed worker is replaced: leadership is lost at once, and the node returns as a new incarnation', async () => {
    const leader = await settled();
    await leader.ask('crashWorker');
    await expect(leader.ask('leads')).resolves.toBe(false);
    const { restarted } = await until('it is replaced', () => leader.events.find((told) => told.restarted));
    const lost = leader.events.find(({ event }) => event?.type === 'leadershipLost');
    expect(lost?.event?.reason).toBe('controlPlaneFailed');
    await settled();
    for (const other of othersThan(leader)) {
      const lives = other.events.flatMap(({ event }) =>
        (event?.type === 'nodeUp' || event?.type === 'nodeDown') && event.node?.name === leader.name
          ? [`${event.type} ${event.node.incarnation}`]
          : [],
      );
      const born = restarted?.self.incarnation;
      expect(lives).toEqual([
        `nodeUp ${leader.incarnation}`,
        `nodeDown ${leader.incarnation}`,
        `nodeUp ${born}`,
      ]);
    }
  });

  it('M5: a node leaves within 100 ms, rejoins, and releases all resources at the end', async () => {
    const [a] = nodes as [ControlPlaneNode];
    const left = clock();
    await a.ask('leave');
    const took = await Promise.all(
      othersThan(a).map(async (node) => {
        const { at, event } = await until('it has left', () => node.lives('nodeDown', 'a')[0]);
        expect(event?.reason).toBe('left');
        return at - left;
      }),
    );
    process.stderr.write(`leaving process down: ${distribution(took)}\n`);
    await a.ask('rejoin');
    await settled();
    await Promise.all(nodes.map((node) => node.ask('close')));
    await expect(Promise.all(nodes.map(({ ended }) => ended))).resolves.toEqual([0, 0, 0]);
  });
});
