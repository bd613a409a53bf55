/**
 * The life of this node: `new`, `bound`, the states of one incarnation after the other, and `closed`. It knows no feature:
 * each registers its part in its constructor.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, type NodeEvent, type NodeInfo } from '@nest-cluster/protocol';
import type { Runtime } from '../support/runtime.js';
import { stackOf } from '../support/unknown-value.js';
import { otherName } from '../options/node-address.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { RESOLVED_OPTIONS, RUNTIME } from './tokens.js';
import { attempt } from './attempt.js';
import { NodeIncarnation, type IncarnationState } from './incarnation.js';
import type { NodePart, Obstacle, RunningNode } from './node-part.js';
import { Shutdown } from './shutdown.js';
import { StartGate } from './start-gate.js';
import { inCleanContext } from '../support/clean-context.js';

export type NodeState = 'new' | 'bound' | IncarnationState | 'closed';

type Life<Running> =
  | { readonly type: 'new' | 'closed'; readonly running?: never; readonly incarnation?: never }
  | { readonly type: 'bound'; readonly running: Running; readonly incarnation?: NodeIncarnation<Running> };

@Injectable()
export class LocalNode<Running extends RunningNode = RunningNode> {
  readonly shutdown = new Shutdown();
  readonly gate: StartGate;
  /** True once all bootstrap hooks of the application have ended. */
  isOpen = false;
  /** The start of the application has failed, so the node leaves and begins no work (N16). */
  hasFailed = false;
  private readonly logger = new TextLogger('Cluster');
  private readonly names = new Map<NodePart<Running>, string>();
  /** Each run of a job asks for these several times. */
  private listedParts: readonly NodePart<Running>[] | undefined;
  private obstacles: readonly NonNullable<NodePart<Running>['obstacles']>[] | undefined;
  private life: Life<Running> = { type: 'new' };
  private returning: Promise<void> | undefined;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    this.gate = new StartGate(runtime);
    this.gate.define('joined', () => this.life.incarnation !== undefined);
    this.gate.define('open', () => this.isOpen);
  }

  get state(): NodeState {
    return this.life.incarnation?.state ?? this.life.type;
  }

  /** Undefined while the node is `new` or `closed`. */
  get running(): Running | undefined {
    return this.life.running;
  }

  get parts(): readonly NodePart<Running>[] {
    return (this.listedParts ??= [...this.names.keys()]);
  }

  /** `name` is for the log. */
  register(name: string, part: NodePart<Running>): void {
    this.names.set(part, name);
    this.listedParts = this.obstacles = undefined;
  }

  /** Like `running`, but throws `CLUSTER_NOT_STARTED`. */
  started(): Running {
    if (this.life.running === undefined) throw notStarted();
    return this.life.running;
  }

  has(obstacle: Obstacle): boolean {
    return (this.obstacles ??= this.parts.flatMap(({ obstacles }) => obstacles ?? [])).some((each) =>
      each[obstacle]?.(),
    );
  }

  /** Called when something changed that the state of the cluster depends on. */
  review(): void {
    for (const part of this.parts) part.review?.();
  }

  /** Rejects if a part refuses the start. Undefined if none has to wait for an answer. */
  check(running: Running): Promise<unknown> | undefined {
    const checks = this.parts.flatMap((part) => part.check?.(running) ?? []);
    return checks.length === 0 ? undefined : Promise.all(checks);
  }

  /** Enters the cluster with the first incarnation. */
  start(running: Running, self: NodeInfo): Promise<void> {
    this.life = { type: 'bound', running };
    for (const part of this.parts) part.bound?.(running);
    return this.enter(self);
  }

  open(): void {
    if (this.isOpen || this.shutdown.hasBegun) return;
    this.isOpen = true;
    for (const part of this.parts) part.opened?.();
    this.gate.review();
  }

  async leave(): Promise<void> {
    const { plane } = this.started();
    const { incarnation } = this.life;
    if (incarnation === undefined || ['leaving', 'left'].includes(incarnation.state)) return;
    await incarnation.drain();
    await incarnation.end('leave');
    await plane.leave();
    for (const part of this.parts) part.left?.();
    this.gate.review();
    this.logger.log('this node left the cluster');
  }

  async rejoin(): Promise<void> {
    this.started();
    if (this.state !== 'leaving' && this.state !== 'left') return;
    this.shutdown.check();
    await this.enterAgain();
    this.logger.log('this node is back in the cluster');
  }

  /** Settles everything that waits for the start (N6). Open requests may be waiting, and the shutdown waits for them. */
  beginShutdown(): void {
    if (this.shutdown.hasBegun) return;
    this.shutdown.begin();
    this.gate.close();
    for (const part of this.parts) part.closing?.();
  }

  async drain(): Promise<void> {
    await this.life.incarnation?.drain();
  }

  async close(closePorts: () => Promise<void>): Promise<void> {
    await this.life.incarnation?.finish();
    await this.life.incarnation?.end('leave');
    await closePorts();
    this.life = { type: 'closed' };
    for (const part of this.parts) part.closed?.();
    this.gate.review();
  }

  /** Joins again under another name if this one is taken (T1). Containers may share a host name, and each has process id 1. */
  event(event: NodeEvent): void {
    if (event.type !== 'nameTaken' || this.state !== 'member' || this.started().keepsName) return;
    const name = otherName(event.holder.name, this.runtime.random);
    this.logger.log(`another process is called ${event.holder.name}; this node joins as ${name}`);
    void this.startOver('join under another name', name);
  }

  /** Replaces an incarnation that has nothing to hand over. `what` is for the log. */
  startOver(what: string, name?: string): Promise<void> {
    return this.replace(what, async ({ plane }) => {
      await plane.leave();
      await this.enterAgain(name);
    });
  }

  /** The control plane failed and was replaced. */
  restarted(_self: NodeInfo, cause: Error): void {
    this.logger.error(
      `the control plane failed and was replaced; this node rejoins: ${cause.message}`,
      stackOf(cause),
    );
    // The plane may have been replaced again in the meantime.
    if (this.state !== 'member') return;
    void this.replace('rejoin', async ({ plane }) => {
      if (!this.parts.some(({ reload }) => reload)) return this.enter(plane.view().self);
      // The next incarnation would miss the events during the reload.
      await plane.leave();
      await this.enterAgain();
    });
  }

  private async replace(what: string, next: (running: Running) => Promise<void>): Promise<void> {
    await this.life.incarnation?.end('abandon');
    if (!this.shutdown.hasBegun) await attempt(what, () => next(this.started()));
  }

  /** Calls at the same time share one incarnation. */
  private enterAgain(name?: string): Promise<void> {
    const run = async (): Promise<NodeInfo> => {
      let directory: string | undefined;
      for (const { reload } of this.parts) if (reload) directory = await reload();
      this.shutdown.check();
      return this.started().plane.rejoin(name, directory);
    };
    return (this.returning ??= inCleanContext(run)
      .finally(() => (this.returning = undefined))
      .then((self) => this.enter(self)));
  }

  private async enter(self: NodeInfo): Promise<void> {
    this.shutdown.check();
    const running = this.started();
    const incarnation = new NodeIncarnation(
      running,
      this.names,
      this.options.shutdownTimeoutMs,
      this.runtime,
    );
    this.life = { type: 'bound', running, incarnation };
    this.gate.review();
    await inCleanContext(() => incarnation.start(self));
  }
}

export function notStarted(): ClusterError {
  return new ClusterError(
    'CLUSTER_NOT_STARTED',
    'this node is not in a cluster, because the application has not started or has stopped',
  );
}
