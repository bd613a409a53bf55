/** The memory that this process may use. */
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

const MIB = 2 ** 20;
/** What an idle application with its worker thread takes of a container's memory. */
const IDLE_BYTES = 128 * MIB;
const USABLE_BYTES_MIN = 32 * MIB;

/** The limit for long-lived data: that of the heap, or what the container leaves for it. */
export function usableBytes(): number {
  // V8's limit includes the young generation, which is large in newer versions.
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  const oldSpace =
    Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]) * MIB || Infinity;
  const container = containerBytes() ?? totalmem();
  return Math.min(
    getHeapStatistics().heap_size_limit,
    oldSpace,
    Math.max(container - IDLE_BYTES, USABLE_BYTES_MIN),
  );
}

/** The memory limit of this container; undefined if the process sees none. */
export function containerBytes(): number | undefined {
  const bytes = Math.min(process.constrainedMemory() || Infinity, parentLimitBytes());
  return bytes < totalmem() ? bytes : undefined;
}

/** ECS limits the task, which is a group above the container. Node reads only the container's own limit. */
function parentLimitBytes(): number {
  try {
    const stat = readFileSync('/sys/fs/cgroup/memory/memory.stat', 'latin1');
    return Number(/^hierarchical_memory_limit (\d+)$/m.exec(stat)?.[1] ?? Infinity);
  } catch {
    return Infinity;
  }
}

/** Part of the usable memory up to which optional copies are kept. */
const SPARE_SHARE = 0.4;
/** The heap is measured again after copies of this many encoded bytes. */
const MEASURE_BYTES = 256 * 1024;
const COPY_BYTES = 64;

let usable: number | undefined;
let unmeasured = 0;
let hasRoom = true;

/** Whether a decoded copy of a value may be kept. It can be ten times as large as the value, and no budget counts it. */
export function hasRoomForCopy(encodedBytes: number): boolean {
  unmeasured += encodedBytes + COPY_BYTES;
  if (unmeasured < MEASURE_BYTES) return hasRoom;
  unmeasured = 0;
  hasRoom = getHeapStatistics().used_heap_size < SPARE_SHARE * (usable ??= usableBytes());
  return hasRoom;
}
