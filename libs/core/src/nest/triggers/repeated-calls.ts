/**
 * The leader's judgement of the calls that all replicas make, where one process would make one (L14).
 *
 *   a call from             runs unless
 *   a bootstrap hook        that call of another start has run since its process started
 *   a timer or a listener   the leader has that timer or listener too, and so makes the call itself
 *     between two leaders   a call from it has run in this term
 */
import type { Publication } from '../../planes/index.js';
import { inBackground, pause, type Runtime } from '../../ports/runtime.js';
import { REMOVED_MS, type TimerKind } from '../call-origin.js';

/** A timer or a listener, by a name that is the same on all nodes. */
export interface Source {
  readonly kind: TimerKind | 'decorated' | 'listener' | 'message';
  readonly name: string;
  /** The type of the event or the topic of the message that the listener has got. */
  readonly subject?: string;
  readonly publication?: Publication;
}

/** A new leader's own call from a source may come so much later than one that has waited for that leader, in milliseconds. */
const LATE_MS = 2_000;
const SOURCES_MAX = 1_000;

interface LastCall {
  /** The term of the last run for the source. */
  readonly token: number;
  /** The monotonic time at which the source last made a call on this node. */
  readonly calledAt: number;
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
    this.note(source, { token, calledAt: this.runtime.mono() });
  }

  /** For a call from before this term, only the leader's own call can tell whether it is a repetition. */
  awaitOwnCall(): Promise<void> {
    return pause(LATE_MS, this.closing, inBackground(this.runtime));
  }

  /** Returns true if a call that has waited or comes from another node must run in the term with this token. `isOfTerm`: it was made in it. */
  admit(source: Source, token: number, isOfTerm: boolean, isOwn: boolean): boolean {
    const last = this.calls.get(nameSource(source));
    if (isOfTerm ? !isOwn && this.makesCall(source) : last?.token === token) return false;
    this.note(source, { token, calledAt: isOwn ? this.runtime.mono() : (last?.calledAt ?? -Infinity) });
    return true;
  }

  private makesCall(source: Source): boolean {
    if (this.hasSource(source)) return true;
    const isTimer = source.subject === undefined;
    const { calledAt = -Infinity } = this.calls.get(nameSource(source)) ?? {};
    return isTimer && this.runtime.mono() < calledAt + REMOVED_MS;
  }

  private note(source: Source, call: LastCall): void {
    const { calls } = this;
    calls.delete(nameSource(source));
    calls.set(nameSource(source), call);
    if (calls.size > SOURCES_MAX) calls.delete(calls.keys().next().value ?? '');
  }
}
