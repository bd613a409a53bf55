/**
 * A _position_ says which entries of the store a leader-only listener has finished (L11). It is a time of the store: a revision of the
 * engine, or the hybrid time of a mesh. Maintenance mode advances all positions, so that no listener gets the entries of a restore.
 */
import { Inject, Injectable } from '@nestjs/common';
import { timeBefore } from '@nest-cluster/protocol';
import { inBackground, onGrid, type Cancel, type Runtime } from '../support/runtime.js';
import { isRecord } from '../support/unknown-value.js';
import { ClusterClock } from '../coordination/cluster-clock.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import { WorkHold } from '../leadership/work-hold.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { ConditionalEntries } from '../store/registers/conditional-entries.js';
import { KeySpace } from '../store/key-space.js';
import { StoreAccess } from '../store/store-access.js';
import { OWN_LEADERSHIP, RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { settlesWithin } from '../support/with-timeout.js';
import { ListenerRecords } from './listener-records.js';

/** Maintenance mode advances the positions at this interval, in milliseconds. */
const ADVANCE_MS = 1_000;

export interface PositionRecord {
  /** Each entry up to this time is finished. */
  readonly upTo: number;
  /** The digests of the later entries that are finished too. */
  readonly done: readonly string[];
  /** `done` also covers the entries with a lifetime, which have no time. Otherwise they all count as finished. */
  readonly hasEphemeral: boolean;
}

/** Undefined for a record in an unknown format. */
export function readPosition(value: unknown): PositionRecord | undefined {
  if (!isRecord(value)) return undefined;
  const { upTo, done, hasEphemeral } = value;
  if (typeof upTo !== 'number' || !Array.isArray(done)) return undefined;
  return { upTo, done: done.map(String), hasEphemeral: hasEphemeral === true };
}

@Injectable()
export class Positions {
  private timer: Cancel | undefined;
  private advancing: Promise<unknown> | undefined;

  constructor(
    @Inject(ListenerRecords) readonly records: ListenerRecords,
    @Inject(KeySpace) readonly keys: KeySpace,
    @Inject(ConditionalEntries) private readonly conditional: ConditionalEntries,
    @Inject(StoreAccess) private readonly store: StoreAccess,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(WorkHold) hold: WorkHold,
    @Inject(OWN_LEADERSHIP) leadership: NodeLeadership,
    @Inject(RUNTIME) runtime: Runtime,
    @Inject(RESOLVED_OPTIONS) options: ResolvedOptions,
  ) {
    if (options.role !== 'member' || !options.holdWork) return;
    // A node that works would lead, so the whole cluster is in maintenance mode if its leader is.
    const isHeld = (): boolean => leadership.hasLease || hold.holdsWork(leadership.leader?.incarnation ?? '');
    const advanceLast = async (): Promise<void> => {
      await this.advancing;
      if (isHeld()) await this.advanceAll(true);
    };
    node.register('positions of listeners', {
      enter: () => {
        const advance = (): void => void (leadership.hasLease && this.advanceAll(false));
        this.timer = onGrid(ADVANCE_MS, advance, inBackground(runtime));
      },
      drain: (timeoutMs) => settlesWithin(Math.min(timeoutMs, ADVANCE_MS), advanceLast(), runtime),
      release: () => this.timer?.(),
    });
  }

  /**
   * The time of the store now, or undefined while this node's copy has none. The clocks of a mesh differ, and its writes overtake each
   * other, so its time is moved by `shiftMs`.
   */
  readTime(shiftMs: number): number | undefined {
    const { running, state } = this.node;
    if (!this.store.isReady || state === 'leaving' || state === 'left') return undefined;
    return running?.records ? running.records.engine.revision : timeBefore(this.clock.now() + shiftMs);
  }

  /** The time of the entry. It is infinite for one with a lifetime, and undefined without an entry. */
  readTimeOf(key: string): number | undefined {
    const kind = this.keys.owner(key);
    if (kind === 'conditional') return this.conditional.lastWrite(key)?.register.time ?? 0;
    return kind === 'ephemeral' ? Infinity : this.keys.lastWrite(key)?.time;
  }

  /** Undefined unless the position is valid. A copy of an engine may number its entries anew, and then has one from its own future. */
  async read(key: string): Promise<PositionRecord | undefined> {
    const { value, revision } = await this.records.read(key);
    const position = readPosition(value);
    return position && this.node.running?.records && position.upTo > revision ? undefined : position;
  }

  /** The next call repeats a write that fails. */
  private advanceAll(catchesUp: boolean): Promise<unknown> {
    const keys = this.records.listKeys('position');
    const advance = async (key: string): Promise<void> => {
      if (catchesUp) await this.store.catchUp();
      await this.records.change(key, (value): PositionRecord | undefined => {
        const upTo = this.readTime(1);
        return value && upTo !== undefined ? { upTo, done: [], hasEphemeral: false } : undefined;
      });
    };
    return (this.advancing ??= Promise.allSettled(keys.map(advance)).finally(
      () => (this.advancing = undefined),
    ));
  }
}
