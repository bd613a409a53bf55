/** Virtual time and a network in memory for the applications of one spec file. */
import { MemoryNetwork } from '../channels/memory-network.js';
import { VirtualTime } from '../support/virtual-time.js';

export const time = new VirtualTime();

/** Options of each node. */
export const VIRTUAL = {
  thread: 'main',
  runtime: time.runtime,
  transport: new MemoryNetwork(time.runtime).transport,
} as const;

export function until(holds: () => unknown, what: string = String(holds)): Promise<void> {
  return time.eventually(what, holds);
}
