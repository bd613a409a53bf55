/** Changes files as a faulty disk would. */
import { readFileSync, writeFileSync } from 'node:fs';

/** Even steps cut the file, and odd ones change a bit. Half of the offsets are in the first bytes of a page, where its structure is. */
export function harm(path: string, step: number, steps: number): void {
  const bytes = readFileSync(path);
  const spread = Math.floor((bytes.length * step) / steps);
  const at = Math.min(
    bytes.length - 1,
    step % 4 < 2 ? spread : spread - (spread % 4_096) + ((step >> 2) % 24),
  );
  if (step % 2 === 1) bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << (step % 7)), at);
  writeFileSync(path, step % 2 === 0 ? bytes.subarray(0, at) : bytes);
}
