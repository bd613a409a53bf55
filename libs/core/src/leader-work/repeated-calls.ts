/**
 * The leader's judgement of the calls that all replicas make, where one process would make one (L14).
 *
 *   a call from             runs unless
 *   a bootstrap hook        that call of another start has run since its process started
 *   a timer or a listener   the leader has that timer or listener too, or its own has fired since the follower's was set up
 *     between two leaders   a call from it has run in this term
 *     on the leader         such a call of a follower has run in its place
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

/** A new leader's own tick or event may come so much later than a call from it that has waited for that leader, in milliseconds. */
const LATE_MS = 2_000;
const SOURCES_MAX = 1_000;

export const nameSource = ({ kind, name, subject = '' }: Source): string => `${kind} ${name} ${subject}`;

interface LastRun {
  readonly token: number;
  /** The run takes the place of the leader's next call from a firing up to this one, however long that firing takes. */
  readonly lastFiring: number;
}

export class RepeatedCalls {
  private readonly runs = new Map<string, LastRun>();

  constructor(
    private readonly closing: AbortSignal,
    private readonly runtime: Runtime,
  ) {}

  /** The leader runs a call from this source, in the term with this token. */
  noteRun(source: Source, token: number, lastFiring = 0): void {
    const { runs } = this;
    runs.delete(nameSource(source));
    runs.set(nameSource(source), { token, lastFiring });
    if (runs.size > SOURCES_MAX) runs.delete(runs.keys().next().value ?? '');
  }

  hasRun(source: Source, token: number): boolean {
    return this.runs.get(nameSource(source))?.token === token;
  }

  /** Notes a call of the leader itself. Returns false if that of a follower has run in its place. */
  admitOwnCall(source: Source, token: number, firing: number): boolean {
    const last = this.runs.get(nameSource(source));
    this.noteRun(source, token);
    return last?.token !== token || firing > last.lastFiring;
  }

  /** For a call from before this term, only the leader's own call can tell whether it is a repetition. */
  awaitOwnCall(): Promise<void> {
    return pause(LATE_MS, this.closing, inBackground(this.runtime));
  }
}
