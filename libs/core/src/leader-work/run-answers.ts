/** The leader's side of the requests for runs of one method (L14). */
import { inCleanContext } from '../support/clean-context.js';
import { pause, type Runtime } from '../support/runtime.js';
import { endOf } from '../methods/application-call.js';
import { countFirings, currentFiring } from '../methods/call-origin.js';
import type { ClusterMessage } from '../messages/cluster-message.js';
import { encodeError, type Thrown } from '../messages/forwarded-errors.js';
import { mayWork } from '../leadership/leader-only.rules.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import type { LocalNode } from '../node/local-node.js';
import { RepeatedCalls, type Source } from './repeated-calls.js';
import type { StartRuns } from './start-runs.js';
import type { TimedMethod } from './timed-methods.js';

/** Why all replicas make a call. */
export type Cause =
  /** Its number among the calls of its bootstrap hooks, and how long ago its process started. */
  | { readonly type: 'start'; readonly index: number; readonly ageMs: number }
  /** `token` is that of the last leader that its node knew at the call. `ageMs` is how long ago its source was set up. */
  | { readonly type: 'source'; readonly source: Source; readonly token: number; readonly ageMs: number }
  /** A node of 0.9.0 has sent a message, which other nodes may have got too. */
  | { readonly type: 'former' };

export interface RunRequest {
  /** The call is one of `fireOnTick()`. */
  readonly fires: boolean;
  /** A caller waits for the error. */
  readonly hasCaller: boolean;
  readonly cause: Cause | undefined;
}

/** After `refused`, nothing has run. */
export type RunAnswer =
  { readonly type: 'ended' | 'refused' } | { readonly type: 'threw'; readonly error: Thrown };

export interface AnswerParts {
  readonly node: LocalNode;
  readonly starts: StartRuns;
  readonly runtime: Runtime;
  readonly closing: AbortSignal;
  /** Whether this node has the source, or has had one that fired since this monotonic time. */
  readonly hasSource: (source: Source, since: number) => boolean;
  /** Takes an error that no caller gets. */
  readonly report: (timed: TimedMethod, error: unknown) => void;
}

/** A node of 0.9.0 does not say where its call comes from, or who gets its message. Such calls share a run with the calls of so many milliseconds around them. */
const FORMER_MS = 250;

export class RunAnswers {
  private readonly repeated: RepeatedCalls;
  private calledAt = -Infinity;

  constructor(
    private readonly timed: TimedMethod,
    private readonly topic: string,
    private readonly findElection: () => NodeLeadership,
    private readonly parts: AnswerParts,
  ) {
    this.repeated = new RepeatedCalls(parts.closing, parts.runtime);
  }

  /** This node leads, and is about to run a call of its own. Returns false if another replica has made that call. */
  admitOwnCall(cause: Cause | undefined): boolean {
    this.calledAt = this.parts.runtime.mono();
    if (cause?.type === 'source')
      return this.repeated.admitOwnCall(cause.source, cause.token, currentFiring());
    return cause?.type !== 'start' || this.admitStart(cause);
  }

  async answer(
    { body, from, signal }: ClusterMessage<RunRequest | undefined>,
    self: string,
  ): Promise<RunAnswer> {
    const election = this.findElection();
    if (!body || body.cause?.type === 'former') return this.answerFormer(election);
    const { fires, hasCaller, cause } = body;
    const [isOwn, lastFiring] = [from === self, countFirings()];
    const isOfTerm = (): boolean => cause?.type === 'source' && cause.token === election.token;
    if (cause?.type === 'source' && !isOwn && !isOfTerm()) await this.repeated.awaitOwnCall();
    // The hooks of this node may still make the same call (N10).
    if (!this.parts.node.isOpen) return { type: 'refused' };
    const { call, fire = call } = this.timed;
    const attempt = election.serve(async (_signal, token) => {
      if (cause?.type === 'start' && !this.admitStart(cause)) return;
      if (cause?.type === 'source' && !this.admitSource(cause, token, isOwn, lastFiring)) return;
      await endOf(fires ? fire() : call());
    });
    if (!attempt.isDone) return { type: 'refused' };
    try {
      await attempt.result;
    } catch (error) {
      if (hasCaller && !signal.aborted) return { type: 'threw', error: encodeError(error) };
      this.parts.report(this.timed, error);
    }
    return { type: 'ended' };
  }

  private admitSource(
    { source, token: knownToken, ageMs }: Extract<Cause, { type: 'source' }>,
    token: number,
    isOwn: boolean,
    lastFiring: number,
  ): boolean {
    const { hasSource, runtime } = this.parts;
    const isRepeated =
      knownToken === token
        ? !isOwn && hasSource(source, runtime.mono() - ageMs)
        : this.repeated.hasRun(source, token);
    if (isOwn) this.repeated.noteRun(source, token);
    else if (!isRepeated) this.repeated.noteRun(source, token, knownToken === token ? 0 : lastFiring);
    return !isRepeated;
  }

  private admitStart({ index, ageMs }: Extract<Cause, { type: 'start' }>): boolean {
    return this.parts.starts.admitRun(`${this.topic} ${index}`, ageMs) !== undefined;
  }

  /** Such a node repeats its request after an error, and after five seconds without an answer. */
  private answerFormer(election: NodeLeadership): RunAnswer {
    const { node, runtime, closing, report } = this.parts;
    if (!node.isOpen || !mayWork(election)) throw election.refusal();
    const since = runtime.mono() - FORMER_MS;
    const run = async (): Promise<void> => {
      await pause(FORMER_MS, closing, runtime);
      if (this.calledAt < since) await endOf(this.timed.call());
    };
    inCleanContext(run).catch((error: unknown) => report(this.timed, error));
    return { type: 'ended' };
  }
}
