/**
 * An engine that begins a new era may have lost locks that nodes still hold. A grant therefore counts only in an era for which the
 * gate is open (G2). The first node that has known the era for `LOCK_TRUST_MS` opens it, and stores that for all others.
 *
 *   state      the stored gate is of this era   it is not   an answer has another era
 *   checking   open                             closed
 *   closed     open                             closed
 *   open                                                    checking
 */
import { outlasting, type Instant } from '../../instant.js';
import { ENGINE_RETRY_MS, type EntryWrite, type Era, type Versioned } from '../entry.js';
import { LOCK_TRUST_MS, POLL_MS } from './lock-record.js';

/** The content of the entry of the gate. */
export interface GateRecord {
  /** The era in which grants count. */
  readonly era: Era;
  /** Lifts the revisions of this era to the time in microseconds, so tokens grow even if revisions begin again. */
  readonly offset: number;
}

/** The results of requests, which were sent in this order. */
export interface GateSurvey {
  /** Undefined if no node has opened a gate, or if the engine has lost it. */
  readonly gate: Versioned<GateRecord> | undefined;
  /** The latest revision of the locks, and their era. */
  readonly head: { readonly revision: number; readonly era?: Era };
  /** The engine's clock in microseconds, if its revisions follow that. Only needed without a gate of this era. */
  readonly clock?: number | undefined;
  /** Time for which the engine is known to have lost nothing, in milliseconds. Only needed without a gate. */
  readonly intactMs: number;
}

/** The driver executes the write, if there is one, and then makes a survey. */
export interface GateRequest {
  readonly type: 'surveyGate';
  /** Opens the gate. */
  readonly write: EntryWrite<GateRecord> | undefined;
}

/** Key of the entry of the gate. */
export const GATE_KEY = 'gate';

export class Gate {
  state: { readonly type: 'checking' | 'closed' } | ({ readonly type: 'open' } & GateRecord) = {
    type: 'checking',
  };
  surveyAt = 0;
  /** The largest offset that this node has read. */
  private lastOffset = 0;
  private wasOpen = false;
  private known: { readonly era: Era; readonly opensAt: number } | undefined;
  /** Wall clock before the last survey. */
  private askedAt = 0;

  constructor(private readonly send: (request: GateRequest) => void) {}

  /** Also true from the first answer of a new era, because that may already show the loss of a lock. */
  get isClosed(): boolean {
    return this.state.type === 'closed' || (this.state.type === 'checking' && this.wasOpen);
  }

  /** A node that has not seen the last era end cannot know how old this one is. It may have begun days ago. */
  get isClosedInDoubt(): boolean {
    return this.state.type === 'closed' && !this.wasOpen;
  }

  tick(now: Instant): void {
    if (now.mono >= this.surveyAt) this.beginSurvey(undefined, now);
  }

  observeEra(era: Era, now: Instant): void {
    if (this.state.type !== 'open' || this.state.era === era) return;
    this.wasOpen = true;
    this.state = { type: 'checking' };
    this.beginSurvey(undefined, now);
  }

  /** Undefined: a request failed. */
  takeSurvey(survey: GateSurvey | undefined, now: Instant): void {
    if (survey === undefined) {
      this.surveyAt = now.mono + ENGINE_RETRY_MS;
      return;
    }
    const { gate, head, intactMs } = survey;
    const { era } = head;
    this.lastOffset = Math.max(this.lastOffset, gate?.content.offset ?? 0);
    if (this.known === undefined || this.known.era !== era) {
      // A node that knew an earlier era has seen the loss, whatever the engine says.
      const passedMs = gate === undefined && this.known === undefined ? intactMs : 0;
      this.known = { era, opensAt: now.mono + outlasting(LOCK_TRUST_MS) - passedMs };
    }
    if (gate !== undefined && gate.content.era === era) this.state = { type: 'open', ...gate.content };
    else if (now.mono < this.known.opensAt) {
      this.state = { type: 'closed' };
      this.surveyAt = Math.min(this.known.opensAt, now.mono + POLL_MS);
    } else {
      const offset = this.chooseOffset(survey);
      const expected = gate?.revision ?? 'absent';
      this.beginSurvey({ type: 'write', key: GATE_KEY, content: { era, offset }, expected, era }, now);
    }
  }

  /**
   * If revisions follow a clock, the next one is not near the latest one. The time between them must not become part of the offset, or
   * tokens would run ahead of the clock, and fall when the offset is lost. Releases up to 0.3.0 have stored such offsets, so those stay.
   */
  private chooseOffset({ gate, head, clock }: GateSurvey): number {
    const earlier = clock === undefined ? (gate?.content.offset ?? 0) : this.lastOffset;
    const revision = Math.max(head.revision, clock ?? 0);
    return Math.max(earlier, Math.floor(this.askedAt) * 1_000 - revision);
  }

  private beginSurvey(write: GateRequest['write'], now: Instant): void {
    this.surveyAt = Infinity;
    this.askedAt = now.wall;
    this.send({ type: 'surveyGate', write });
  }
}
