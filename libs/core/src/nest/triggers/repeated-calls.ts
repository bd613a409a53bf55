/**
 * The leader's judgement of the calls that all replicas make, where one process would make one (L14).
 *
 *   a call from             runs unless
 *   a bootstrap hook        that call of another start has run since its process started
 *   a timer or a listener   the leader has that timer or listener too, and so makes the call itself
 *     between two leaders   a call from it has run in this term
 *   a handler of a message  the leader has made a call for an equal message, which excuses one call of each node
 */
import { inBackground, pause, type Runtime } from '../../ports/runtime.js';
import type { TimerKind } from '../call-origin.js';

/** A timer or a listener, by a name that is the same on all nodes. */
export interface Source {
  readonly kind: TimerKind | 'decorated' | 'listener' | 'message';
  readonly name: string;
  /** The event or the message that the listener has got. */
  readonly subject?: string;
}

/** The leader's own call from a source may come so much later than that of a follower, in milliseconds. */
const LATE_MS = 2_000;
/** It may have come so much earlier, from a timer that has deleted itself since. In milliseconds. */
const EARLY_MS = 30_000;
const SOURCES_MAX = 1_000;

interface LastCall {
  /** The term of the last run for the source. */
  readonly token: number;
  /** The monotonic time at which the source last made a call on this node. */
  readonly calledAt: number;
  /** The number of its recent calls on this node, and how many of them each other node has repeated. */
  readonly count: number;
  readonly repeats: Map<string, number>;
}

export const nameSource = ({ kind, name, subject = '' }: Source): string => `${kind} ${name} ${subject}`;

export class RepeatedCalls {
  private readonly calls = new Map<string, LastCall>();

  constructor(
    private readonly hasSource: (source: Source) => boolean,
    private readonly closing: AbortSignal,
    private readonly runtime: Runtime,
  ) {}

  /** The leader runs a call from its own source. */
  noteOwnCall(source: Source, token: number): void {
    const { count = 0, repeats = new Map<string, number>() } = this.findRecentCall(source) ?? {};
    this.note(source, { token, calledAt: this.runtime.mono(), count: count + 1, repeats });
  }

  /** Waits for the leader's own call, if only that can tell whether this one is a repetition. `isOfTerm`: it was made in this term. */
  awaitOwnCall(source: Source, isOfTerm: boolean, from: string): Promise<void> | undefined {
    const mayCome = isOfTerm ? source.subject !== undefined && !this.makesCall(source, from) : true;
    return mayCome ? pause(LATE_MS, this.closing, inBackground(this.runtime)) : undefined;
  }

  /** Returns true if a call that has waited or comes from another node must run in the term with this token. */
  admit(source: Source, token: number, isOfTerm: boolean, from: string, isOwn: boolean): boolean {
    const last = this.calls.get(nameSource(source));
    if (isOfTerm ? !isOwn && this.makesCall(source, from) : last?.token === token) {
      if (source.kind === 'message') last?.repeats.set(from, (last.repeats.get(from) ?? 0) + 1);
      return false;
    }
    if (isOwn) this.noteOwnCall(source, token);
    else this.note(source, { calledAt: -Infinity, count: 0, repeats: new Map(), ...last, token });
    return true;
  }

  private makesCall(source: Source, from: string): boolean {
    const last = this.findRecentCall(source);
    if (last === undefined) return this.hasSource(source);
    return source.kind !== 'message' || (last.repeats.get(from) ?? 0) < last.count;
  }

  private findRecentCall(source: Source): LastCall | undefined {
    const last = this.calls.get(nameSource(source));
    return last && this.runtime.mono() < last.calledAt + EARLY_MS ? last : undefined;
  }

  private note(source: Source, call: LastCall): void {
    const { calls } = this;
    calls.delete(nameSource(source));
    calls.set(nameSource(source), call);
    if (calls.size > SOURCES_MAX) calls.delete(calls.keys().next().value ?? '');
  }
}
