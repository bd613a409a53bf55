import type { StoreEngine } from '@nest-cluster/core';

/** Writes an entry in any case; null deletes it. Resolves with the new revision. */
export async function replace(engine: StoreEngine, key: string, bytes: Buffer | null): Promise<number> {
  const signal = AbortSignal.timeout(30_000);
  for (;;) {
    const expected = (await engine.read(key, signal))?.revision ?? 'absent';
    const result = await engine.write({ key, bytes, expected }, signal);
    if (result.type === 'written') return result.revision;
  }
}
