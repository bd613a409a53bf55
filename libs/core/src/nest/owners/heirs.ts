/**
 * Planned moves (L22). The node that gives an election up names its heir, and all other candidates let that one go first. The lease alone
 * decides, so a wrong or lost name costs time, and never safety.
 */
import { Inject, Injectable } from '@nestjs/common';
import type { Move } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../../ports/runtime.js';
import type { ClusterBus } from '../bus/cluster-bus.js';
import type { EventDispatcher } from '../events/event-dispatcher.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import { NamedLeadership } from '../leadership/named-leadership.js';
import { OWN_BUS, OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../tokens.js';
import { OwnerOffers } from './owner-offers.js';

/** Stands for the election of the cluster's leader. No election by name has this name. */
export const MAIN = '';

const TOPIC = 'nest-cluster:heirs';
/** A move waits so long for the other nodes to hear of the heir, in milliseconds. */
const ANNOUNCE_MS = 2_000;
/** An heir is forgotten after this time, which outlasts the open calls and the clean-up of the last owner. In milliseconds. */
const HEIR_MS = 30_000;

/** The heir follows the term with this token. */
type Bequest = readonly [election: string, heir: string, token: number];

export interface PlannedMove extends Move {
  /** For the log. */
  readonly why: string;
  /** It may break off the run of a job. */
  readonly isForced?: boolean;
}

@Injectable()
export class Heirs {
  private readonly named = new WeakMap<NodeLeadership, { heir: string; token: number; until: number }>();
  private readonly moving = new Set<NodeLeadership>();
  private deferral: Cancel | undefined;

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(OwnerOffers) private readonly offers: OwnerOffers,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(OWN_EVENTS) events: EventDispatcher,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    bus.handle(TOPIC, ({ body }) => {
      for (const [name, heir, token] of body as readonly Bequest[])
        this.noteHeir(this.findElection(name), heir, token);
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

  isMoving(election: NodeLeadership): boolean {
    return this.moving.has(election);
  }

  async announce(moves: readonly Move[], timeoutMs = ANNOUNCE_MS): Promise<void> {
    const bequests = moves.map(({ election, heir }): Bequest => [
      election,
      heir,
      this.findElection(election)?.lastToken ?? 0,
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
        if (isDue()) await election.finishCalls(Infinity);
        if (isDue()) election.resign(move.why);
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
