/**
 * Planned moves (L22). The node that gives an election up names its heir, and all other candidates let that one go first. The lease alone
 * decides, so a wrong or lost name costs time, and never safety.
 */
import { Inject, Injectable } from '@nestjs/common';
import type { Move } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../support/runtime.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import { NamedLeadership } from '../leadership/named-leadership.js';
import { OWN_BUS, OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../node/tokens.js';
import { OwnerOffers } from './owner-offers.js';
import { Appointments } from '../deputies/appointments.js';

/** Stands for the election of the cluster's leader. No election by name has this name. */
export const MAIN = '';

const TOPIC = 'nest-cluster:heirs';
/** A move waits so long for the other nodes to hear of the heir, in milliseconds. */
const ANNOUNCE_MS = 2_000;
/** An heir is forgotten after this time, which outlasts the open calls and the clean-up of the last owner. In milliseconds. */
const HEIR_MS = 30_000;

/** The heir follows the term with this token. `isForced`: an operator has asked for the move. */
type Bequest = readonly [election: string, heir: string, token: number, isForced: boolean];

export interface PlannedMove extends Move {
  /** For the log. */
  readonly why: string;
  /** An operator has asked for it, so it may break off the run of a job, and the election then stays with its heir. */
  readonly isForced?: boolean;
}

@Injectable()
export class Heirs {
  private readonly named = new WeakMap<NodeLeadership, { heir: string; token: number; until: number }>();
  /** The elections that an operator has moved to this node. */
  private readonly pinned = new WeakSet<NodeLeadership>();
  private readonly moving = new Set<NodeLeadership>();
  private deferral: Cancel | undefined;

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(OwnerOffers) private readonly offers: OwnerOffers,
    @Inject(Appointments) private readonly appointments: Appointments,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(OWN_EVENTS) events: EventDispatcher,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    bus.handle(TOPIC, ({ body }) => {
      for (const [name, heir, token, isForced] of body as readonly Bequest[]) {
        const election = this.findElection(name);
        this.noteHeir(election, heir, token);
        if (election) this.pinned[isForced && heir === offers.self ? 'add' : 'delete'](election);
      }
    });
    events.subscribe('leaderChanged', () => this.deferral && this.reviewDeferral(), 'the heir of the leader');
  }

  findElection(name: string): NodeLeadership | undefined {
    return name === MAIN ? this.leadership : this.leadership.entered.get(name);
  }

  /** The incarnation that was named for the next term. */
  findHeir(election: NodeLeadership): string | undefined {
    const named = this.named.get(election);
    const isValid = named && election.lastToken <= named.token && this.runtime.mono() < named.until;
    return isValid ? named.heir : undefined;
  }

  noteHeir(election: NodeLeadership | undefined, heir: string, token: number): void {
    if (election === undefined) return;
    this.named.set(election, { heir, token, until: this.runtime.mono() + HEIR_MS });
    if (election instanceof NamedLeadership) election.bequeathedToken = token;
    else this.reviewDeferral();
  }

  /** A node of 0.9.0 goes by its own order. */
  listListeners(): readonly string[] {
    return this.bus.handlersOf(TOPIC);
  }

  /** An operator has named the node that has the election already. */
  pin(election: NodeLeadership): void {
    this.pinned.add(election);
  }

  isPinned(name: string): boolean {
    const election = this.findElection(name);
    return election !== undefined && this.pinned.has(election);
  }

  isMoving(election: NodeLeadership): boolean {
    return this.moving.has(election);
  }

  async announce(moves: readonly Omit<PlannedMove, 'why'>[], timeoutMs = ANNOUNCE_MS): Promise<void> {
    const bequests = moves.map(({ election, heir, isForced = false }): Bequest => [
      election,
      heir,
      this.findElection(election)?.lastToken ?? 0,
      isForced,
    ]);
    if (bequests.length === 0 || timeoutMs < 1) return;
    // A node that does not hear of the heir may only take the election itself.
    await this.bus
      .ask(TOPIC, bequests, { timeoutMs: Math.min(timeoutMs, ANNOUNCE_MS) })
      .catch(() => undefined);
  }

  /** Steps down between two calls. New calls wait for the next leader. */
  async handOver(moves: readonly PlannedMove[]): Promise<void> {
    const due = moves.flatMap((move) => {
      const election = this.findElection(move.election);
      return election?.isLeading && !this.moving.has(election)
        ? { move, election, token: election.lastToken }
        : [];
    });
    for (const { election } of due) this.moving.add(election);
    await this.announce(due.map(({ move }) => move));
    await Promise.all(
      due.map(async ({ move, election, token }) => {
        // A run or another term may begin during each wait.
        const isDue = (): boolean => election.holds(token) && (move.isForced === true || !election.hasJobRun);
        const stepDown = async (): Promise<void> => {
          if (isDue()) await election.finishCalls(Infinity);
          if (isDue()) election.resign(move.why);
        };
        await (move.election === MAIN && isDue() ? this.appointments.dismissDeputies(stepDown) : stepDown());
        election.resumeCalls();
        this.moving.delete(election);
      }),
    );
  }

  private reviewDeferral(): void {
    const heir = this.findHeir(this.leadership);
    const defers = heir !== undefined && heir !== this.offers.self;
    this.leadership.deferToOthers(defers, 'heir');
    this.deferral?.();
    this.deferral = defers ? this.runtime.background(HEIR_MS, () => this.reviewDeferral()) : undefined;
  }
}
