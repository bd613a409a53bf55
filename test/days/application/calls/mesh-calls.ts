/** Writes that need no quorum, and what the runbooks tell the operator of a mesh. */
import {
  Cluster,
  ClusterStore,
  OnDecisionsLost,
  OnPartitionDetected,
  type DecisionsLostEvent,
  type PartitionChoice,
} from '@nest-cluster/core';
import { Inject, Injectable } from '@nestjs/common';
import type { MeshVerb } from '../../story/mesh-story.js';
import type { Call } from '../../story/notes.js';
import { WORLD, type Surroundings } from '../surroundings.js';

@Injectable()
export class MeshCalls implements Record<MeshVerb, (call: Call) => unknown> {
  constructor(
    @Inject(WORLD) private readonly world: Surroundings,
    private readonly cluster: Cluster,
    private readonly store: ClusterStore,
  ) {}

  onModuleInit(): void {
    this.store.subscribe('jot-*', (event) => {
      if (event.type === 'storeWritten' || event.type === 'storeDeleted')
        this.world.note({ type: 'jotted', key: event.key, isThere: event.type === 'storeWritten' });
    });
  }

  jot({ key }: Call): Promise<void> {
    return this.store.set(key, true, { ack: 'local' });
  }

  merge(): Promise<void> {
    return this.choose({ choose: 'merge' });
  }

  /** Keeps the side of this node. */
  keep(): Promise<void> {
    return this.choose({ choose: 'keep', side: this.world.name });
  }

  recover(): Promise<void> {
    return this.cluster.recover({ ended: this.cluster.voters.missing });
  }

  @OnPartitionDetected()
  notePartition(): void {
    this.world.note({ type: 'parted' });
  }

  @OnDecisionsLost()
  noteLoss({ cause }: DecisionsLostEvent): void {
    this.world.note({ type: 'mourned', cause });
  }

  private async choose(choice: PartitionChoice): Promise<void> {
    const partition = this.store.partitions().find(({ state }) => state === 'waiting');
    if (partition) await this.store.resolve(partition.id, choice);
  }
}
