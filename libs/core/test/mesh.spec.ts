/** Complete control planes on one thread, over an in-memory network and over real links. */
import {
  LEADERSHIP_DEFAULTS,
  MEMBERSHIP_DEFAULTS,
  type NodeEvent,
  type NodeInfo,
} from '@nest-cluster/protocol';
import { monotonicMs } from '../src/support/clock.js';
import type { ControlPlane } from '../src/backend/control-plane.js';
import type { ControlPlaneConfig } from '../src/mesh/control-plane/config.js';
import { createControlPlane } from '../src/mesh/control-plane/control-plane.js';
import { MemoryNetwork } from '../src/channels/memory-network.js';
import {
  createQuorumLeadership,
  type QuorumLeadership,
} from '../src/mesh/control-plane/quorum-leadership.js';
import { until } from '../src/support/until.fixture.js';

class Node {
  readonly events: NodeEvent[] = [];
  readonly restarts: NodeInfo[] = [];
  readonly leadership: QuorumLeadership;

  private constructor(
    readonly plane: ControlPlane,
    public self: NodeInfo,
  ) {
    this.leadership = createQuorumLeadership(plane);
  }

  static async start(config: ControlPlaneConfig): Promise<Node> {
    const plane = createControlPlane(config);
    const node = new Node(plane, await plane.listen());
    plane.start({
      event: (event) => {
        node.events.push(event);
        node.leadership.event(event);
        // This test has no leader work, so it ends with the term.
        if (event.type === 'leadershipLost') plane.workEnded(event.token);
      },
      rejected: () => undefined,
      restarted: (self) => node.restarts.push(self),
    });
    return node;
  }

  get leads(): boolean {
    return this.plane.leadsUntil() > monotonicMs();
  }

  of(type: NodeEvent['type']): NodeEvent[] {
    return this.events.filter((event) => event.type === type);
  }
}

describe.each(['memory', 'TCP with TLS-PSK'])('three control planes over %s', (network) => {
  let nodes: Node[] = [];

  beforeEach(async () => {
    const links: Pick<ControlPlaneConfig, 'security' | 'transport'> =
      network === 'memory'
        ? { security: { kind: 'plain' }, transport: new MemoryNetwork().transport }
        : { security: { kind: 'psk', secrets: ['a secret of more than sixteen characters'] } };
    const base: Omit<ControlPlaneConfig, 'name'> = {
      cluster: 'test',
      host: '127.0.0.1',
      port: 0,
      priority: 0,
      dataPort: 0,
      size: 3,
      membership: MEMBERSHIP_DEFAULTS,
      leadership: LEADERSHIP_DEFAULTS,
      thread: 'main',
      ...links,
    };
    nodes = await Promise.all(['a', 'b', 'c'].map((name) => Node.start({ ...base, name })));
    const contacts = nodes.map(({ self }) => self.address);
    for (const { plane } of nodes) plane.contacts(contacts);
    await until(() => nodes.every(({ plane }) => plane.view().state === 'green'), 'all are green');
    await until(() => nodes.every(({ plane }) => plane.view().leader !== null), 'all know a leader');
  });

  afterEach(async () => {
    await Promise.all(nodes.map(({ plane }) => plane.close()));
  });

  const leader = () => nodes.find(({ leads }) => leads);
  const followers = () => nodes.filter(({ leads }) => !leads);

  it('see each other and agree on one leader', () => {
    expect(nodes.filter(({ leads }) => leads)).toHaveLength(1);
    for (const { plane, events } of nodes) {
      expect(plane.view().leader?.node.name).toBe(leader()?.self.name);
      expect(plane.view().members.map(({ node, status }) => `${node.name} ${status}`)).toEqual([
        'a up',
        'b up',
        'c up',
      ]);
      expect(events.filter(({ type }) => type === 'nodeDown')).toEqual([]);
    }
  });

  it('hand leadership over on request, and never have two leaders (L6)', async () => {
    const before = leader();
    const token = before?.plane.token() ?? NaN;
    before?.leadership.stepDown();
    await until(() => leader() !== undefined && leader() !== before, 'another leads');
    expect(leader()?.plane.token()).toBeGreaterThan(token);
  });

  it('report a node that leaves, and its return as a new incarnation (M1, M5)', async () => {
    const [a] = nodes as [Node];
    const first = a.self.incarnation;
    await a.plane.leave();
    const others = nodes.slice(1);
    await until(
      () =>
        others.every(({ events }) =>
          events.some((event) => event.type === 'nodeDown' && event.reason === 'left'),
        ),
      'the others saw it leave',
    );
    expect(a.plane.view()).toMatchObject({ state: 'red', members: [{ status: 'left' }] });
    expect(a.of('nodeDown')).toHaveLength(2);
    const self = await a.plane.rejoin();
    expect(self.incarnation).not.toBe(first);
    await until(() => nodes.every(({ plane }) => plane.view().state === 'green'), 'all are green again');
    for (const { events } of others) {
      const lives = events.flatMap((event) =>
        (event.type === 'nodeUp' || event.type === 'nodeDown') && event.node.name === 'a'
          ? [`${event.type} ${event.node.incarnation}`]
          : [],
      );
      expect(lives).toEqual([`nodeUp ${first}`, `nodeDown ${first}`, `nodeUp ${self.incarnation}`]);
    }
  });

  it('report a node that closes without leaving', async () => {
    const gone = leader();
    await gone?.plane.close();
    const rest = nodes.filter((node) => node !== gone);
    await until(() => rest.every((node) => node.of('nodeDown').length === 1), 'it is down');
    await until(() => rest.some(({ leads }) => leads), 'another leads');
    expect(gone?.leads).toBe(false);
  });

  it('report each probe time once', async () => {
    const [a] = nodes as [Node];
    await new Promise<void>((resolve) => {
      const look = async () => {
        const { probeSeconds, transport } = await a.plane.counters();
        if (probeSeconds.length === 0) return void setTimeout(() => void look(), 20);
        expect(Math.max(...probeSeconds)).toBeLessThan(5);
        expect(transport.links).toHaveLength(2);
        resolve();
      };
      void look();
    });
    expect(followers()).toHaveLength(2);
  });
});
