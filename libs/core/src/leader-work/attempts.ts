/** Keeps the stored attempts of one listener in step with the calls of this node (L19). If they cannot be stored, the calls go on. */
import { untilAborted } from '../support/abort.js';
import type { Cancel, Runtime } from '../support/runtime.js';
import { settlesWithin } from '../support/with-timeout.js';
import {
  addFinished,
  BYTES_MAX,
  clearSuspect,
  countBreaks,
  includesCall,
  keepLast,
  markGivenUp,
  NO_ATTEMPTS,
  readAttempts,
  settleTerm,
  type AttemptRecord,
  type Call,
  type Suspect,
} from './attempt-record.js';
import { recordKeyOf, type ListenerRecords } from './listener-records.js';
import { isUnique, type SentEvent } from './subjects.js';

/** Longest time for which calls wait for the record, in milliseconds. */
const PATIENCE_MS = 3_000;
const RETRY_MS = 1_000;
/** Most changes that wait while the record cannot be written. */
const AMENDMENTS_MAX = 1_024;

/** It may be applied more than once. */
type Amendment = (record: AttemptRecord) => AttemptRecord;

interface Term {
  readonly id: string;
  readonly signal: AbortSignal;
  named: readonly Call[];
  isLoaded: boolean;
}

export interface AttemptsOwner {
  hasReceipt(call: Call): boolean;
  /** The clock of the cluster. */
  readClock(): number;
  /** An earlier leader has finished these calls. */
  takeFinished(calls: readonly Call[]): void;
  /** The suspects may have changed. */
  review(): void;
}

export class Attempts {
  /** By subject. */
  suspects: ReadonlyMap<string, Suspect> = new Map();
  private readonly key: string;
  private record = NO_ATTEMPTS;
  /** The finished calls that no stored position covers yet. */
  private finished: Call[] = [];
  private readonly amendments: Amendment[] = [];
  private term: Term | undefined;
  private saving: Promise<void> = Promise.resolve();
  /** The save that has not begun yet. All callers share it. */
  private queued: Promise<void> | undefined;
  /** A write has failed. This node's copy may show it although no quorum has it. */
  private needsRead = false;
  private isStalled = false;
  private isClosed = false;
  private retry: Cancel | undefined;

  constructor(
    name: string,
    private readonly records: ListenerRecords,
    private readonly runtime: Runtime,
    private readonly owner: AttemptsOwner,
  ) {
    this.key = recordKeyOf('attempts', name);
    // An earlier leader may withdraw a break at any time.
    records.watch(this.key, () => void (this.term && this.suspects.size > 0 && this.save()));
  }

  get isLoaded(): boolean {
    return this.term?.isLoaded === true;
  }

  hasFinished(call: Call): boolean {
    return includesCall(this.finished, call);
  }

  /** Counts the breaks of the last leader. */
  beginTerm(signal: AbortSignal): Promise<void> {
    this.term = { id: this.runtime.id(), signal, named: [], isLoaded: false };
    this.isStalled = false;
    return this.awaitSave(signal);
  }

  /** Resolves when the next leader would know of these calls. */
  async nameCalls(calls: readonly Call[]): Promise<void> {
    const { term } = this;
    if (term === undefined) return;
    term.named = calls;
    await this.awaitSave(term.signal);
  }

  noteFinished(call: Call): void {
    if (isUnique(call[1]) && this.finished.push(call) > BYTES_MAX.finished / 8)
      this.finished = keepLast(this.finished, BYTES_MAX.finished);
    this.clear(call[0]);
  }

  clear(subject: string): void {
    if (this.suspects.has(subject)) this.amend((record) => clearSuspect(record, subject));
  }

  noteGivenUp(subject: string, event: SentEvent | undefined): void {
    this.amend((record) => markGivenUp(record, subject, event));
  }

  /** Forgets the finished calls once `cover` has stored a position for them, and the named ones if the listener is idle. */
  async tidy(cover: () => Promise<void>, isIdle: () => boolean): Promise<void> {
    const covered = new Set(this.finished);
    await cover();
    this.finished = this.finished.filter((call) => !covered.has(call));
    const { term, record } = this;
    if (term === undefined || !isIdle() || (term.named.length === 0 && record.finished.length === 0)) return;
    term.named = [];
    await this.save();
  }

  /** Tells the next leader what has become of the named calls. It is called when the term ends, and again when its last call has. */
  settle(finished: readonly Call[], blocked: Call | undefined): Promise<void> {
    const { term } = this;
    if (term?.named.length) this.amend((record) => settleTerm(record, term.id, finished, blocked));
    return this.queued ?? this.saving;
  }

  /** The next leader reads this record before its first call, while messages with these receipts may reach it later. */
  leaveReceipts(receipts: readonly Call[]): void {
    const calls = keepLast(
      receipts.filter(([, version]) => isUnique(version)),
      BYTES_MAX.finished,
    );
    if (calls.length > 0) this.amend((record) => addFinished(record, calls));
  }

  endTerm(): void {
    this.term = undefined;
    this.finished = [];
  }

  close(): void {
    this.isClosed = true;
    this.retry?.();
  }

  private amend(amendment: Amendment): void {
    if (this.amendments.push(amendment) > AMENDMENTS_MAX) this.amendments.shift();
    this.show(amendment(this.record));
    void this.save();
  }

  private show(record: AttemptRecord): void {
    this.record = record;
    if (record.suspects.length + this.suspects.size > 0)
      this.suspects = new Map(record.suspects.map((suspect) => [suspect.subject, suspect]));
  }

  private async awaitSave(signal: AbortSignal): Promise<void> {
    if (this.isStalled) return;
    const isInTime = await settlesWithin(PATIENCE_MS, untilAborted(this.save(), signal), this.runtime);
    this.isStalled ||= !isInTime;
  }

  /** Never rejects. A save that fails is repeated. */
  private save(): Promise<void> {
    return (this.queued ??= this.saving =
      this.saving.then(async () => {
        this.queued = undefined;
        this.retry?.();
        if (this.isClosed) return;
        try {
          await this.write();
          this.isStalled = this.needsRead = false;
        } catch {
          this.isStalled = this.needsRead = true;
          if (!this.isClosed) this.retry = this.runtime.background(RETRY_MS, () => void this.save());
        }
      }));
  }

  private async write(): Promise<void> {
    const term = this.term?.signal.aborted === false ? this.term : undefined;
    if (term === undefined && this.amendments.length === 0) return;
    if (this.needsRead || term?.isLoaded === false) await this.records.read(this.key);
    let applied: readonly Amendment[] = [];
    await this.records.change(this.key, (value) => {
      const stored = readAttempts(value);
      applied = [...this.amendments];
      const leader = term?.signal.aborted === false ? term : undefined;
      const next = applied.reduce(
        (record, amend) => amend(record),
        leader ? this.inherit(stored, leader) : stored,
      );
      this.show(leader ? this.addOwnCalls(next, leader) : next);
      return JSON.stringify(this.record) === JSON.stringify(stored) ? undefined : this.record;
    });
    this.amendments.splice(0, this.amendments.findLastIndex((each) => applied.includes(each)) + 1);
    this.owner.review();
  }

  private inherit(stored: AttemptRecord, term: Term): AttemptRecord {
    const { owner } = this;
    if (!term.isLoaded) {
      term.isLoaded = true;
      this.finished.unshift(...stored.finished);
      owner.takeFinished(stored.finished);
    }
    if (stored.running === null || stored.running.term === term.id) return stored;
    return countBreaks(stored, (call) => owner.hasReceipt(call), owner.readClock());
  }

  private addOwnCalls(record: AttemptRecord, { id, named }: Term): AttemptRecord {
    const running = named.length > 0 ? { term: id, calls: named } : null;
    return { ...record, running, finished: keepLast(this.finished, BYTES_MAX.finished) };
  }
}
