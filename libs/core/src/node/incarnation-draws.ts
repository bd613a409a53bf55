/** What a node draws for each of its incarnations (T1), in a mesh and on an engine. */
import { createHash } from 'node:crypto';
import { seededRandom, type Incarnation, type Random } from '@nest-cluster/protocol';
import type { Runtime } from '../support/runtime.js';
import { INCARNATION_BYTES } from '../codecs/limits.js';

export function drawIncarnation(runtime: Pick<Runtime, 'id'>): Incarnation {
  return drawBytes(runtime).toString('hex', 0, INCARNATION_BYTES) as Incarnation;
}

export function drawRandom(runtime: Runtime): Random {
  return seededRandom(drawBytes(runtime).readUInt32BE());
}

/** Not from `random`: applications may seed or mock `Math.random`, and two nodes must never draw the same. */
function drawBytes(runtime: Pick<Runtime, 'id'>): Buffer {
  return createHash('sha256').update(runtime.id()).digest();
}
