/**
 * The leader of the registers (K1 to K3).
 *
 *   state      becomes leader   survey complete         state fetched   source gone   outdated       lease is late   another node leads
 *   idle       surveying
 *   surveying  surveying        fetching, or deciding                                 surveying                      idle
 *   fetching   surveying                                deciding        surveying     surveying                      idle
 *   deciding   surveying                                                              deciding       paused          idle
 *   paused     surveying                                                                                             idle
 *
 * `paused`: it surveys again when the lease is renewed.
 * `outdated`: a replica has promised a later term. The next term of this leader is above it. A leader fetches several states if
 * they are of different branches, and surveys again when it meets such a state later (V5).
 */
import type { Incarnation } from '../node.js';
import type { RegisterContext } from './context.js';
import { Decider, REPEAT_MS, type AnswerCall } from './decider.js';
import type { RegisterMessageOf } from './message.js';
import { NO_LEADER } from './operations.js';
import { termOf, type RegisterReplica } from './replica.js';
import type { Groups } from './roster-value.js';
import { Survey } from './survey.js';
import type { Asked } from './waiters.js';
import { forked, founded, isForeign, ORIGINAL, type ForkCause } from './lineage.js';

interface Term {
  readonly token: number;
  readonly term: number;
}

/** A complete survey. */
interface Surveyed extends Term {
  readonly survey: Survey;
  readonly isDoubtful: boolean;
  /** The roster that the survey has used. */
  readonly groups: Groups;
}

type LeaderState =
  | { readonly type: 'idle' }
  | (Term & { readonly type: 'paused'; readonly repeatAt: number })
  | (Term & { readonly type: 'surveying'; readonly survey: Survey; readonly repeatAt: number })
  | (Surveyed & { readonly type: 'fetching'; readonly source: Incarnation })
  | (Term & { readonly type: 'deciding'; readonly decider: Decider });

const IDLE: LeaderState = { type: 'idle' };
/** For this time after a check of its lease, a leader executes operations without another one, in milliseconds. */
const TRUSTED_MS = 500;

export class RegisterLeader {
  private state: LeaderState = IDLE;
  /** The monotonic time at which this node last found that it has the lease. */
  private ledAt = 0;

  constructor(
    private readonly context: RegisterContext,
    private readonly replica: RegisterReplica,
    private readonly answer: AnswerCall,
  ) {}

  get waits(): boolean {
    return this.decider?.waits === true;
  }

  get isDeciding(): boolean {
    return this.state.type === 'deciding';
  }

  /** It leads, and cannot decide anything. */
  get isBlocked(): boolean {
    return this.state.type === 'surveying' && this.state.survey.isBlocked;
  }

  get nextDeadline(): number {
    const { state } = this;
    if (state.type === 'paused') return state.repeatAt;
    if (state.type === 'surveying') return Math.min(state.survey.nextDeadline, state.repeatAt);
    return state.type === 'deciding' ? state.decider.nextDeadline : Infinity;
  }

  waiting(): ReadonlyMap<string, number> {
    return this.decider?.waiting() ?? new Map<string, number>();
  }

  start(token: number, promised = 0, expectsForeign = false): void {
    this.end();
    this.replica.end();
    const term = this.context.claim(token, promised);
    const survey = new Survey(this.context, term, expectsForeign);
    const repeatAt = this.context.now.mono + REPEAT_MS;
    this.state = { type: 'surveying', token, term, survey, repeatAt };
    this.askReplicas(token, survey);
    this.review();
  }

  /** Too many directories are lost, so only a new term can answer again (V8). */
  restartAfterWaiver(): void {
    if (this.state.type === 'deciding') this.start(this.state.token);
  }

  /** An operator says that these named voters have ended. That holds only for this survey, because they may start again (V8). */
  waiveVoters(ended: readonly string[]): void {
    if (this.state.type === 'surveying') this.state.survey.endedVoters = new Set(ended);
    this.review();
  }

  /** Another node leads, or this one has lost its lease. */
  end(): void {
    const { decider } = this;
    this.state = IDLE;
    decider?.end();
  }

  /** Whether this node decides in this term now. */
  decidesIn(term: number): boolean {
    const { state } = this;
    return state.type === 'deciding' && state.term === term && this.context.config.leads(state.token);
  }

  /** This replica does not follow any more. The leader asks it again until it does. */
  onFollowerLeft(from: Incarnation): void {
    this.decider?.onFollowerLeft(from);
  }

  /** A replica has promised a later term. The voters that knew it have restarted. */
  onTermOutdated({ term }: RegisterMessageOf<'outdated'>): void {
    const { state, context } = this;
    if (state.type === 'idle' || term < state.term || !context.config.leads(state.token)) return;
    if (state.type !== 'deciding') return this.start(state.token, term);
    const next = context.claim(state.token, term);
    this.state = { ...state, term: next };
    state.decider.raiseTerm(next);
  }

  execute(asked: Asked): void {
    this.pauseAfterTerm();
    const { decider } = this;
    if (decider === undefined) this.answer(asked.from, asked.id, NO_LEADER);
    else decider.execute(asked);
  }

  cancel(from: Incarnation, id: number): void {
    this.decider?.cancel(from, id);
  }

  onLinkOpened(peer: Incarnation): void {
    const { state } = this;
    if (state.type === 'surveying') this.askReplicas(state.token, state.survey);
    else if (state.type === 'deciding') state.decider.inviteFollowers([peer]);
  }

  onLinkClosed(peer: Incarnation): void {
    const { state } = this;
    if (state.type === 'surveying') state.survey.dropAnswer(peer);
    else if (state.type === 'fetching' && state.source === peer) this.start(state.token);
    else if (state.type === 'fetching') state.survey.dropAnswer(peer);
    else if (state.type === 'deciding') state.decider.onLinkClosed(peer);
  }

  onLinkCongested(peer: Incarnation): void {
    this.decider?.onLinkCongested(peer);
  }

  onLinkDrained(peer: Incarnation): void {
    this.decider?.onLinkDrained(peer);
  }

  takeSurveyAnswer(from: Incarnation, answer: RegisterMessageOf<'surveyed'>): void {
    const { state } = this;
    if (state.type === 'idle' || state.term !== answer.term) return;
    if (state.type === 'deciding' && isForeign(answer, this.context.table.lineage))
      return this.start(state.token, 0, true);
    // The survey is over, and this node does not follow, or not any more.
    if (state.type === 'deciding') return state.decider.inviteFollowers([from]);
    if (state.type !== 'surveying') return;
    state.survey.recordAnswer(from, answer);
    this.review();
  }

  /** The last state was fetched from another replica, or that one has lost it. */
  onStateFetched(from: Incarnation, hasState: boolean): void {
    const { state } = this;
    if (state.type !== 'fetching' || state.source !== from) return;
    state.survey.dropAnswer(from);
    // A later state may name other voters, which may have a still later one (R2).
    if (hasState && state.groups === this.context.roster.groups) this.collectStates(state);
    else this.start(state.token);
  }

  takeAck(from: Incarnation, answer: RegisterMessageOf<'ack'>): void {
    const { state } = this;
    if (state.type === 'deciding' && state.term === answer.term) state.decider.takeAck(from, answer);
  }

  tick(): void {
    this.pauseAfterTerm();
    const { state, context } = this;
    if (state.type === 'paused')
      return context.config.leads(state.token) ? this.start(state.token) : this.pause(state);
    if (state.type === 'deciding') return state.decider.tick();
    if (state.type === 'surveying' && state.repeatAt <= context.now.mono) this.repeatSurvey(state);
    this.review();
  }

  /** Sends the changes of this turn. */
  flush(): void {
    this.decider?.flush();
  }

  /** Continues if enough replicas have answered. */
  review(): void {
    const { state, context } = this;
    if (state.type === 'deciding') return state.decider.review();
    if (state.type !== 'surveying' || !context.config.leads(state.token)) return;
    this.ledAt = context.now.mono;
    const { token, term, survey } = state;
    const { finding } = survey;
    const { groups } = context.roster;
    if (finding === 'certain') survey.dropNeedlessLoadedStates();
    if (finding !== 'open')
      return this.collectStates({ token, term, survey, groups, isDoubtful: finding === 'doubtful' });
    // Another system gives its lease to any node, also to one that is cut off from the voters (V7).
    if (survey.isBlocked && context.seats.list && context.config.list?.engineLeaseMs)
      context.emit({ type: 'stepDown' });
  }

  /** A new term without the lease would take the number of the successor, whose followers would then all copy its state (K7). */
  private pause({ token, term }: Term): void {
    this.decider?.sendChanges();
    this.end();
    this.state = { type: 'paused', token, term, repeatAt: this.context.now.mono + REPEAT_MS };
  }

  /**
   * A further change might reach only some replicas before the survey of the successor (K7). A process that was paused has not even
   * heard of that successor, and would claim all ticks that it has run meanwhile.
   */
  private pauseAfterTerm(): void {
    const { state, context } = this;
    const { mono } = context.now;
    const mayHaveEnded = context.leader === undefined || mono >= this.ledAt + TRUSTED_MS;
    if (state.type !== 'deciding' || !mayHaveEnded) return;
    if (context.config.leads(state.token)) this.ledAt = mono;
    else this.pause(state);
  }

  private collectStates(surveyed: Surveyed): void {
    const { term, survey } = surveyed;
    const { source } = survey;
    if (source === undefined) return this.beginDeciding(surveyed);
    this.state = { ...surveyed, type: 'fetching', source };
    this.replica.fetchState(source, term);
  }

  private get decider(): Decider | undefined {
    return this.state.type === 'deciding' ? this.state.decider : undefined;
  }

  /** Without the lease, another node may lead, and replicas must not promise anything to this one. */
  private askReplicas(token: number, survey: Survey): void {
    if (this.context.config.leads(token)) survey.ask();
  }

  private repeatSurvey(state: Extract<LeaderState, { readonly type: 'surveying' }>): void {
    const { context } = this;
    const { survey, token, term } = state;
    this.state = { ...state, repeatAt: context.now.mono + REPEAT_MS };
    this.askReplicas(token, survey);
    const needsCopy =
      context.table.position === undefined || context.table.isLoaded || context.roster.isBinding;
    const { source } = survey;
    if (source !== undefined && needsCopy) this.replica.fetchState(source, term);
  }

  /** Undefined if this leader certainly has all acknowledged changes. */
  private findForkCause({ survey, isDoubtful, groups }: Surveyed): ForkCause | undefined {
    const { seats, config, isRecoveryConfirmed } = this.context;
    const mayMissVoters = groups.length === 0 && (seats.mayBeOld || seats.list?.author === null);
    if (isDoubtful) return isRecoveryConfirmed || config.list?.engineLeaseMs ? 'recovered' : 'guessed';
    // Three of six voters recover, and the last leader returns with changes that no quorum had. Against a guess, those would win.
    if (mayMissVoters) return 'recovered';
    // A restored snapshot starts first. On the same branch, its later term would erase the newer disks when they join (V11).
    return survey.hasLoadedState ? 'resumed' : undefined;
  }

  private beginDeciding(surveyed: Surveyed): void {
    const { token, term, survey, isDoubtful } = surveyed;
    const { context } = this;
    const { table, seats, self } = context;
    const { position, lineage = survey.lineage ?? ORIGINAL } = table;
    const cause = this.findForkCause(surveyed);
    // If this leader fails, the next one may continue the old branch. Its versions must be above the one at which this branch parts.
    if (cause === 'resumed' && position && term <= termOf(position.version))
      return this.start(token, termOf(position.version));
    // A change that this state lacks may be the renewal of a lock.
    if (cause) table.lockAges.stopCounting();
    if (position === undefined) table.lineage = founded(self, term);
    else table.lineage = cause ? forked({ position, lineage }, self, term, cause) : lineage;
    // Without a state and a list, a restart of all nodes looks like the first start.
    if (position === undefined && seats.version > 0) context.report({ cause: 'restarted', conflicts: [] });
    else if (position !== undefined && isDoubtful) context.report({ cause: 'votersLost', conflicts: [] });
    if (isDoubtful) seats.doubted = seats.version;
    context.since = 'nothing';
    context.isRecoveryConfirmed = false;
    // A copy that the survey did not wait for must not replace this state.
    this.replica.end();
    // The lease may only be late. Otherwise, membership reports the next leader.
    const decider = new Decider(
      this.context,
      token,
      term,
      this.answer,
      () => this.pause({ token, term }),
      isDoubtful,
    );
    this.state = { type: 'deciding', token, term, decider };
  }
}
