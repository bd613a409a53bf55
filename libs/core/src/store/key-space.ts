/**
 * The one key space that readers see (K6). Plain, conditional and ephemeral entries are replicated separately, so a key can have
 * entries of several kinds for a moment. The first kind in `KINDS` owns the key. The others never wait behind it:
 *
 * - A plain entry beside a conditional one is the later write. `Takeovers` moves it into the register.
 * - A plain entry that the register has outlived is deleted here, before a reader sees it again.
 * - An ephemeral entry beside another one is withdrawn by its node.
 */
import { Inject, Injectable } from '@nestjs/common';
import { wallOf, type Register } from '@nest-cluster/protocol';
import { Subject } from 'rxjs';
import { EphemeralEntries } from '../channels/ephemeral/ephemeral-entries.js';
import { StoreValue } from '../codecs/store-value.js';
import { inSlices } from '../support/in-slices.js';
import type { Runtime } from '../support/runtime.js';
import type {
  ApplicationChange,
  ApplicationValue,
  LastWrite,
  StoreProvider,
} from '../backend/store-provider.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { ConditionalEntries } from './registers/conditional-entries.js';
import { EphemeralStoreEntries } from './ephemeral-store-entries.js';
import { StoreAccess } from './store-access.js';
import { maskKey } from '../support/secret-keys.js';

const KINDS = ['plain', 'conditional', 'ephemeral'] as const;

export type KeyKind = (typeof KINDS)[number];

export interface PlainEntry extends LastWrite {
  readonly value: StoreValue;
}

/** A key with entries of several kinds. */
interface Overlap {
  /** The value that listeners got last. */
  shown: ApplicationValue | undefined;
}

@Injectable()
export class KeySpace {
  readonly ephemeral: EphemeralStoreEntries;
  /** The changes that readers see. */
  readonly changes = new Subject<ApplicationChange>();
  /** Keys that have a plain and a conditional entry. */
  readonly contested = new Subject<string>();
  private readonly overlaps = new Map<string, Overlap>();
  private readonly logger = new TextLogger('ClusterStore');

  constructor(
    @Inject(StoreAccess) private readonly access: StoreAccess,
    @Inject(ConditionalEntries) private readonly conditional: ConditionalEntries,
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    this.ephemeral = new EphemeralStoreEntries(entries);
    this.ephemeral.changes.subscribe((change) => this.changed('ephemeral', change));
    this.ephemeral.outranked.subscribe((key) => this.withdraw(key, 'too, and has been up longer'));
    conditional.changes.subscribe((change) => this.changed('conditional', change, change.replaced));
  }

  get size(): number {
    return (
      (this.access.provider?.size ?? 0) + this.conditional.size + this.ephemeral.size - this.overlaps.size
    );
  }

  /** Ephemeral entries have a limit of their own. */
  get bytes(): number {
    return (this.access.provider?.bytes ?? 0) + this.conditional.bytes;
  }

  /** Undefined without an entry. */
  owner(key: string): KeyKind | undefined {
    for (const kind of KINDS) if (this.entriesOf(kind)?.read(key) !== undefined) return kind;
    return undefined;
  }

  isEphemeral(key: string): boolean {
    return this.ephemeral.read(key) !== undefined && this.owner(key) === 'ephemeral';
  }

  /** The value of the owner. Spelled out, because each read of the application passes here. */
  read(key: string): ApplicationValue | undefined {
    return this.access.provider?.read(key) ?? this.conditional.read(key) ?? this.ephemeral.read(key);
  }

  lastWrite(key: string): LastWrite | undefined {
    const kind = this.owner(key);
    return kind && this.entriesOf(kind)?.lastWrite?.(key);
  }

  *entries(prefix?: string): IterableIterator<readonly [string, ApplicationValue]> {
    for (const kind of KINDS)
      for (const entry of this.entriesOf(kind)?.entries(prefix) ?? [])
        if (kind === KINDS[0] || this.owner(entry[0]) === kind) yield entry;
  }

  plain(key: string): PlainEntry | undefined {
    const { provider } = this.access;
    const value = provider?.read(key);
    if (!(value instanceof StoreValue)) return undefined;
    const write = provider?.lastWrite?.(key);
    return write && { ...write, value };
  }

  /** Whether a change of the plain entry concerns another kind. */
  watches(key: string): boolean {
    return (this.conditional.read(key) ?? this.ephemeral.read(key)) !== undefined;
  }

  changed(kind: KeyKind, change: ApplicationChange, replaced?: Register): void {
    const { key } = change;
    const other = this.readBeside(kind, key);
    const overlap = this.overlaps.get(key) ?? (other && { shown: other });
    if (overlap === undefined) return this.changes.next(change);
    this.resolve(key, overlap, replaced);
    this.announce(key, overlap, change);
  }

  /** This node has got or lost its store. Before, it could not delete plain entries. */
  review(): Promise<void> {
    return inSlices(this.overlaps, this.runtime, ([key, overlap]) => {
      this.resolve(key, overlap, undefined);
      this.announce(key, overlap, undefined);
    });
  }

  /**
   * Whether the plain entry is so much older than the register that their calls cannot have overlapped. No quorum had it then, for
   * example because it was written on the small side of a partition.
   */
  isOutdated(key: string, { time, value }: PlainEntry): boolean {
    const write = this.conditional.lastWrite(key);
    if (write === undefined || write.register.value === value.text) return false;
    // It has moved already, or lost to one that has. `keep` writes such entries again.
    if (time <= (write.register.movedTime ?? -1)) return true;
    const at = Math.min(write.at, wallOf(write.register.time ?? Infinity));
    return wallOf(time) < at - 2 * this.options.store.writeTimeoutMs;
  }

  awaitsFill(key: string): boolean {
    return this.access.provider?.awaitsFill?.(key) ?? false;
  }

  private entriesOf(kind: KeyKind): Pick<StoreProvider, 'read' | 'entries' | 'lastWrite'> | undefined {
    return kind === 'plain' ? this.access.provider : this[kind];
  }

  private readBeside(kind: KeyKind | undefined, key: string): ApplicationValue | undefined {
    return (
      (kind === 'plain' ? undefined : this.access.provider?.read(key)) ??
      (kind === 'conditional' ? undefined : this.conditional.read(key)) ??
      (kind === 'ephemeral' ? undefined : this.ephemeral.read(key))
    );
  }

  private resolve(key: string, overlap: Overlap, replaced: Register | undefined): void {
    const { provider } = this.access;
    this.overlaps.set(key, overlap);
    if (this.owner(key) !== 'ephemeral') this.withdraw(key, 'without a lifetime');
    const plain = this.plain(key);
    if (plain === undefined || !provider?.isReady || provider.conditions || this.options.role === 'observer')
      return;
    // This copy of the register may be older than the plain entry. Only the writers' times can tell, not values or times of arrival.
    const isStamped = this.conditional.lastWrite(key)?.register.time !== undefined;
    const hasMovedOn =
      plain.time === replaced?.time &&
      plain.value.text === replaced.value &&
      !isSame(plain.value, this.conditional.read(key));
    // If the store refuses, the key stays contested.
    if (hasMovedOn || (isStamped && this.isOutdated(key, plain)))
      provider.delete(key, 'local').catch(() => undefined);
    if (this.owner(key) === 'plain' && this.conditional.read(key) !== undefined) this.contested.next(key);
  }

  private withdraw(key: string, how: string): void {
    if (this.ephemeral.withdraw(key))
      this.logger.warn(
        `${maskKey(key)} no longer belongs to this node: another node has written it ${how}. Give each node its own keys with a lifetime, and write them in no other way`,
      );
  }

  /** A value that only moves from one kind to another causes no event. */
  private announce(key: string, overlap: Overlap, cause: ApplicationChange | undefined): void {
    const value = this.read(key);
    if (this.readBeside(this.owner(key), key) === undefined) this.overlaps.delete(key);
    if (isSame(value, overlap.shown)) return;
    overlap.shown = value;
    const { node = '', time = 0 } = this.lastWrite(key) ?? cause ?? {};
    if (value !== undefined) this.changes.next({ type: 'written', key, value, node, local: false, time });
    else
      this.changes.next({
        type: 'deleted',
        key,
        node,
        local: false,
        time,
        expired: cause?.type === 'deleted' && cause.expired,
      });
  }
}

function isSame(one: ApplicationValue | undefined, other: ApplicationValue | undefined): boolean {
  return one === other || (one instanceof StoreValue && other instanceof StoreValue && one.equals(other));
}
