/** The last events of each kind, as lines of text. */
import type { StreamedEvent } from './event-source.js';
import { describeEvent } from './event-text.js';

type Kind = 'cluster' | 'problem' | 'job' | 'operator' | 'store';

interface Line {
  readonly id: number;
  readonly at: number;
  readonly kind: Kind;
  readonly text: string;
}

/** Maximum number of lines of each kind. */
const SHOWN = 200;
/** Two nodes that report the same within this time mean one event, in milliseconds. */
const SAME_MS = 2_000;
const OF_ENTRIES = ['storeWritten', 'storeDeleted', 'groupJoined', 'groupLeft'];
/** The node that wins also gets the change of the leader. */
const TOLD_TWICE = ['leadershipAcquired', 'electionAcquired'];
const PROBLEMS = ['partitionDetected', 'decisionsLost', 'nameTaken', 'messagesMissed'];

export class EventLog {
  private readonly lines: Record<Kind, Line[]> = {
    cluster: [],
    problem: [],
    job: [],
    operator: [],
    store: [],
  };
  private lastId = 0;
  private lastAt = 0;
  /** The events after this time must be taken from the history, because no stream has brought them. */
  private gapSince: number | undefined = 0;
  /** For screen readers, which announce no events about entries. */
  spoken = '';

  get hasGap(): boolean {
    return this.gapSince !== undefined;
  }

  add(event: StreamedEvent): void {
    if (TOLD_TWICE.includes(event.type)) return;
    const line = { id: ++this.lastId, at: event.at, kind: kindOf(event), text: describeEvent(event) };
    const lines = this.lines[line.kind];
    // An event from the history is older than those that the stream has brought.
    lines.splice(lines.findLastIndex(({ at }) => at <= line.at) + 1, 0, line);
    if (lines.length > SHOWN) lines.shift();
    if (event.type !== 'page') this.lastAt = Math.max(this.lastAt, event.at);
    if (line.kind !== 'store') this.spoken = line.text;
  }

  note(text: string): void {
    this.add({ type: 'page', at: Date.now(), text });
  }

  noteGap(): void {
    this.gapSince ??= this.lastAt;
  }

  fillGap(history: readonly unknown[]): void {
    const { gapSince = Infinity } = this;
    const isKnown = (event: StreamedEvent): boolean =>
      this.lines[kindOf(event)].some(
        ({ at, text }) => Math.abs(at - event.at) < SAME_MS && text === describeEvent(event),
      );
    this.gapSince = undefined;
    for (const event of (history as StreamedEvent[]).filter((each) => each.at >= gapSince && !isKnown(each)))
      this.add(event);
  }

  /** The newest comes first. */
  listLines(): readonly Line[] {
    return Object.values(this.lines)
      .flat()
      .sort((one, other) => other.at - one.at || other.id - one.id);
  }
}

export function isOfEntry({ type }: StreamedEvent): boolean {
  return OF_ENTRIES.includes(type);
}

function kindOf(event: StreamedEvent): Kind {
  if (event.type === 'managementAction') return 'operator';
  if (isOfEntry(event)) return 'store';
  if (event.type.startsWith('cron')) return 'job';
  if (event.type === 'messagesMissed' && event['missed'] === 0) return 'cluster';
  return PROBLEMS.includes(event.type) || event['reason'] === 'failed' || event['state'] === 'red'
    ? 'problem'
    : 'cluster';
}
