import { MessageChannel, type MessagePort } from 'node:worker_threads';
import {
  type Address,
  type Incarnation,
  type Member,
  type NodeEvent,
  type NodeInfo,
  type NodeName,
} from '@nest-cluster/protocol';
import { monotonicMs, wallMs } from '../../support/clock.js';
import type { ClusterView } from '../../backend/control-plane.js';
import { createControlPlane, SupervisedPlane } from './control-plane.js';
import type { OpenLoopHost } from './loop-host.js';
import type { Command, Update } from './loop-messages.js';
import type { LeaseCell } from './lease-cell.js';
import { CONFIG } from './loop-harness.fixture.js';
import { MemoryNetwork } from '../../channels/memory-network.js';
import { until } from '../../support/until.fixture.js';

function node(name: string, life: number): NodeInfo {
  return {
    name: name as NodeName,
    incarnation: `${name}-${life}` as Incarnation,
    address: `${name}:1` as Address,
    dataPort: 0,
    startedAt: 0,
    priority: 0,
  };
}

const up = (info: NodeInfo): Member => ({ node: info, status: 'up', upSince: 0, seen: true });

function view(self: NodeInfo, others: readonly NodeInfo[] = []): ClusterView {
  const members = [self, ...others].map(up);
  return {
    self,
    state: 'green',
    expected: 2,
    quorum: 2,
    guarantee: 'quorum',
    leader: null,
    members,
    abstainingVoters: [],
  };
}

interface FakeHost {
  readonly cell: LeaseCell;
  /** The port that the control loop is to listen at. */
  readonly listenPort: number;
  readonly port: MessagePort;
  readonly died: (cause: Error) => void;
  readonly commands: Command[];
  hasEnded: boolean;
}

/** Fake control loops that the test controls and kills. */
class Hosts {
  readonly opened: FakeHost[] = [];
  /** Number of control loops that die instead of listening. */
  failuresLeft = 0;

  readonly open: OpenLoopHost = ({ config, cell }, died) => {
    const { port1, port2: port } = new MessageChannel();
    const host: FakeHost = { cell, listenPort: config.port, port, died, commands: [], hasEnded: false };
    const life = this.opened.push(host);
    port.on('message', (command: Command) => {
      host.commands.push(command);
      if (command.type !== 'request') return;
      const { id, kind } = command;
      if (kind === 'listen' && this.failuresLeft-- > 0) return died(new Error('no control loop'));
      const result = kind === 'listen' ? { view: view(node('self', life)), port: 4_000 } : undefined;
      if (kind !== 'counters') port.postMessage({ type: 'reply', id, result });
    });
    return {
      port: port1,
      end: async () => {
        host.hasEnded = true;
      },
    };
  };

  get last() {
    const host = this.opened.at(-1);
    if (!host) throw new Error('no control loop was opened');
    return host;
  }

  /** Sends an update, and resolves when it was acknowledged. */
  async update(update: Update): Promise<void> {
    const { port, commands } = this.last;
    port.postMessage({ type: 'update', update });
    await until(() => commands.at(-1)?.type === 'acknowledged');
  }
}

async function joined(hosts: Hosts) {
  const plane = new SupervisedPlane(CONFIG, hosts.open);
  await plane.listen();
  const events: NodeEvent[] = [];
  const restarts: { self: NodeInfo; cause: Error }[] = [];
  plane.start({
    event: (event) => events.push(event),
    rejected: () => undefined,
    restarted: (self, cause) => restarts.push({ self, cause }),
  });
  return { plane, events, restarts };
}

describe('createControlPlane', () => {
  it("rejects a custom transport with `thread: 'worker'`", () => {
    const { transport } = new MemoryNetwork();
    expect(() => createControlPlane({ ...CONFIG, thread: 'worker', transport })).toThrow(
      expect.objectContaining({ code: 'CLUSTER_OPTIONS_INVALID' }),
    );
  });
});

describe('SupervisedPlane', () => {
  it('delivers the view before the events, and then acknowledges the update', async () => {
    const hosts = new Hosts();
    const { plane, events } = await joined(hosts);
    const other = node('other', 1);
    await hosts.update({
      view: view(node('self', 1), [other]),
      events: [{ type: 'nodeUp', node: other }],
      rejections: [],
    });
    expect(plane.view().members).toHaveLength(2);
    expect(events).toEqual([{ type: 'nodeUp', node: other }]);
    await plane.close();
  });

  it('loses leadership and all members when the control loop fails, and returns as a new incarnation', async () => {
    const hosts = new Hosts();
    const { plane, events, restarts } = await joined(hosts);
    const first = hosts.last;
    const other = node('other', 1);
    first.cell.set({ until: monotonicMs() + 9_000, wallUntil: wallMs() + 9_000, token: 7 });
    await hosts.update({
      view: view(node('self', 1), [other]),
      events: [
        { type: 'nodeUp', node: other },
        { type: 'leadershipAcquired', token: 7 },
      ],
      rejections: [],
    });
    expect(plane.token()).toBe(7);
    hosts.failuresLeft = 2;
    events.length = 0;
    first.died(new Error('out of memory'));

    expect([plane.leadsUntil(), plane.token()]).toEqual([0, 0]);
    expect(events).toEqual([
      { type: 'leadershipLost', token: 7, reason: 'controlPlaneFailed' },
      { type: 'nodeDown', node: other, reason: 'failed' },
      { type: 'stateChanged', state: 'red', previous: 'green' },
    ]);
    expect(plane.view()).toMatchObject({ members: [{ status: 'down' }] });

    await until(() => restarts.length === 1);
    expect(restarts).toMatchObject([
      { self: { incarnation: 'self-4' }, cause: { message: 'out of memory' } },
    ]);
    expect(hosts.opened.slice(0, 3).every(({ hasEnded }) => hasEnded)).toBe(true);
    expect(hosts.last.listenPort).toBe(4_000);
    expect(hosts.last.commands.slice(1)).toEqual([
      { type: 'start' },
      { type: 'contacts', addresses: [other.address] },
    ]);
    await plane.close();
  });

  it('rejects pending requests when the control loop fails or is closed', async () => {
    const hosts = new Hosts();
    const { plane } = await joined(hosts);
    const asked = plane.counters();
    hosts.last.died(new Error('gone'));
    await expect(asked).rejects.toThrow('gone');
    await expect(plane.counters()).rejects.toMatchObject({
      code: 'CLUSTER_NOT_STARTED',
    });
    await plane.close();
  });

  it('rejects `listen` when the control loop cannot listen, and can be closed afterwards', async () => {
    const hosts = new Hosts();
    hosts.failuresLeft = 1;
    const plane = new SupervisedPlane(CONFIG, hosts.open);
    await expect(plane.listen()).rejects.toThrow('no control loop');
    await plane.close();
    expect(hosts.last.hasEnded).toBe(true);
  });

  it('starts no control loop after it is closed', async () => {
    const hosts = new Hosts();
    const { plane } = await joined(hosts);
    jest.useFakeTimers();
    try {
      hosts.last.died(new Error('gone'));
      expect(jest.getTimerCount()).toBe(1);
      await plane.close();
      expect(jest.getTimerCount()).toBe(0);
    } finally {
      jest.useRealTimers();
    }
  });
});
