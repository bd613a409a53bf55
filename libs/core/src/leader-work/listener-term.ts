/** Empties the backlog of one listener in one term (L11). An event that breaks off leaders waits, and is then given up (L19). */
import { ClusterError } from '@nest-cluster/protocol';
import { untilAborted } from '../support/abort.js';
import { inBackground, onGrid, type Cancel, type Runtime } from '../support/runtime.js';
import { maskKey } from '../support/secret-keys.js';
import type { ClusterClock } from '../coordination/cluster-clock.js';
import type { Backlog } from '../leadership/backlog.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import type { TermEvent } from '../leadership/task.js';
import { settlesWithin } from '../support/with-timeout.js';
import { BREAKS_MAX, BYTES_MAX, measureItem, WAIT_MS, type Call, type Suspect } from './attempt-record.js';
import type { Attempts } from './attempts.js';
import { ANSWER_MS, type BacklogExchange, type Entry } from './backlog-exchange.js';
import { BlockWatch } from './block-watch.js';
import type { Position } from './position.js';
import { keyOfSubject, LOCAL, type EventChange, type Subjects } from './subjects.js';

/** The position is stored at this interval, if it has moved. In milliseconds. */
const SAVE_MS = 5_000;
/** After the last break, its leader has this time to withdraw it, in milliseconds. */
const APPEAL_MS = 5_000;
/** Each call is named by a write of its own while at most so many events wait. A break counts for all calls that one write names. */
const SINGLE_MAX = 64;
/** The calls of one write take about so many milliseconds together. */
const BATCH_MS = 20;
/** After the call of a suspect, the others wait so long, or an error that it has left behind would be their last break. In milliseconds. */
const APART_MS = 5 * BATCH_MS;
/** A write that takes this time, in milliseconds, names the largest part of the backlog. A faster one names less. */
const SLOW_WRITE = { ms: 25, share: 1 / 4 } as const;

export interface TermOwner {
  readonly backlog: Backlog<Entry>;
  readonly exchange: BacklogExchange;
  readonly attempts: Attempts;
  readonly position: Position;
  readonly election: NodeLeadership;
  readonly clock: ClusterClock;
  readonly runtime: Runtime;
  readonly subjects: Subjects;
  /** Replays what the position owes, if this node has the store. */
  openPosition(term: AbortSignal): Promise<void>;
  /** Resolves with false if the term has refused or broken off the call. */
  handle(entry: Entry, term: AbortSignal): Promise<boolean>;
  reportFailure(error: Error, entry: Entry): void;
  /** Puts an event that was given up back into the backlog. Returns false if no decorator selects it. */
  restore(change: EventChange): boolean;
}

export class ListenerTerm {
  private readonly blocks: BlockWatch;
  /** The calls of the present batch that have finished. */
  private finished: Call[] = [];
  private calling: Entry | undefined;
  /** The call in which the event loop was blocked when the term ended. */
  private blocked: Entry | undefined;
  private callMs = Infinity;
  private writeMs = 0;
  /** The monotonic time before which no suspect is called. */
  private nextSuspectAt = -Infinity;
  private keeping: Promise<void> | undefined;
  private endWait: (() => void) | undefined;

  constructor(
    private readonly owner: TermOwner,
    private readonly term: Pick<TermEvent, 'signal' | 'token'>,
  ) {
    this.blocks = new BlockWatch(owner.runtime);
  }

  async run(): Promise<void> {
    const { backlog, attempts, runtime } = this.owner;
    const { signal } = this.term;
    signal.addEventListener('abort', () => this.noteEnd(), { once: true });
    await attempts.beginTerm(signal);
    const cancelSaves = onGrid(SAVE_MS, () => this.keepPosition(), inBackground(runtime));
    this.keepPosition();
    while (!signal.aborted) {
      const waitMs = this.reviewSuspects();
      const batch = this.takeBatch();
      await (batch.length > 0 ? this.handleBatch(batch) : this.awaitWork(waitMs));
      backlog.release();
    }
    cancelSaves();
    await this.leaveState();
  }

  /** The backlog or the suspects have changed. */
  wake(): void {
    this.endWait?.();
  }

  /** Opens the position, or stores it. The next call repeats what fails. */
  keepPosition(): void {
    const { owner, term } = this;
    const { attempts, position } = owner;
    const keep = async (): Promise<void> => {
      // A replayed entry may be a suspect.
      if (!position.isOpen && attempts.isLoaded)
        await owner.openPosition(term.signal).then(() => this.wake());
      if (position.isOpen)
        await attempts.tidy(
          () => position.save(),
          () => this.endWait !== undefined,
        );
    };
    if (term.signal.aborted) return;
    this.keeping ??= keep()
      .catch(() => undefined)
      .finally(() => (this.keeping = undefined));
  }

  private async awaitWork(ms: number): Promise<void> {
    let cancel: Cancel | undefined;
    await new Promise<void>((resolve) => {
      this.endWait = resolve;
      if (ms < Infinity) cancel = this.owner.runtime.background(ms, resolve);
    });
    this.endWait = undefined;
    cancel?.();
  }

  /** Ends the events whose attempts are over. Returns the time after which the next wait ends, in milliseconds. */
  private reviewSuspects(): number {
    const { attempts } = this.owner;
    let nextMs = Infinity;
    for (const suspect of attempts.suspects.values()) {
      const waitMs = this.reviewSuspect(suspect);
      if (waitMs > 0) nextMs = Math.min(nextMs, waitMs);
    }
    return nextMs;
  }

  private reviewSuspect(suspect: Suspect): number {
    const { attempts, backlog } = this.owner;
    const { subject, version, terms, state } = suspect;
    this.restoreEvent(suspect);
    const [broken, latest] = [backlog.find(subject, version), backlog.findLatest(subject)];
    if (latest === undefined) return 0;
    if (state === 'finished') {
      if (broken) this.finishEntry(broken);
      attempts.clear(subject);
      return 0;
    }
    if (terms.length < BREAKS_MAX) backlog.keepLatest(subject);
    else if (broken || state === 'open') {
      const appealMs = this.measureWait(suspect, APPEAL_MS);
      if (appealMs > 0) return appealMs;
      this.owner.reportFailure(describeGivenUp(subject), broken ?? latest);
      attempts.noteGivenUp(subject, broken && this.owner.subjects.pack(broken.event));
      if (broken) this.finishEntry(broken);
    } else backlog.keepLatest(subject);
    return this.measureDelay(suspect);
  }

  /** A leader for which the event was given up has only been cut off. */
  private restoreEvent({ subject, version, state, event }: Suspect): void {
    const { attempts, backlog, subjects, position } = this.owner;
    // An open position shows that this node has the store, and so the value.
    if (state !== 'open' || !event || backlog.has(subject) || !position.isOpen) return;
    const built = subjects.unpack(event);
    if (!built || !this.owner.restore({ subject, version, ...built })) attempts.clear(subject);
  }

  private measureDelay(suspect: Suspect): number {
    return Math.max(this.measureWait(suspect, WAIT_MS), this.nextSuspectAt - this.owner.runtime.mono());
  }

  /** A clock that has gone back ends the wait. */
  private measureWait({ at }: Suspect, ms: number): number {
    const passedMs = this.owner.clock.now() - at;
    return passedMs < -WAIT_MS ? 0 : ms - passedMs;
  }

  /** A suspect is named alone, so that no other event shares its next break. */
  private takeBatch(): Entry[] {
    const { backlog, attempts } = this.owner;
    const { suspects } = attempts;
    const first = backlog.take((subject) => {
      const suspect = suspects.get(subject);
      return suspect !== undefined && this.mustWait(suspect);
    });
    if (first === undefined || suspects.has(first.subject)) return first ? [first] : [];
    const batch = [first];
    const share = Math.max(1 / SINGLE_MAX, SLOW_WRITE.share * Math.min(1, this.writeMs / SLOW_WRITE.ms));
    const size = backlog.size > SINGLE_MAX ? Math.min(backlog.size * share, BATCH_MS / this.callMs) : 1;
    for (let bytes = 0; batch.length + 1 <= size && bytes < BYTES_MAX.running;) {
      const next = backlog.take((subject) => suspects.has(subject));
      if (next === undefined) break;
      bytes += measureItem(callOf(next));
      batch.push(next);
    }
    return batch;
  }

  /** The time may have passed since the review, which alone gives an event up. */
  private mustWait(suspect: Suspect): boolean {
    const { subject, version, terms, state } = suspect;
    const isSpent = state === 'open' || this.owner.backlog.find(subject, version) !== undefined;
    return this.measureDelay(suspect) > 0 || (terms.length >= BREAKS_MAX && isSpent);
  }

  private async handleBatch(batch: readonly Entry[]): Promise<void> {
    const { backlog, attempts, runtime } = this.owner;
    const { signal } = this.term;
    this.finished = [];
    const namedAt = runtime.mono();
    await attempts.nameCalls(batch.filter(({ version }) => version !== LOCAL).map(callOf));
    const since = runtime.mono();
    this.writeMs = since - namedAt;
    for (const entry of batch) {
      if (signal.aborted) return;
      // The record may have arrived since the batch was taken.
      const suspect = attempts.suspects.get(entry.subject);
      if (suspect && (batch.length > 1 || this.mustWait(suspect))) return;
      if (!backlog.includes(entry)) continue;
      if (!(await this.call(entry))) return untilAborted(new Promise<void>(() => undefined), signal);
      if (suspect) this.nextSuspectAt = runtime.mono() + APART_MS;
      this.finishEntry(entry);
      this.finished.push(callOf(entry));
      attempts.noteFinished(callOf(entry));
    }
    this.callMs = (runtime.mono() - since) / batch.length;
  }

  private async call(entry: Entry): Promise<boolean> {
    this.calling = entry;
    this.blocks.beginCall();
    const isDone = await this.owner.handle(entry, this.term.signal);
    this.blocks.endCall();
    // The end of the term may only be noticed after the call.
    if (isDone) this.calling = this.blocked = undefined;
    return isDone;
  }

  private finishEntry(entry: Entry): void {
    const { backlog, exchange, position } = this.owner;
    backlog.finish(entry);
    position.noteChange(entry.subject);
    if (entry.version !== LOCAL) exchange.addReceipt(entry);
  }

  /** The call may ignore its signal, and the process may end before it does. */
  private noteEnd(): void {
    if (!this.isHandover && this.blocks.wasBlocked) this.blocked = this.calling;
    void this.settleCalls();
    this.wake();
  }

  private get isHandover(): boolean {
    const { election } = this.owner;
    return election.holds(this.term.token) && !election.isSuspended;
  }

  private settleCalls(): Promise<void> {
    return this.owner.attempts.settle([...this.finished], this.blocked && callOf(this.blocked));
  }

  /** The lease is kept meanwhile, so that the next leader repeats nothing. */
  private async leaveState(): Promise<void> {
    const { exchange, attempts, position, runtime } = this.owner;
    if (this.isHandover) attempts.leaveReceipts(exchange.latestReceipts);
    const saved = Promise.allSettled([this.settleCalls(), this.isHandover && position.save(true)]);
    attempts.endTerm();
    position.close();
    await Promise.all([
      exchange.confirmReceipts(),
      this.isHandover && settlesWithin(2 * ANSWER_MS, saved, runtime),
    ]);
  }
}

function callOf({ subject, version }: Entry): Call {
  return [subject, version];
}

function describeGivenUp(subject: string): ClusterError {
  const key = keyOfSubject(subject);
  return new ClusterError(
    'CLUSTER_HANDLER_FAILED',
    `1 event${key === undefined ? '' : ` of ${maskKey(key)}`} is given up, because ${BREAKS_MAX} leaders have ended or blocked their event loop in its call`,
  );
}
