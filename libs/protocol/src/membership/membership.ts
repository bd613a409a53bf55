/**
 * Membership (M1 to M6, T1 to T3, D2, D4, P1): SWIM with Lifeguard over links. A state machine with input and
 * clock readings, and effects as output. The node participates, or its name is taken, or it has left permanently.
 */
import type { Member } from '../event.js';
import type { Instant } from '../instant.js';
import type { NodeEffect, NodeInput } from '../machine.js';
import { isUp, type Address, type Incarnation, type NodeInfo } from '../node.js';
import type { MembershipOptions } from '../options.js';
import type { Random } from '../random.js';
import type { Renewals } from './failure-detection/prober.js';
import { Readmission } from './members/readmission.js';
import { alive, memberOf } from './members/member-record.js';
import { Participation } from './participation.js';
import { Step } from './step.js';

export interface MembershipConfig {
  readonly self: NodeInfo;
  readonly options: MembershipOptions;
  readonly random: Random;
  readonly renewals?: Renewals | undefined;
}

export class Membership {
  private readonly currentStep = new Step();
  /** Null before `start`, while its name is taken, and after it has left. */
  private participation: Participation | null = null;
  private readmission: Readmission | null = null;
  private holder: NodeInfo | null = null;
  private hasLeft = false;
  private attempts = 0;
  private admittedAt = -Infinity;
  private self: NodeInfo;
  private membersOutside: readonly Member[];
  /** Members that this node lost because its name is taken, and that `takeChanges` has not returned yet. */
  private lost: readonly Member[] = [];

  constructor(private readonly config: MembershipConfig) {
    this.self = config.self;
    this.membersOutside = [{ node: config.self, status: 'down', upSince: 0, seen: true }];
  }

  step(input: NodeInput, now: Instant): NodeEffect[] {
    if (this.hasLeft) return [];
    this.currentStep.begin(now);
    if (input.type === 'moved') this.moved(input.address);
    if (input.type === 'start') this.start();
    else if (input.type === 'leave') this.leave();
    else if (this.participation) this.participation.handle(input, now);
    else if (this.readmission?.handle(input)) this.readmit(this.readmission, input, now);
    if (this.holder) this.withdraw(this.holder);
    return this.currentStep.end();
  }

  /** Monotonic time in milliseconds by which `step` must be called again. */
  nextDeadline(): number {
    if (this.hasLeft) return Infinity;
    return this.participation?.nextDeadline() ?? this.readmission?.nextDeadline() ?? Infinity;
  }

  /** All known nodes including this one, sorted by name. Returns the same array until something changes. */
  members(): readonly Member[] {
    return this.participation?.table.members() ?? this.membersOutside;
  }

  /**
   * Members with changes since the last call, sorted by name. A node whose name is taken sees no live
   * members, not even itself.
   */
  takeChanges(): readonly Member[] {
    const { lost } = this;
    if (lost.length === 0) return this.participation?.table.takeChanges() ?? lost;
    this.lost = [];
    return lost;
  }

  /** Includes this node while it participates. */
  isUp(incarnation: Incarnation): boolean {
    const record = this.participation?.table.get(incarnation);
    return record !== undefined && isUp(record);
  }

  /** Any known node, up or not. */
  get(incarnation: Incarnation): NodeInfo | undefined {
    const { self } = this;
    return incarnation === self.incarnation ? self : this.participation?.table.get(incarnation)?.node;
  }

  /** True while an older process that is still running has this node's name (T1). */
  isNameTaken(): boolean {
    return this.readmission !== null;
  }

  private moved(address: Address): void {
    this.self = { ...this.self, address };
    this.membersOutside = this.membersOutside.map((member) => ({ ...member, node: this.self }));
    if (this.readmission) this.readmission.self = this.self;
  }

  private start(): void {
    if (!this.readmission) this.participate(1);
  }

  private participate(version: number): Participation {
    const { self } = this;
    const { options, random } = this.config;
    this.participation ??= new Participation(
      alive(self, version, false),
      options,
      random,
      this.currentStep,
      (holder) => {
        this.holder = holder;
      },
      this.config.renewals,
    );
    return this.participation;
  }

  private leave(): void {
    this.hasLeft = true;
    this.participation?.leave();
  }

  /** Ends the participation, because an older process has this node's name. */
  private withdraw(holder: NodeInfo): void {
    const { self } = this;
    const { options, random } = this.config;
    const { participation, currentStep } = this;
    this.holder = null;
    if (!participation) return;
    currentStep.event({ type: 'nameTaken', holder });
    const places = participation.abandon().map((node) => node.address);
    const { version, node } = participation.table.self.claim;
    const attempts = currentStep.mono - this.admittedAt > options.redialMaxMs ? 0 : this.attempts;
    this.readmission = new Readmission(
      { options, random, step: currentStep },
      self,
      version,
      holder.address,
      attempts,
      places,
    );
    this.lost = participation.table.members().map((member) => ({ ...member, status: 'down' }));
    this.membersOutside = [{ ...memberOf(participation.table.self), node, status: 'down' }];
    this.participation = null;
  }

  private readmit(readmission: Readmission, input: NodeInput, now: Instant): void {
    this.readmission = null;
    this.attempts = readmission.attempts;
    this.admittedAt = now.mono;
    this.currentStep.event({ type: 'nameFreed' });
    const participation = this.participate(readmission.version);
    for (const peer of readmission.links.values()) participation.adoptLink(peer);
    participation.handle(input, now);
  }
}
