/** The shipped election of one simulated process, and the check that no two lead at one instant (L1). */
import { RegisterLease, SharedServer } from '@nest-cluster/core/internal';
import type { EngineProcess } from './engine-process.js';
import type { EngineStage } from './engine-stage.js';

export class EngineElection {
  private readonly lease: RegisterLease;

  constructor(
    private readonly process: EngineProcess,
    stage: EngineStage,
    all: ReadonlyMap<string, EngineProcess>,
  ) {
    const { name, id: incarnation, node, host } = process;
    this.lease = new RegisterLease('memory-lease', new SharedServer(() => node.leases), host.runtime);
    // A node begins to lead only here, so two terms cannot overlap at any other time without overlapping now.
    const acquired = (): void => {
      stage.note(`${name} leads`);
      for (const other of all.values())
        if (other !== process && other.election.leads)
          stage.violate('L1', `${name} leads beside ${other.name}`);
    };
    void this.lease.start(
      { cluster: '', name, incarnation, candidate: true, priority: 0, rank: () => 0 },
      { acquired, lost: (token) => this.lease.workEnded(token), leaderChanged: () => undefined },
    );
  }

  get leads(): boolean {
    return !this.process.host.isDead && this.lease.leadsUntil() > 0;
  }

  stop(): Promise<void> {
    return this.lease.stop();
  }
}
