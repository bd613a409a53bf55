/**
 * The control plane's only loop and timer: inputs in, `step`, effects out (T2, T3). The state machine
 * decides. The control loop delivers inputs in order, with the current time, and ticks no later than the machine's
 * deadline.
 */
import {
  NodeMachine,
  WILL_MS,
  type Incarnation,
  type NodeInfo,
  type NodeInput,
  type Instant,
  type NodeMachineConfig,
} from '@nest-cluster/protocol';
import type { ClusterView, ControlPlaneCounters } from '../../backend/control-plane.js';
import type { RejectReason, Transport, TransportListener } from '../../backend/transport.js';
import { DeadlineTimer } from '../../support/deadline-timer.js';
import { runtimeOf, type Runtime } from '../../support/runtime.js';
import type { ControlPlaneConfig } from './config.js';
import type { ReportPort } from './loop-messages.js';
import { FailedDials } from './failed-dials.js';
import { addressOf, drawIdentity } from './identity.js';
import type { LagWatch } from './lag-watch.js';
import type { LeaseCell } from './lease-cell.js';
import { NodeDriver, type DrivenMachine } from './node-driver.js';
import { UpdateSender } from './update-sender.js';
import { drawRandom } from '../../node/incarnation-draws.js';

/** Time for the kernel to send the last messages of a leaving node, in milliseconds. */
const LEAVE_MS = 1_000;
const ROUND_TRIPS_MAX = 1_024;

export class ControlLoop {
  private readonly runtime: Runtime;
  private readonly timer: DeadlineTimer;
  private readonly updates: UpdateSender;
  private readonly failedDials = new FailedDials();
  private readonly roundTrips: number[] = [];
  private probesAnswered = 0;
  private driver: NodeDriver;
  private phase: 'new' | 'joined' | 'left' | 'over' = 'new';
  private leaving: { readonly deadline: number; readonly end: () => void } | undefined;

  /** `transport` is already listening at the port in the configuration. */
  constructor(
    private config: ControlPlaneConfig,
    private readonly transport: Transport,
    private readonly cell: LeaseCell,
    private readonly lag: LagWatch,
    port: ReportPort,
    /** The protocol broke an invariant. The control loop has stopped and must be closed. */
    private readonly failed: (error: Error) => void,
    private readonly createMachine: (config: NodeMachineConfig, now: Instant) => DrivenMachine = (
      machineConfig,
      now,
    ) => new NodeMachine(machineConfig, now),
  ) {
    this.runtime = runtimeOf(config);
    this.timer = new DeadlineTimer(() => this.onTimer(), this.runtime);
    const self = drawIdentity(config);
    const machine = this.machineOf(self);
    this.updates = new UpdateSender({ self, ...machine.view() }, port, this.runtime);
    this.driver = this.drive(self, machine);
  }

  /** The current view. The main thread receives it with the next update. */
  get view(): ClusterView {
    return this.updates.view;
  }

  start(): ClusterView {
    this.phase = 'joined';
    this.lag.begin(this.runtime.mono());
    this.transport.start(this.driver.self, this.transportListener());
    this.input({ type: 'start' });
    return this.updates.view;
  }

  input(input: NodeInput): void {
    this.checkLag();
    this.driver.feed(input);
    this.afterChange();
  }

  /**
   * The main thread has stopped for good, so the work of its term has ended (G10). After another failure, the lease is left to expire,
   * because that work may be what ends each leader.
   */
  releaseAtExit(): void {
    if (this.phase !== 'joined' || this.runtime.mono() < this.driver.memberFailedAt + WILL_MS) return;
    const token = this.cell.token();
    this.input({ type: 'eagerness', eagerness: 'never' });
    this.input({ type: 'stepDown' });
    this.input({ type: 'workEnded', token });
  }

  /** Changes the advertised host. */
  move(host: string): void {
    this.config = { ...this.config, advertise: host };
    this.driver.move(addressOf(this.config));
    this.afterChange();
  }

  /** The main thread has processed the last update. */
  acknowledged(): void {
    this.updates.acknowledged();
  }

  counters(): ControlPlaneCounters {
    return {
      transport: this.transport.counters(),
      rejected: this.updates.rejectedTotals(),
      failedDials: this.failedDials.all(),
      probesAnswered: this.probesAnswered,
      probeSeconds: [...this.roundTrips],
      mainThreadLagSeconds: this.lag.lagMs() / 1_000,
    };
  }

  /** Leaves the cluster. Resolves when the reachable peers were notified (M5). */
  async leave(): Promise<void> {
    if (this.phase !== 'joined') return;
    this.input({ type: 'leave' });
    this.phase = 'left';
    this.driver.stop();
    for (const peer of this.driver.links.keys()) this.transport.closeLink(peer);
    this.updates.leave(this.driver.view());
    if (this.driver.links.size === 0) return;
    await new Promise<void>((end) => {
      this.leaving = { deadline: this.runtime.mono() + LEAVE_MS, end };
      this.afterChange();
    });
    this.leaving = undefined;
  }

  /** Rejoins after `leave`, as a new incarnation on the same listener. Dials the previous members first. */
  rejoin(identity?: Pick<ControlPlaneConfig, 'name' | 'directory'>): ClusterView {
    if (this.phase === 'joined') return this.updates.view;
    const addresses = this.driver.knownAddresses();
    this.config = { ...this.config, ...identity };
    const self = drawIdentity(this.config);
    this.driver = this.drive(self, this.machineOf(self));
    this.start();
    this.input({ type: 'contacts', addresses });
    return this.updates.view;
  }

  async close(): Promise<void> {
    this.stop();
    await this.transport.close();
  }

  private machineOf(self: NodeInfo): DrivenMachine {
    const { membership, leadership, size, voters, votes } = this.config;
    return this.createMachine(
      {
        self,
        membership,
        leadership,
        random: drawRandom(this.runtime),
        ...(size && { size }),
        ...(voters && { voters }),
        ...(votes !== undefined && { votes }),
        ...this.config.voting,
      },
      this.runtime.clocks(),
    );
  }

  private drive(self: NodeInfo, machine: DrivenMachine): NodeDriver {
    return new NodeDriver(
      self,
      machine,
      this.transport,
      this.cell,
      this.updates,
      {
        probed: (roundTripMs) => this.probed(roundTripMs),
        failed: (error) => {
          this.stop();
          this.failed(error);
        },
      },
      this.runtime,
    );
  }

  private stop(): void {
    this.phase = 'over';
    this.timer.clear();
    this.updates.stop();
    this.driver.stop();
    this.leaving?.end();
  }

  private onTimer(): void {
    this.checkLag();
    const now = this.runtime.mono();
    if (this.driver.nextDeadline() <= now) this.driver.feed({ type: 'tick' });
    if (this.leaving && this.leaving.deadline <= now) this.leaving.end();
    this.afterChange();
  }

  /** Runs whenever this thread is awake, so it rarely needs a timer of its own. */
  private checkLag(): void {
    const lagMs = this.lag.check(this.runtime.mono());
    if (lagMs !== undefined) this.driver.feed({ type: 'mainThread', lagMs });
  }

  /** Queues an update if anything changed, and sets the timer for the next deadline. */
  private afterChange(): void {
    if (this.phase === 'over') return;
    if (this.phase === 'joined') this.updates.setView(this.driver.view());
    this.timer.move(
      Math.min(
        this.updates.flush(),
        this.driver.nextDeadline(),
        this.lag.nextDeadline(),
        this.leaving?.deadline ?? Infinity,
      ),
    );
  }

  private transportListener(): TransportListener {
    return {
      opened: (peer) => {
        // A node that has left opens no link (D4).
        if (this.phase !== 'joined') return this.transport.closeLink(peer.incarnation);
        this.failedDials.reached(peer.address);
        this.driver.links.set(peer.incarnation, peer);
        this.input({ type: 'linkOpened', peer });
      },
      closed: (incarnation) => {
        this.driver.links.delete(incarnation);
        this.input({ type: 'linkClosed', incarnation });
        if (this.driver.links.size === 0) this.leaving?.end();
      },
      dialFailed: (address, failure) => {
        this.failedDials.failed(address, failure);
        this.input({
          type: 'dialFailed',
          address,
          refused: failure === 'refused',
          ...(failure === 'rejected' && { rejected: true }),
        });
        if (failure === 'self')
          this.input({ type: 'dialAnswered', address, by: this.driver.self.incarnation });
      },
      reached: (address, by) => this.input({ type: 'dialAnswered', address, by }),
      frame: (from, bytes) => this.receive(from, bytes),
      rejected: (reason, detail) => this.reject(reason, detail),
    };
  }

  private receive(from: Incarnation, bytes: Uint8Array): void {
    const peer = this.driver.links.get(from);
    if (!peer) return;
    const message = this.driver.decode(from, bytes);
    if (message === 'outdated') return;
    if (message !== undefined) this.input({ type: 'message', from, message });
    else this.reject('frameInvalid', `from ${peer.name} at ${peer.address}`);
  }

  private reject(reason: RejectReason, detail: string): void {
    this.updates.addRejection(reason, detail);
    this.afterChange();
  }

  private probed(roundTripMs: number): void {
    this.probesAnswered++;
    this.roundTrips.push(roundTripMs / 1_000);
    if (this.roundTrips.length > ROUND_TRIPS_MAX) this.roundTrips.shift();
  }
}
