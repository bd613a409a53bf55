/**
 * Which handlers have had large data (Q16). The size of a row is known only after the read, so requests ask for fewer rows of these
 * handlers. A mark in the store tells all nodes, also those that start after the writer has gone. It stays, because an open transaction may
 * still add such a row.
 */
import type { DueQuery } from '../../../backend/schedule-index.js';
import { bytesOfValue } from '../engine-records.js';
import { encoded } from '../keys-and-encoding.js';
import type { ReservedStore } from '../../../backend/mirrored-store.js';

const MARK_PREFIX = 'large-data:';
/** Most rows of such handlers in one batch. */
export const LARGE_ROWS_MAX = 64;
/** Hosted engines allow 10 MB for a reply. A row may have the largest data twice, and base64 adds a third. */
export const REPLY_ROWS_MAX = 12;
export const REPLY_BYTES_MAX = 6 * 1024 * 1024;

export class LargeHandlers {
  private readonly marked = new Set<string>();
  /** The handlers whose marks this node is writing. */
  private readonly marking = new Set<string>();

  constructor(private readonly engine: Pick<ReservedStore, 'reserved' | 'writeReserved'>) {
    engine.reserved.subscribe((key, entry) => {
      if (key.startsWith(MARK_PREFIX)) this.marked[entry ? 'add' : 'delete'](key.slice(MARK_PREFIX.length));
    });
  }

  /** Undefined stands for any handler. */
  has(handler: string | undefined): boolean {
    const { marked, marking } = this;
    return handler === undefined
      ? marked.size + marking.size > 0
      : marked.has(handler) || marking.has(handler);
  }

  /** Nothing waits for the mark, because transactions may have taken all connections. After a failure, the next large row repeats it. */
  markHandler(handler: string): void {
    if (this.has(handler)) return;
    this.marking.add(handler);
    void this.engine
      .writeReserved(MARK_PREFIX + handler, bytesOfValue(encoded({})), 'absent')
      .catch(() => undefined)
      .then(() => this.marking.delete(handler));
  }

  limitRows(handler: string | undefined, limit: number): number {
    return this.has(handler) ? Math.min(limit, LARGE_ROWS_MAX) : limit;
  }

  /** Shares the rows of one request among its queries for such handlers. */
  limitQueries(queries: readonly DueQuery[]): readonly DueQuery[] {
    const share = Math.ceil(
      LARGE_ROWS_MAX / queries.filter(({ handler, limit }) => limit > 1 && this.has(handler)).length,
    );
    return queries.map((query) =>
      this.has(query.handler) ? { ...query, limit: Math.min(query.limit, share) } : query,
    );
  }

  /** Splits the ids of a read into those of its requests. */
  splitIds(ids: readonly string[]): readonly (readonly string[])[] {
    const parts: string[][] = [[]];
    let count = 0;
    for (const id of ids) {
      if (this.has(id.slice(0, id.indexOf('/'))) && count++ === REPLY_ROWS_MAX * parts.length) parts.push([]);
      parts.at(-1)?.push(id);
    }
    return parts;
  }
}
