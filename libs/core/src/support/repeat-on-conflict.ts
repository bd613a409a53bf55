/** A conditional write that begins again from the value that has defeated it. */

export interface Attempted<Stored> {
  readonly type: 'done' | 'conflict';
  /** What is stored after the attempt. */
  readonly register: Stored;
}

/**
 * Calls `write` with `known`, and after each conflict with what is stored then. `write` returns undefined if nothing is left to write.
 * Resolves with its last result, which is a conflict only if all attempts were.
 */
export async function repeatOnConflict<Stored>(
  attemptsMax: number,
  known: Stored,
  write: (stored: Stored) => Promise<Attempted<Stored> | undefined> | undefined,
): Promise<Attempted<Stored> | undefined> {
  let last = await write(known);
  for (let attempts = 1; last?.type === 'conflict' && attempts < attemptsMax; attempts++)
    last = await write(last.register);
  return last;
}
