/** The entries of an export: where they come from, whether this store can take them, and how they are written. */
import { Inject, Injectable } from '@nestjs/common';
import {
  ClusterError,
  kindOf,
  REGISTER_DEFAULTS,
  registerBytes,
  RegisterFill,
  STORE_DEFAULTS,
  storedBytes,
} from '@nest-cluster/protocol';
import { checkKey } from '../../codecs/store-key.js';
import { StoreValue } from '../../codecs/store-value.js';
import { inSlices } from '../../support/in-slices.js';
import type { Runtime } from '../../support/runtime.js';
import { STORE_RUNTIME } from '../../node/tokens.js';
import { ChosenWrites } from '../chosen-writes.js';
import { ConditionalEntries } from '../registers/conditional-entries.js';
import { isConditionFailure } from '../conditional-store.js';
import { taken } from '../ephemeral-store-entries.js';
import { limitingKindOf, SHARES } from '../giving-way.js';
import { KeySpace } from '../key-space.js';
import { StoreAccess } from '../store-access.js';
import { StoreBudget } from '../store-budget.js';
import { TTL_MS_MAX } from '../store-input.js';
import type { Existing, Forecast, Outcome } from './backup-options.js';
import type { EntryItem } from './export-file.js';
import { CACHE_PREFIX } from './transient-keys.js';

/** What the store would hold after the entries so far. */
export interface Room {
  /** Without the cached entries, which give way. */
  bytes: number;
  readonly cachedBytes: number;
  /** The smallest `store.bytesMax` that admits each of their writes. */
  budget: number;
  readonly fill: RegisterFill;
  readonly registers: Map<string, number>;
}

@Injectable()
export class EntryBackup {
  constructor(
    @Inject(StoreAccess) private readonly access: StoreAccess,
    @Inject(KeySpace) private readonly keySpace: KeySpace,
    @Inject(ConditionalEntries) private readonly conditional: ConditionalEntries,
    @Inject(ChosenWrites) private readonly writes: ChosenWrites,
    @Inject(StoreBudget) private readonly budget: StoreBudget,
    @Inject(STORE_RUNTIME) private readonly runtime: Runtime,
  ) {}

  /** A key may change its kind meanwhile, so the conditional ones are listed before and after the plain ones. */
  async keys(isChosen: (key: string) => boolean): Promise<ReadonlySet<string>> {
    const keys = new Set<string>();
    for (const table of [this.conditional, this.access.readable(), this.conditional])
      await inSlices(table.entries(), this.runtime, ([key]) => isChosen(key) && keys.add(key));
    return keys;
  }

  read(key: string): EntryItem | undefined {
    const write = this.keySpace.lastWrite(key);
    const value = this.keySpace.read(key);
    if (value === undefined || this.keySpace.isEphemeral(key)) return undefined;
    return {
      type: 'entry',
      key,
      // A second read of the stored object would keep its decoded copy in memory.
      value: (value instanceof StoreValue ? new StoreValue(value.text) : value).copy(),
      expiresAt: Math.round(write?.expiresAt ?? 0) || undefined,
      conditional: this.conditional.read(key) && true,
    };
  }

  async room(): Promise<Room> {
    let cachedBytes = 0;
    await inSlices(this.access.readable().entries(), this.runtime, ([key, { byteLength }]) => {
      // A script that imports has no cache of its own.
      if (key.startsWith(CACHE_PREFIX) || this.budget.kindOf(key) === 'cache')
        cachedBytes += storedBytes(key, byteLength);
    });
    const bytes = Math.max(0, this.budget.bytes - cachedBytes);
    const room: Room = { bytes, cachedBytes, budget: 0, fill: new RegisterFill(), registers: new Map() };
    for (const space of ['store', 'schedule', 'cron', 'lock'])
      await inSlices(this.conditional.decisions.registers.entries(space), this.runtime, ([key, { value }]) =>
        addRegister(room, `${space}:${key}`, value),
      );
    return room;
  }

  /** Throws what the write would throw, and adds the entry to `room`. */
  check(item: EntryItem, existing: Existing, room: Room): Forecast {
    const { key } = item;
    const store = this.access.readable();
    checkKey(key, STORE_DEFAULTS.keyBytesMax);
    const reason = this.reasonToSkip(item, existing);
    if (reason) return reason;
    const value = StoreValue.of(item.value, this.conditional.valueBytesMax);
    store.checkEntry?.(key, value, this.ttlOf(item));
    const previous = this.keySpace.read(key);
    const growth = previous ? value.byteLength - previous.byteLength : storedBytes(key, value.byteLength);
    room.bytes += growth;
    const share = SHARES[limitingKindOf(this.budget.kindOf(key), previous !== undefined)];
    if (growth > 0) room.budget = Math.max(room.budget, Math.ceil(room.bytes / share));
    if (this.writes.current.needsRegister(key, item.conditional === true))
      this.checkRegister(key, value, room);
    return previous ? 'replaced' : 'added';
  }

  checkBudget({ budget }: Room): void {
    const { bytesMax } = this.budget;
    if (budget > bytesMax)
      throw new ClusterError(
        'CLUSTER_STORE_FULL',
        `the store would need ${budget} bytes, and may take ${bytesMax}; delete entries, or raise store.bytesMax (CLUSTER_STORE_BYTES_MAX)`,
      );
  }

  async write(item: EntryItem, existing: Existing, { cachedBytes }: Room): Promise<Outcome> {
    const { key } = item;
    const store = this.access.readable();
    const reason = this.reasonToSkip(item, existing);
    if (reason === 'expired' || (reason === 'kept' && (await this.confirm(item)))) return reason;
    const value = this.budget.admit(key, item.value, cachedBytes);
    const entry = { key, value, ttlMs: this.ttlOf(item), wasConditional: item.conditional === true };
    try {
      await this.writes.current.restore(store, entry, existing === 'keep' ? 'absent' : undefined);
      return 'written';
    } catch (error) {
      if (existing === 'keep' && isConditionFailure(error)) return 'kept';
      throw error;
    }
  }

  /** This node may show a write of an interrupted import that no quorum or disk has. Resolves with false if the entry is gone. */
  private async confirm(item: EntryItem): Promise<boolean> {
    const { key } = item;
    const store = this.access.readable();
    if (this.keySpace.owner(key) === 'conditional')
      return (await this.conditional.current(key)) !== undefined;
    const plain = this.keySpace.plain(key);
    if (plain?.value.equals(StoreValue.of(item.value, Infinity))) {
      const ttlMs = this.ttlOf({ ...item, expiresAt: plain.expiresAt || undefined });
      await this.writes.current.confirm(store, key, plain.value, ttlMs);
    }
    return true;
  }

  private checkRegister(key: string, value: StoreValue, room: Room): void {
    this.conditional.decisions.check(true);
    const { bytesMax, registersMax } = REGISTER_DEFAULTS;
    const name = `store:${key}`;
    const previous = this.conditional.read(key);
    const growth = previous ? value.byteLength - previous.byteLength : bytesOfRegister(name, value.text);
    const hasRoom = room.fill.hasRoomFor(name, growth, bytesMax);
    if (previous) room.fill.addBytes(name, growth);
    else {
      addRegister(room, name, value.text);
      room.bytes += storedBytes('', 0);
    }
    if (!hasRoom || (room.registers.get(kindOf(name)) ?? 0) > registersMax)
      throw new ClusterError(
        'CLUSTER_STORE_FULL',
        `conditional entries would exceed ${registersMax} keys or ${bytesMax} bytes; delete some, or keep the store in an engine`,
      );
  }

  private reasonToSkip(
    { key, expiresAt = Infinity }: EntryItem,
    existing: Existing,
  ): 'expired' | 'kept' | undefined {
    if (expiresAt <= this.runtime.wall()) return 'expired';
    if (existing === 'keep' && this.keySpace.read(key) !== undefined) return 'kept';
    if (this.keySpace.isEphemeral(key)) throw taken(key, 'it belongs to a node; delete it there first');
    return undefined;
  }

  private ttlOf({ expiresAt }: EntryItem): number {
    return expiresAt === undefined
      ? 0
      : Math.min(TTL_MS_MAX, Math.max(1, Math.ceil(expiresAt - this.runtime.wall())));
  }
}

function bytesOfRegister(name: string, value: string): number {
  return registerBytes(name, { value, ttlMs: 0, revision: 0 });
}

function addRegister(room: Room, name: string, value: string): void {
  room.fill.addBytes(name, bytesOfRegister(name, value));
  room.registers.set(kindOf(name), (room.registers.get(kindOf(name)) ?? 0) + 1);
}
