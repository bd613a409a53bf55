/** Passes each call to the provider that has its verb, and writes down the outcome. It also has the slow hooks. */
import { Cluster, ClusterLeadership } from '@nest-cluster/core';
import { Inject, Injectable } from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import type { Call, Verb } from '../story/notes.js';
import { BusCalls } from './calls/bus-calls.js';
import { DataCalls } from './calls/data-calls.js';
import { DrillCalls } from './calls/drill-calls.js';
import { JobCalls } from './calls/job-calls.js';
import { LeaderCalls } from './calls/leader-calls.js';
import { LockCalls } from './calls/lock-calls.js';
import { MeshCalls } from './calls/mesh-calls.js';
import { OfficeCalls } from './calls/office-calls.js';
import { CatalogCalls } from './catalog.js';
import { ChoreCalls } from './chores.js';
import { nameError, WORLD, type Surroundings } from './surroundings.js';

export const DEPARTMENTS = [BusCalls, DataCalls, JobCalls, LeaderCalls, LockCalls];

@Injectable()
export class Shop {
  private lastStatus = '';

  constructor(
    @Inject(WORLD) private readonly world: Surroundings,
    private readonly providers: ModuleRef,
    private readonly cluster: Cluster,
    private readonly leadership: ClusterLeadership,
    readonly data: DataCalls,
  ) {}

  async onApplicationBootstrap(): Promise<void> {
    const { sleep, random, story } = this.world;
    if (story.setup.hookMs > 0) await sleep(story.setup.hookMs * random() ** 2);
  }

  async onModuleDestroy(): Promise<void> {
    const { sleep, random, story } = this.world;
    if (story.setup.hookMs > 0) await sleep((story.setup.hookMs / 10) * random());
    if (story.setup.destroyMs) await sleep(story.setup.destroyMs);
  }

  async answer(call: Call): Promise<void> {
    const { note } = this.world;
    const type =
      [...DEPARTMENTS, OfficeCalls, DrillCalls, ChoreCalls, CatalogCalls, MeshCalls].find(
        ({ prototype }) => call.verb in prototype,
      ) ?? call.verb;
    const department = this.providers.get<object, Record<Verb, (call: Call) => unknown>>(type);
    note({ ...call, type: 'called' });
    try {
      note({ type: 'answered', id: call.id, result: await department[call.verb](call) });
    } catch (error) {
      note({ type: 'refused', id: call.id, code: nameError(error) });
      // The next success ends this warning, which may be before the next regular status.
      if (this.lastStatus && this.cluster.warnings.some(({ code }) => code === 'CLUSTER_CALLS_FAILING'))
        this.noteStatus();
    }
  }

  noteLeader(): void {
    const { token } = this.leadership;
    if (this.leadership.isLeader() && token > 0) this.world.note({ type: 'led', token });
  }

  noteStatus(): void {
    const { state, warnings } = this.cluster;
    const status = {
      state,
      isLeader: this.leadership.isLeader(),
      warnings: warnings.map(({ code }) => code),
    };
    const text = JSON.stringify(status);
    if (text !== this.lastStatus) this.world.note({ type: 'status', ...status });
    this.lastStatus = text;
  }
}
