/**
 * One membership of this node, from its entry to its end (T1). A shutdown, `leave()` and a failure may ask for the end at the
 * same time, and each stage still runs once.
 *
 *   state       next                  stages
 *   member      draining, leaving
 *   draining    drained               drain, linger, unseat, handOver, turnAway, settle
 *   drained     leaving               finish, at a shutdown
 *   leaving     left                  release, stop, flush
 */
import type { NodeInfo } from '@nest-cluster/protocol';
import type { Runtime } from '../support/runtime.js';
import { attempt } from './attempt.js';
import type { NodePart, Stages } from './node-part.js';

export type IncarnationState = 'member' | 'draining' | 'drained' | 'leaving' | 'left';

/** The part of `shutdownTimeoutMs` by which each stage ends. Aborted work always has time to stop. */
const DRAINING = [
  ['drain', 0.5],
  ['linger', 0.5],
  ['unseat', 0.75],
  ['handOver', 1],
  ['turnAway', 1],
  ['settle', 1],
] as const;

/** The part of `shutdownTimeoutMs` that the last calls get, even if other work has used up the time. */
const FINISH_SHARE = 0.1;

export class NodeIncarnation<Running> {
  state: IncarnationState = 'member';
  private draining: Promise<void> | undefined;
  /** What draining has left of the timeout, in milliseconds. */
  private spareMs = 0;
  private ending: Promise<void> | undefined;

  constructor(
    private readonly running: Running,
    private readonly parts: ReadonlyMap<NodePart<Running>, string>,
    private readonly timeoutMs: number,
    private readonly runtime: Runtime,
  ) {}

  /** All parts start in this turn, before the first event of the control plane. */
  async start(self: NodeInfo): Promise<void> {
    const parts = [...this.parts.keys()];
    const stages = ['connect', 'elect', 'enter'] as const;
    await Promise.all(stages.flatMap((stage) => parts.map((part) => part[stage]?.(self, this.running))));
  }

  async drain(): Promise<void> {
    if (this.state === 'member') this.draining = this.runDraining();
    await this.draining;
  }

  async finish(): Promise<void> {
    if (this.state === 'drained')
      await this.run('finish', Math.max(this.spareMs, Math.ceil(FINISH_SHARE * this.timeoutMs)));
  }

  /** `abandon`: no peer takes this incarnation for a member, so there is nothing to send. */
  end(how: 'leave' | 'abandon'): Promise<void> {
    return (this.ending ??= this.runEnding(how));
  }

  private async runDraining(): Promise<void> {
    this.state = 'draining';
    let since = this.runtime.mono();
    for (const [stage, share] of DRAINING) {
      const now = this.runtime.mono();
      await this.run(stage, Math.max(0, Math.ceil(since + share * this.timeoutMs - now)));
      if (stage === 'linger') since += this.runtime.mono() - now;
    }
    this.spareMs = Math.floor(since + this.timeoutMs - this.runtime.mono());
    this.state = 'drained';
  }

  private async runEnding(how: 'leave' | 'abandon'): Promise<void> {
    if (this.state === 'draining') await this.draining;
    this.state = 'leaving';
    await this.run('release');
    await this.run('stop');
    if (how === 'leave') await this.run('flush');
    this.state = 'left';
  }

  private async run(stage: keyof Stages, timeoutMs = this.timeoutMs): Promise<void> {
    await Promise.all(
      Array.from(this.parts, ([part, name]) =>
        attempt(`end its ${name} (${stage})`, () => part[stage]?.(timeoutMs)),
      ),
    );
  }
}
