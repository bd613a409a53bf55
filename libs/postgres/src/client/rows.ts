/** Results of statements, whose format depends on the client. */
import { isRecord } from '@nest-cluster/core/engine';

/** The columns in the order of the statement. Clients may rename them. */
export type Row = readonly unknown[];

export function rowsOf(result: unknown): readonly Row[] {
  const rows: unknown = isRecord(result) ? result['rows'] : result;
  if (!Array.isArray(rows)) throw new Error('the client for PostgreSQL returned no rows');
  return rows.map((row: unknown) => (Array.isArray(row) ? row : isRecord(row) ? Object.values(row) : []));
}
