/**
 * The leader's judgement of the calls that all replicas make, where one process would make one (L14).
 *
 *   a call from             runs unless
 *   a bootstrap hook        that call of another start has run since its process started
 *   a timer or a listener   the leader has that timer or listener too, or its own has fired since the follower's was set up
 *     between two leaders   a call from it has run in this term
 */
import type { Publication } from '../channels/bus/publications.js';
import { inBackground, pause, type Runtime } from '../support/runtime.js';
import type { TimerKind } from '../methods/call-origin.js';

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

export const nameSource = ({ kind, name, subject = '' }: Source): string => `${kind} ${name} ${subject}`;

export class RepeatedCalls {
  /** The term of the last run for each source. */
  private readonly tokens = new Map<string, number>();

  constructor(
    private readonly closing: AbortSignal,
    private readonly runtime: Runtime,
  ) {}

  /** The leader runs a call from this source, in the term with this token. */
  noteRun(source: Source, token: number): void {
    const { tokens } = this;
    tokens.delete(nameSource(source));
    tokens.set(nameSource(source), token);
    if (tokens.size > SOURCES_MAX) tokens.delete(tokens.keys().next().value ?? '');
  }

  hasRun(source: Source, token: number): boolean {
    return this.tokens.get(nameSource(source)) === token;
  }

  /** For a call from before this term, only the leader's own call can tell whether it is a repetition. */
  awaitOwnCall(): Promise<void> {
    return pause(LATE_MS, this.closing, inBackground(this.runtime));
  }
}
