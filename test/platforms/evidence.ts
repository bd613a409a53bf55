/** Keeps what a failed setup has logged, because the test removes its containers. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './applications.js';
import type { Witness } from './witness/witness.js';

export async function keepEvidence(
  name: string,
  witness: Witness | undefined,
  outputs: readonly Promise<string>[],
): Promise<void> {
  const texts = await Promise.all(outputs.map((output) => output.catch(String)));
  const folder = join(ROOT, 'test-results/platforms');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, `${name}.log`), texts.join('\n\n'));
  writeFileSync(
    join(folder, `${name}.jsonl`),
    witness?.notes.map((note) => JSON.stringify(note)).join('\n') ?? '',
  );
}
