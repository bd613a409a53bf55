/** What an operator can read about the sides (P4): their changes before a choice, and the dropped ones after a `keep`. */
import type { Core } from '../core.js';
import type { ChangedEntry, DroppedChanges } from '../machine.js';
import type { Resolution } from '../message.js';
import { bestSource } from '../replication/peers.js';
import type { TransferReceiver } from '../replication/transfer-receiver.js';
import { storedBytes, textOf, type Replica } from '../state/entry.js';
import { isThere, type Partitions } from './partitions.js';

const DRY_RUNS_MAX = 16;
/** How long dropped changes are kept, and the size of all together. */
export const DROPPED_MS = 24 * 3_600_000;
export const DROPPED_BYTES_MAX = 32 * 1024 * 1024;

interface Saved {
  readonly dropped: DroppedChanges;
  readonly bytes: number;
}

export class Differences {
  private dryRuns = 0;
  /** Latest first. */
  private saved: (Saved & { readonly until: number })[] = [];
  /** It outlasts an interrupted choice, whose commit may arrive with a later merge. */
  private expected: (Saved & { readonly origin: Replica; readonly isOwn: boolean }) | undefined;

  constructor(
    private readonly core: Core,
    private readonly partitions: Partitions,
    private readonly receiver: TransferReceiver,
  ) {}

  dryRun(id: number, partitionId: string): void {
    const { peers, effects, options } = this.core;
    const fail = (reason: string): void =>
      effects.push({ type: 'failed', id, code: 'CLUSTER_PARTITION_UNKNOWN', reason });
    const partition = this.partitions.find(partitionId);
    const others = peers.where((peer) => peer.state === 'apart' && peer.report.phase === 'ready');
    const peer = partition && bestSource(others.filter(({ node }) => isThere(partition, node.incarnation)));
    if (peer === undefined)
      return fail(`no partition ${partitionId} waits here, or no node of its other side is reachable`);
    if (this.dryRuns >= DRY_RUNS_MAX) return fail(`${DRY_RUNS_MAX} dry runs wait already; ask again later`);
    this.dryRuns++;
    this.receiver.compare(peer, (comparison) => {
      this.dryRuns--;
      if (comparison === undefined)
        return fail(`no node of the other side of partition ${partitionId} answered`);
      const [here, there] = [[...comparison.here.values()], [...comparison.there.values()]];
      const lists: Record<'written' | 'deleted' | 'conflicts', string[]> = {
        written: [],
        deleted: [],
        conflicts: [],
      };
      for (const { key, value } of there.slice(0, options.reportKeysMax))
        lists[comparison.conflicts.has(key) ? 'conflicts' : value === undefined ? 'deleted' : 'written'].push(
          key,
        );
      const diff = {
        partition: partitionId,
        sides: [{ side: (peer.report.side ?? peer.node).incarnation, ...lists, total: there.length }],
        here: { keys: here.slice(0, options.reportKeysMax).map(({ key }) => key), total: here.length },
      };
      effects.push({ type: 'diff', id, diff, changes: { here, there } });
    });
  }

  /** These changes are dropped if this node ever learns of the commit. */
  expect(
    { partition, origin }: Resolution,
    changes: ReadonlyMap<string, ChangedEntry>,
    isOwn: boolean,
  ): void {
    const entries: ChangedEntry[] = [];
    let bytes = 0;
    for (const entry of changes.values()) {
      const size = storedBytes(entry.key, textOf(entry.value ?? '').length);
      if (bytes + size > DROPPED_BYTES_MAX) break;
      bytes += size;
      entries.push(entry);
    }
    this.expected = {
      dropped: { partition, droppedAt: 0, total: changes.size, entries },
      bytes,
      origin,
      isOwn,
    };
  }

  dropped(): DroppedChanges[] {
    return this.saved.map(({ dropped }) => dropped);
  }

  tick(): void {
    const { expected, core } = this;
    const { now, options, effects, state } = core;
    while ((this.saved.at(-1)?.until ?? Infinity) <= now.mono) this.saved.pop();
    if (expected === undefined || core.isMidway || state.origins.of(expected.origin).counter === 0) return;
    this.expected = undefined;
    const dropped = { ...expected.dropped, droppedAt: Math.floor(now.wall) };
    // Older records make room for the new one.
    let sum = 0;
    this.saved = [{ dropped, bytes: expected.bytes, until: now.mono + DROPPED_MS }, ...this.saved]
      .filter(({ bytes }) => (sum += bytes) <= DROPPED_BYTES_MAX)
      .slice(0, options.partitionsMax);
    effects.push({ type: 'dropped', dropped, isOwn: expected.isOwn });
  }
}
