/**
 * Finds out whether this node alone misses the leader (V12). Its conditional entries then grow old, and its locks fail, while other nodes
 * could serve its requests. Only its peers can tell that from a cluster without a leader, which must make no node unready.
 */
import { Inject, Injectable } from '@nestjs/common';
import type { Cancel, Runtime } from '../support/runtime.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import { OWN_BUS, OWN_LEADERSHIP, RUNTIME } from '../node/tokens.js';
import { MeshNode } from './mesh-node.js';
import { VoterLifecycle } from './voters/voter-lifecycle.js';

const TOPIC = 'nest-cluster:follows-leader';
/** The registers stall after as long without a leader, in milliseconds. */
const ROUND_MS = 5_000;
/** The first round begins with the stall, so the last one comes 30 s after the loss of the leader. */
const ROUNDS = 6;
const ANSWER_MS = 2_000;

interface Stall {
  /** The rounds in a row in which a peer has followed a leader. */
  rounds: number;
  cancel?: Cancel;
}

@Injectable()
export class MissedLeader {
  /** Undefined unless this node is stalled. */
  private stall: Stall | undefined;

  constructor(
    @Inject(MeshNode) private readonly node: MeshNode,
    @Inject(VoterLifecycle) private readonly voter: VoterLifecycle,
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    const ignore = (): void => undefined;
    const review = (): void => this.review();
    const handle = (): boolean => this.followsLeader();
    node.register('missed leader', {
      bound: () =>
        void bus.internals.handlers.add({
          topic: TOPIC,
          concurrency: 1,
          handle,
          failed: ignore,
          overflowed: ignore,
        }),
      review,
      left: review,
      closed: review,
      obstacles: { missesLeader: () => (this.stall?.rounds ?? 0) >= ROUNDS },
    });
  }

  /** Observers never stall, and a leader that does not decide gives nobody an advantage. */
  private followsLeader(): boolean {
    const isObserver = this.node.running?.plane.view().self.role === 'observer';
    return !isObserver && this.leadership.leader !== null && !this.voter.status.isStalled;
  }

  private review(): void {
    if (!this.voter.status.isStalled || this.node.state !== 'member') {
      this.stall?.cancel?.();
      this.stall = undefined;
    } else if (this.stall === undefined) void this.askPeers((this.stall = { rounds: 0 }));
  }

  private async askPeers(stall: Stall): Promise<void> {
    stall.cancel = this.runtime.background(ROUND_MS, () => void this.askPeers(stall));
    const asked = await this.bus.ask(TOPIC, undefined, { timeoutMs: ANSWER_MS }).catch(() => undefined);
    stall.rounds = asked?.answers.some(({ answer }) => answer === true) ? stall.rounds + 1 : 0;
  }
}
