/** Verifies the example of a lease in a database in `docs/reference/extending.md`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { leadershipConformance } from '@nest-cluster/testing';
import { sqlLease } from '../../docs/sql-lease.js';

/** A table with one text for each key, and the three statements of the example. */
class Table {
  private readonly texts = new Map<string, string>();

  async query(sql: string, [key = '', text = '', known]: readonly string[]) {
    const stored = this.texts.get(key);
    if (sql.startsWith('select'))
      return { rows: stored === undefined ? [] : [{ text: stored }], rowCount: 0 };
    if (stored !== known) return { rows: [], rowCount: 0 };
    this.texts.set(key, text);
    return { rows: [], rowCount: 1 };
  }
}

it('is the code on the page', () => {
  const page = readFileSync(join(__dirname, '../../../docs/reference/extending.md'), 'utf8');
  const code = readFileSync(join(__dirname, '../../docs/sql-lease.ts'), 'utf8');
  expect(page).toContain(`\`\`\`ts\n${code}\`\`\``);
});

leadershipConformance('sqlLease', () => {
  const table = new Table();
  return { leaseMs: 1_500, candidate: () => sqlLease(table, 1_500) };
});
