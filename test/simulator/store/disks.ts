/** The disks of a run, one for each name of a node, and what scenarios have done to them. */
import { decodeStoreRows } from '@nest-cluster/core/internal';
import type { MemoryFile } from '@nest-cluster/core/internal';
import type { Random, StoredValue } from '@nest-cluster/protocol';
import { VirtualDisk } from '../virtual-disk.js';

/** `misleading`: it is older than its node has acknowledged, and looks intact. */
export type Harm = 'wiped' | 'damaged' | 'misleading';

export class Disks {
  readonly byName = new Map<string, VirtualDisk>();
  /** In this phase. */
  readonly harmed = new Map<string, { readonly harm: Harm; readonly at: number }>();
  /** Files from the beginnings of phases. */
  readonly backups: MemoryFile[] = [];

  constructor(private readonly random: Random) {}

  of(name: string): VirtualDisk {
    const disk = this.byName.get(name) ?? new VirtualDisk(this.random);
    this.byName.set(name, disk);
    return disk;
  }

  /** The values of a key that would survive a power failure now. */
  values(name: string, key: string): StoredValue[] {
    const bytes = this.of(name).file.store.get(key);
    const [state] = decodeStoreRows([], bytes === undefined ? [] : [[key, bytes]]).entries;
    return state?.siblings.map(({ value }) => value) ?? [];
  }
}
