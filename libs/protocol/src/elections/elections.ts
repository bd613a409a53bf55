/** All elections by name that this node knows, and those in which it is a candidate. They share one session. */
import type { Instant } from '../instant.js';
import { NO_LEASE, type Lease } from '../machine.js';
import { Candidates } from './candidates.js';
import { ElectionContext } from './context.js';
import { Election, type ElectionNode } from './election.js';
import { IntactTime } from './intact-time.js';
import type {
  ElectionConfig,
  ElectionContent,
  ElectionEffect,
  ElectionInput,
  ElectionLeader,
  ElectionMachine,
  ElectionRecord,
  OpenRole,
} from './machine.js';
import { Session } from './session.js';
import { Sweep } from './sweep.js';

interface Entered {
  readonly election: Election;
  /** Monotonic time of the next review. */
  reviewAt: number;
  /** The last reported leader. */
  leader: ElectionLeader | null;
}

class Elections implements ElectionMachine {
  private readonly context: ElectionContext;
  private readonly session: Session;
  private readonly candidates: Candidates;
  private readonly intact = new IntactTime();
  private readonly records = new Map<string, ElectionRecord<ElectionContent>>();
  private readonly entered = new Map<string, Entered>();
  /** The elections in which this node is a candidate. A new list for each change. */
  private names: readonly string[] = [];
  private readonly node: ElectionNode;
  private readonly sweep: Sweep;
  private isLeaving = false;
  private goesLast = false;
  /** Registers have changed in this turn. A holder's session may follow after its election. */
  private isChanging = false;
  private sessionId: string | undefined;

  constructor(private readonly config: ElectionConfig) {
    this.context = new ElectionContext(config);
    this.candidates = new Candidates(config.isStarting);
    this.session = new Session(this.context);
    this.sweep = new Sweep(this.context, this.candidates, this.records);
    this.node = {
      context: this.context,
      session: this.session,
      candidates: this.candidates,
      intact: this.intact,
      takesPart: () => config.isCandidate && !this.isLeaving,
      goesLast: () => this.goesLast,
    };
  }

  step(input: ElectionInput, now: Instant): ElectionEffect[] {
    if (this.intact.noteTerm(this.config.findTerm?.(), now.mono)) this.changedOpen();
    this.handle(input, now);
    if (this.isChanging) return this.context.take();
    this.session.review(this.names, now);
    const id = this.session.id(now);
    if (id !== this.sessionId) this.changed();
    this.sessionId = id;
    for (const [name, entered] of this.entered)
      if (entered.reviewAt <= now.mono) this.review(name, entered, now);
    this.sweep.review(now.mono);
    return this.context.take();
  }

  nextDeadline(): number {
    if (this.isChanging) return -Infinity;
    let next = Math.min(this.session.nextDeadline(this.names), this.sweep.nextDeadline());
    for (const { reviewAt } of this.entered.values()) next = Math.min(next, reviewAt);
    return next;
  }

  lease(election: string): Lease {
    return this.entered.get(election)?.election.readLease(this.records.get(election)) ?? NO_LEASE;
  }

  leader(election: string): ElectionLeader | null {
    const record = this.records.get(election);
    const holder = record && this.candidates.get(record.content.session);
    if (record === undefined || holder === undefined) return null;
    return { name: holder.node, incarnation: holder.incarnation, token: record.revision };
  }

  leaders(): ReadonlyMap<string, ElectionLeader | null> {
    const used = [...this.records].filter(([name, { content }]) =>
      this.candidates.isUsed(name, content.session),
    );
    const names = new Set([...used.map(([name]) => name), ...this.names]);
    return new Map(Array.from(names, (name) => [name, this.leader(name)]));
  }

  private handle(input: ElectionInput, now: Instant): void {
    switch (input.type) {
      case 'enter':
        return this.enter(input.election, input.role);
      case 'exit':
        return this.exit(input.election);
      case 'session':
        this.isChanging = true;
        this.candidates.change(input.id, input.content, now.mono);
        return this.changed();
      case 'election':
        this.isChanging = true;
        if (input.record === undefined) this.records.delete(input.election);
        else this.records.set(input.election, input.record);
        if (input.record && input.record.content.session === this.sessionId) this.track(input.election);
        this.entered.get(input.election)?.election.noteRecord(input.record, now);
        return this.changed(input.election);
      case 'answered':
        if (this.session.answered(input.request, input.outcome, now)) return;
        for (const [name, { election }] of this.entered)
          if (election.answered(input.request, input.outcome, this.records.get(name), now))
            return this.changed(name);
        return;
      case 'stepDown':
        this.entered.get(input.election)?.election.lose('steppedDown');
        return;
      case 'workEnded':
        this.entered.get(input.election)?.election.workEnded(input.token);
        return this.changed(input.election);
      case 'goLast':
        this.goesLast = true;
        return;
      case 'leave':
        this.isLeaving = true;
        return;
      case 'close':
        return this.session.close();
      case 'flush':
        this.isChanging = false;
        return;
      case 'tick':
    }
  }

  private enter(name: string, role: OpenRole | undefined): void {
    const entered = this.track(name);
    if (entered.election.isEntered) return;
    entered.election.isEntered = true;
    entered.election.role = role;
    entered.leader = null;
    this.changed(name);
    if (this.config.isCandidate && role === undefined) this.names = [...this.names, name];
  }

  private exit(name: string): void {
    const election = this.entered.get(name)?.election;
    if (!election?.isEntered) return;
    election.isEntered = false;
    election.lose('leaving');
    this.changed(name);
    if (this.names.includes(name)) this.names = this.names.filter((each) => each !== name);
  }

  private track(name: string): Entered {
    return this.entered.getOrInsertComputed(name, () => ({
      election: new Election(name, this.node, this.records.get(name)?.revision ?? 0),
      reviewAt: 0,
      leader: null,
    }));
  }

  /** Reviews this election soon; without a name, all of them. */
  private changed(name?: string): void {
    const changed = name === undefined ? this.entered.values() : [this.entered.get(name)];
    for (const entered of changed) if (entered !== undefined) entered.reviewAt = 0;
  }

  private changedOpen(): void {
    for (const entered of this.entered.values())
      if (entered.election.role !== undefined) entered.reviewAt = 0;
  }

  private review(name: string, entered: Entered, now: Instant): void {
    const leader = this.leader(name);
    if (leader?.token !== entered.leader?.token || leader?.incarnation !== entered.leader?.incarnation) {
      entered.leader = leader;
      this.context.effects.push({ type: 'leaderChanged', election: name, leader });
    }
    entered.reviewAt = entered.election.review(this.records.get(name), now);
    if (entered.election.isOver) this.entered.delete(name);
  }
}

/** Creates the elections of one incarnation of a node. */
export function createElections(config: ElectionConfig): ElectionMachine {
  return new Elections(config);
}
