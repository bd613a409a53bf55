import type { LeadershipListener, LeadershipProvider, LeadershipSelf } from '@nest-cluster/core';
import {
  createControlPlane,
  createQuorumLeadership,
  DEFAULTS,
  MemoryNetwork,
  type ControlPlane,
  type QuorumLeadership,
} from '@nest-cluster/core/internal';
import { useFakeTimers } from '../../src/conformance/fake-timers.fixture.js';
import { leadershipConformance } from '../../src/conformance/leadership-conformance.js';
import { eventually } from '../../src/conformance/suite.js';

const LEASE_MS = 800;

/** The election by quorum as a provider: each run has its own control plane with an in-memory network. */
class OwnVotes implements LeadershipProvider {
  readonly name = 'quorum-lease';
  readonly honours = ['priority', 'candidate'] as const;
  plane: ControlPlane | undefined;
  private hasTerm = false;
  private lease: QuorumLeadership | undefined;

  constructor(
    private readonly voters: Voters,
    readonly nodeName: string,
    readonly host: string,
    private readonly isCandidate: boolean,
  ) {}

  get guarantee() {
    return this.lease?.guarantee ?? 'best-effort';
  }

  async start(self: LeadershipSelf, listener: LeadershipListener): Promise<void> {
    const plane = createControlPlane({
      name: this.nodeName,
      cluster: self.cluster,
      host: this.host,
      port: 0,
      priority: self.priority,
      dataPort: 0,
      size: 5,
      security: { kind: 'plain' },
      membership: DEFAULTS.membership,
      leadership: {
        ...DEFAULTS.leadership,
        leaseMs: LEASE_MS,
        renewMs: 150,
        stallMs: 400,
        candidate: this.isCandidate && self.candidate,
      },
      thread: 'main',
      transport: this.voters.network.transport,
    });
    const lease = createQuorumLeadership(plane);
    const { address } = await plane.listen();
    plane.start({
      event: (event) => {
        if (event.type === 'leadershipAcquired' || event.type === 'leadershipLost')
          this.hasTerm = event.type === 'leadershipAcquired';
        lease.event(event);
      },
      rejected: () => undefined,
      restarted: () => undefined,
    });
    [this.plane, this.lease] = [plane, lease];
    await lease.start(self, listener);
    plane.contacts(this.voters.addresses);
    this.voters.addresses.push(address);
  }

  leadsUntil(): number {
    return this.lease?.leadsUntil() ?? 0;
  }

  token(): number {
    return this.lease?.token() ?? 0;
  }

  leader() {
    return this.lease?.leader() ?? null;
  }

  stepDown(): void {
    this.lease?.stepDown();
  }

  workEnded(token: number): void {
    this.lease?.workEnded(token);
  }

  async stop(): Promise<void> {
    const { plane, lease } = this;
    this.plane = undefined;
    await plane?.leave();
    // Events of the control loop may follow its answer.
    await eventually('the end of the term is reported', () => !this.hasTerm, 10_000);
    await lease?.stop();
    await plane?.close();
    this.lease = undefined;
  }
}

/** Two voters that never lead, so a single candidate has a quorum of five. */
class Voters {
  readonly network = new MemoryNetwork();
  readonly addresses: Parameters<ControlPlane['contacts']>[0][number][] = [];
  readonly hosts: string[] = [];
  private readonly others: OwnVotes[] = [];

  node(nodeName: string, isCandidate = true): OwnVotes {
    const host = `10.0.0.${this.hosts.length + 1}`;
    this.hosts.push(host);
    return new OwnVotes(this, nodeName, host, isCandidate);
  }

  async open(): Promise<this> {
    const listener = { acquired: () => undefined, lost: () => undefined, leaderChanged: () => undefined };
    for (const name of ['voter-1', 'voter-2']) {
      const voter = this.node(name, false);
      this.others.push(voter);
      await voter.start(
        { cluster: 'conformance', name, incarnation: '', candidate: true, priority: 0, rank: () => 0 },
        listener,
      );
    }
    return this;
  }

  async close(): Promise<void> {
    for (const voter of this.others) await voter.stop();
  }
}

useFakeTimers();

leadershipConformance("the nodes' own votes", async () => {
  const voters = await new Voters().open();
  return {
    leaseMs: LEASE_MS,
    candidate: (nodeName) => voters.node(nodeName),
    cut: (candidate) => {
      if (!(candidate instanceof OwnVotes)) return;
      for (const host of voters.hosts) if (host !== candidate.host) voters.network.cut(host, candidate.host);
    },
    close: () => voters.close(),
  };
});
