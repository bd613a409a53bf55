/** The standing of a node in an engine. There are no voters, so no majority can be lost. */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../support/runtime.js';
import { NO_VOTERS, type Standing } from '../coordination/standing.js';
import { LocalNode } from '../node/local-node.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import type { ResolvedOptions } from '../options/resolve-options.js';

/** A handover without a leader for less than this leaves the cluster green, in milliseconds. */
const STALL_MS = 3_000;

@Injectable()
export class EngineStanding implements Standing {
  readonly status = { isStalled: true };
  readonly voters = { ...NO_VOTERS, margin: 0 };
  readonly losses = { reports: [] };
  private timer: Cancel | undefined;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {}

  get engine(): string | undefined {
    return this.options.engine?.name;
  }

  get hasJoined(): boolean {
    return (this.node.running?.plane.view().state ?? 'red') !== 'red';
  }

  noteLeader(isKnown: boolean): void {
    this.close();
    if (isKnown) this.setStalled(false);
    else this.timer = this.runtime.background(STALL_MS, () => this.setStalled(true));
  }

  recover(): Promise<void> {
    return Promise.reject(
      new ClusterError(
        'CLUSTER_RECOVERY_REFUSED',
        'a cluster in an engine has no voters, and continues by itself when the engine works',
      ),
    );
  }

  close(): void {
    this.timer?.();
  }

  private setStalled(isStalled: boolean): void {
    this.status.isStalled = isStalled;
    this.node.review();
  }
}
