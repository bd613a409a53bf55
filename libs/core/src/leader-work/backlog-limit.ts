/** Bounds a full backlog. It keeps the latest event of each subject, and the store bounds the keys that exist, so only others are shed. */
import { Overflow, type Standing } from '../node/events/overflow.js';
import { BYTES_MAX, type Backlog } from '../leadership/backlog.js';
import type { Entry } from './backlog-exchange.js';
import { GONE, LOCAL, type Subjects } from './subjects.js';

export class BacklogLimit {
  private readonly overflow = new Overflow();
  private sweepBytes = 2 * BYTES_MAX;

  constructor(
    private readonly backlog: Backlog<Entry>,
    private readonly subjects: Subjects,
  ) {}

  /** Returns the number of events that it has dropped. */
  shed(): number {
    const { backlog } = this;
    const { size } = backlog;
    const listLatest = (): Iterable<Entry> => backlog.listLatest();
    for (const entry of this.overflow.findSurplus(size, listLatest, (each) => this.judge(each)))
      backlog.finish(entry);
    if (backlog.bytes < BYTES_MAX) this.sweepBytes = 2 * BYTES_MAX;
    if (backlog.bytes >= this.sweepBytes) {
      for (const entry of listLatest())
        if (backlog.bytes >= BYTES_MAX && this.judge(entry) === 'outdated') backlog.finish(entry);
      this.sweepBytes = 1.25 * backlog.bytes + BYTES_MAX;
    }
    return size - backlog.size;
  }

  private judge({ subject, version }: Entry): Standing {
    if (this.backlog.hasTaken(subject)) return 'current';
    if (version.startsWith(GONE)) return 'end';
    return version !== LOCAL && this.subjects.readVersion(subject) === GONE ? 'outdated' : 'current';
  }
}
