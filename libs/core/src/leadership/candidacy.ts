/** Whether this node wants to lead an election, and whether it takes calls there. Only `TRANSITIONS` changes the state. */
import type { Eagerness } from '@nest-cluster/protocol';

/**
 *   serving    the node runs for the lease, and takes calls
 *   moving     new calls are left to the next leader
 *   draining   the shutdown has begun. The node still leads if no other one does, because the list of voters must change (V2, V9)
 *   drained    like `draining`, and new calls are left to the next leader
 *   ending     the work is aborted, and each new term is given up at once
 *   lastTerm   like `ending`, but the last node keeps its lease, to decide its own locks and conditional writes
 */
type State = 'serving' | 'moving' | 'draining' | 'drained' | 'ending' | 'lastTerm';

type Step = 'start' | 'finishCalls' | 'resumeCalls' | 'drain' | 'endWork' | 'endLastTerm';

/** A step that a state does not list leaves it as it is. */
const TRANSITIONS: Readonly<Record<State, Partial<Record<Step, State>>>> = {
  serving: { finishCalls: 'moving', drain: 'draining', endWork: 'ending', endLastTerm: 'lastTerm' },
  moving: {
    start: 'serving',
    resumeCalls: 'serving',
    drain: 'drained',
    endWork: 'ending',
    endLastTerm: 'lastTerm',
  },
  draining: {
    start: 'serving',
    finishCalls: 'drained',
    resumeCalls: 'drained',
    endWork: 'ending',
    endLastTerm: 'lastTerm',
  },
  drained: { start: 'serving', endWork: 'ending', endLastTerm: 'lastTerm' },
  ending: { start: 'serving', endLastTerm: 'lastTerm' },
  lastTerm: { start: 'serving' },
};

/**
 * What holds the node back in any state.
 *
 *   follower    it is no candidate, whatever its provider grants
 *   standsBack  it does not run for the lease for a while
 *   methods     it lets the others try first, because they have leader-only methods that it lacks
 *   heir        it lets the others try first, because the last leader has named another node
 */
type Restraint = 'follower' | 'standsBack' | 'methods' | 'heir';

export class Candidacy {
  private state: State = 'serving';
  private readonly restraints = new Set<Restraint>();

  takeStep(step: Step): void {
    this.state = TRANSITIONS[this.state][step] ?? this.state;
  }

  setRestraint(restraint: Restraint, isOn: boolean): void {
    this.restraints[isOn ? 'add' : 'delete'](restraint);
  }

  has(restraint: Restraint): boolean {
    return this.restraints.has(restraint);
  }

  get takesCalls(): boolean {
    return this.state === 'serving' || this.state === 'draining';
  }

  get isEnding(): boolean {
    return this.state === 'ending' || this.keepsLease;
  }

  get keepsLease(): boolean {
    return this.state === 'lastTerm';
  }

  get eagerness(): Eagerness {
    if (this.isEnding || this.has('standsBack')) return 'never';
    const isDraining = this.state === 'draining' || this.state === 'drained';
    return isDraining || this.has('methods') || this.has('heir') ? 'last' : 'normal';
  }
}
