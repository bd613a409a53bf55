/** Warns on every node while jobs or schedules keep failing, or cannot run (Q5, Q7). One warning names all of a kind. */
import { Inject, Injectable } from '@nestjs/common';
import type { Cancel, Runtime } from '../../ports/runtime.js';
import { LocalNode } from '../node/local-node.js';
import { RUNTIME } from '../tokens.js';
import { ClusterWarnings, type WarningCode } from '../warnings/warnings.js';
import { JobStatus } from './job-status.js';

const REVIEW_MS = 2_000;
const NAMED_MAX = 5;

@Injectable()
export class JobWarnings {
  private timer: Cancel | undefined;
  /** What was blocked at the last review. A node that restarts or takes over blocks work for a moment. */
  private blocked: readonly string[] = [];

  constructor(
    @Inject(JobStatus) private readonly status: JobStatus,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    node.register('job warnings', { enter: () => this.reviewLater(), release: () => this.timer?.() });
  }

  private reviewLater(): void {
    this.timer?.();
    this.timer = this.runtime.background(REVIEW_MS, () => {
      this.reviewLater();
      this.review();
    });
  }

  private review(): void {
    const failing: string[] = [];
    const blocked: string[] = [];
    for (const { name, problem, history, nodes } of this.status.jobs()) {
      if (problem === 'failing')
        failing.push(`the job ${name} keeps failing: ${history[0]?.error ?? 'its node went down'}`);
      if (problem === 'blocked') blocked.push(`the job ${name} cannot run: ${causeOf(nodes)}`);
    }
    for (const { name, nodes, failing: count, isBlocked } of this.status.handlers()) {
      if (count > 0) failing.push(`${count} of the schedules of ${name} failed`);
      if (isBlocked) blocked.push(`the schedules of the handler ${name} wait: ${causeOf(nodes)}`);
    }
    this.report('CLUSTER_JOB_FAILING', failing, 'no job keeps failing any more');
    this.report(
      'CLUSTER_JOB_BLOCKED',
      blocked.filter((line) => this.blocked.includes(line)),
      'all jobs can run again',
    );
    this.blocked = blocked;
  }

  private report(code: WarningCode, lines: readonly string[], endMessage: string): void {
    if (lines.length === 0) return this.warnings.clear(code, undefined, endMessage);
    const more = lines.length > NAMED_MAX ? `; and ${lines.length - NAMED_MAX} more` : '';
    this.warnings.raise(code, lines.slice(0, NAMED_MAX).join('; ') + more);
  }
}

function causeOf(nodes: readonly string[]): string {
  return nodes.length === 0
    ? 'no node has it. Start one that does, or call cancel() if it was removed'
    : 'no node takes it. Check that there is a leader, and with @LeaderOnly() that the leader has the method';
}
