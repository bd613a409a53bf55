/**
 * The latest view of every node. Views are requested only on demand, once for all concurrent readers, at a
 * rate that depends on the size of the cluster. A reader waits briefly and gets the known views, so it never
 * waits for a node that does not answer.
 */
import { Inject, Injectable } from '@nestjs/common';
import { Cluster } from '@nest-cluster/core';
import { NODE_RUNTIME, RUNTIME, settlesWithin, type Runtime } from '@nest-cluster/core/internal';
import { NodeRpc } from '../peers/node-rpc.js';
import { readReport } from './node-report.js';
import { OwnView } from './own-view.js';
import type { NodeReport } from '../openapi/response-types.js';

/**
 * Minimum age of a view before it is requested again, in milliseconds. In large clusters it grows with the
 * number of nodes.
 */
const FRESH_MS = 400;
const FRESH_MS_PER_NODE = 10;
/** Time that a reader waits for answers, in milliseconds. */
const WAIT_MS = 150;

export interface CachedView extends NodeReport {
  /** Time of the answer: this node's wall clock, in milliseconds. */
  readonly at: number;
}

@Injectable()
export class ViewCache {
  /** Views by incarnation. */
  private readonly views = new Map<string, CachedView>();
  private round: Promise<void> | undefined;
  private askedAt = -Infinity;

  constructor(
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(NodeRpc) private readonly rpc: NodeRpc,
    @Inject(OwnView) private readonly own: OwnView,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {}

  /** Views by incarnation, without nodes that never answered. */
  async latest(): Promise<ReadonlyMap<string, CachedView>> {
    if (!this.cluster.isStarted) return this.views;
    const freshMs = Math.max(FRESH_MS, FRESH_MS_PER_NODE * this.cluster.size.current);
    if (this.round === undefined && this.runtime.mono() - this.askedAt >= freshMs) this.begin();
    const { self } = this.cluster;
    const [own] = await Promise.all([this.own.view(), this.waitForRound()]);
    this.views.set(self.incarnation, { ...own, at: this.runtime.wall() });
    return this.views;
  }

  private begin(): void {
    this.askedAt = this.runtime.mono();
    this.forget();
    const others = this.cluster.nodes.filter((node) => !node.self && node.up);
    const answers = others.map(async ({ name, incarnation }) => {
      const view = readReport(await this.rpc.ask(name, 'view'));
      if (view !== undefined) this.views.set(incarnation, { ...view, at: this.runtime.wall() });
    });
    // A node that does not answer keeps its last view, with its age.
    this.round = Promise.allSettled(answers).then(() => (this.round = undefined));
  }

  private async waitForRound(): Promise<void> {
    if (this.round === undefined) return;
    const left = this.askedAt + WAIT_MS - this.runtime.mono();
    if (left > 0) await settlesWithin(left, this.round, this.runtime);
  }

  private forget(): void {
    const present = new Set(this.cluster.nodes.map(({ incarnation }) => incarnation));
    for (const incarnation of this.views.keys())
      if (!present.has(incarnation)) this.views.delete(incarnation);
  }
}
