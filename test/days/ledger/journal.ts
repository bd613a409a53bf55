/** The notes of a day, and the questions that several rules ask of them. */
import type { Fact, Note, Verb } from '../story/notes.js';
import { describeFields, type Story } from '../story/story.js';

/** A call that was refused or never answered may still take effect at any time, so its `doneAt` is `Infinity`. So is that of one which the engine may have lost. */
export type Request = Note<'called'> & { readonly doneAt: number; readonly result: unknown };

export type Span = readonly [from: number, to: number];

/** A process that continues after a block needs a moment to run its timers. */
const WAKING_MS = 100;

export class Journal {
  readonly notes: Note[] = [];
  readonly outcomes = new Map<number, Note<'answered' | 'refused'>>();
  private readonly byType = new Map<Fact['type'], Note[]>();

  constructor(readonly story: Story) {}

  get morning(): number {
    return this.list('morning')[0]?.at ?? Infinity;
  }

  get evening(): number {
    return this.list('evening')[0]?.at ?? Infinity;
  }

  get end(): number {
    return this.notes.at(-1)?.at ?? 0;
  }

  /** The processes that still run. */
  get survivors(): Note<'launched'>[] {
    return this.list('launched').filter(({ pid }) => this.findExit(pid) === Infinity);
  }

  add(note: Note): void {
    const alike = this.byType.get(note.type) ?? [];
    this.byType.set(note.type, alike);
    // The notes of real processes arrive out of order.
    for (const notes of [this.notes, alike])
      notes.splice(notes.findLastIndex(({ at }) => at <= note.at) + 1, 0, note);
    if (note.type === 'answered' || note.type === 'refused') this.outcomes.set(note.id, note);
  }

  list<Type extends Fact['type']>(type: Type, pid?: number): readonly Note<Type>[];
  list(type: Fact['type'], pid?: number): readonly Note[] {
    const notes = this.byType.get(type) ?? [];
    return pid === undefined ? notes : notes.filter((note) => note.pid === pid);
  }

  listRequests(...verbs: readonly Verb[]): Request[] {
    return this.list('called')
      .filter(({ verb }) => verbs.includes(verb))
      .map((call) => {
        const outcome = this.outcomes.get(call.id);
        const answer = outcome?.type === 'answered' ? outcome : undefined;
        const doneAt = answer && !this.isForgotten(call.at, answer.at) ? answer.at : Infinity;
        return { doneAt, result: answer?.result, ...call };
      });
  }

  findExit(pid: number): number {
    return this.list('exited', pid)[0]?.at ?? Infinity;
  }

  /** When the process began to shut down, or crashed. */
  findStop(pid: number): number {
    return this.list('stopping', pid)[0]?.at ?? this.findExit(pid);
  }

  findGreen(pid: number): number {
    return this.list('status').find((note) => note.pid === pid && note.state === 'green')?.at ?? Infinity;
  }

  /** What this build has mended is not asked of the former release. */
  isFormer(pid: number): boolean {
    return this.list('launched', pid).some(({ isFormer }) => isFormer);
  }

  hadFormer(from: number, to: number): boolean {
    return this.list('launched').some(
      ({ isFormer, at, pid }) => isFormer && at <= to && this.findExit(pid) >= from,
    );
  }

  /** Whether the engine has lost the writes of some time of the span. */
  isForgotten(from: number, to: number): boolean {
    return this.list('forgot').some(({ since, at }) => since <= to && at >= from);
  }

  /** Whether the process is blocked, or has only just continued. */
  isWaking(pid: number, time: number): boolean {
    return this.was('blocked', time - WAKING_MS, time, pid);
  }

  listDisturbances(from: number, to: number): Note<'disturbed'>[] {
    return this.list('disturbed').filter(({ at, until }) => at <= to && until >= from);
  }

  /** Whether this process, or any, was in that condition at some time of the span. */
  was(type: 'blocked' | 'disturbed' | 'troubled', from: number, to: number, pid?: number): boolean {
    return this.list(type, pid).some(({ at, until }) => at <= to && until >= from);
  }

  describeNotes(): string[] {
    return this.notes.map(({ at, pid, ...fact }) => this.describe({ at, pid, ...fact }));
  }

  /** Times are shown as seconds since the start of the day. */
  describe(fields: object): string {
    const start = this.notes[0]?.at ?? 0;
    return describeFields(fields).replace(/\b\d{13}\b/g, (time) => String((Number(time) - start) / 1_000));
  }
}

/** Derives something from a journal again only when that has new notes. */
export function remember<Value>(derive: (journal: Journal) => Value): (journal: Journal) => Value {
  const known = new WeakMap<Journal, { readonly length: number; readonly value: Value }>();
  return (journal) => {
    const { length } = journal.notes;
    let last = known.get(journal);
    if (last?.length !== length) known.set(journal, (last = { length, value: derive(journal) }));
    return last.value;
  };
}

export function overlaps(spans: readonly Span[], from: number, to = from): boolean {
  return spans.some(([start, end]) => start <= to && from <= end);
}

export function groupBy<Item>(items: readonly Item[], keyOf: (item: Item) => string): Map<string, Item[]> {
  const groups = new Map<string, Item[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (groups.get(key)?.push(item) === undefined) groups.set(key, [item]);
  }
  return groups;
}
