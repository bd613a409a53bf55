/**
 * Writes and deletes without a condition (K6). The leader decides them while the key is conditional. This node's copy may be wrong
 * about that in both ways:
 *
 * - The register is gone. The leader refuses, and the call becomes a plain one.
 * - The register is not here yet. A node of the quorum has it, and says so when it gets the plain write. A delete leaves no trace, so it
 *   asks a quorum for a register, or for a move into one.
 */
import { Inject, Injectable } from '@nestjs/common';
import {
  ALL_KEYS,
  ClusterError,
  STORE_DEFAULTS,
  timeBefore,
  TransientMap,
  wallOf,
  type AckLevel,
  type Comparison,
  type ComparisonGoal,
  type Condition,
  type Register,
} from '@nest-cluster/protocol';
import { checkKey } from '../../codecs/store-key.js';
import type { StoreValue } from '../../codecs/store-value.js';
import { inBatches } from '../../support/in-slices.js';
import type { ConditionalStore, StoreProvider } from '../../backend/store-provider.js';
import { Decisions, type Decided } from '../../coordination/decisions.js';
import { bindFences, checkFences } from '../../leadership/current-work.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { RESOLVED_OPTIONS } from '../../node/tokens.js';
import { FailingCalls } from '../../node/warnings/failing-calls.js';
import { ClusterWarnings } from '../../node/warnings/warnings.js';
import { settlesWithin } from '../../support/with-timeout.js';
import { ConditionalEntries } from './conditional-entries.js';
import { DeleteClaims } from './delete-claims.js';
import { outlastsClear } from '../own-entries.js';
import type { RestoredEntry, StoreWrites } from '../store-writes.js';
import { Takeovers } from './takeovers.js';
import { maskKey } from '../../support/secret-keys.js';

const CLEARED_AT_ONCE = 512;
/** How long a plain delete waits for the leader if no quorum can tell whether the key is conditional, in milliseconds. */
const UNSURE_MS = 1_000;
const KIND: ComparisonGoal = { type: 'kind' };
const ANY: Condition = { type: 'none' };
const PRESENT: Condition = { type: 'present' };

/** The calls of this node on one key that go to the leader. Later ones take the same way, so all keep their order. */
interface Route {
  calls: number;
  /** Pending while a plain entry moves into the register. */
  moving: Promise<unknown> | undefined;
}

/** The plain deletes of one key since this node last wrote it. */
interface Deletes {
  calls: number;
  /** How often a register of the key has been deleted meanwhile. The call that did so has resolved with true. */
  endedRegisters: number;
}

@Injectable()
export class KeyWrites implements StoreWrites {
  readonly writesWithoutCopy = false;
  private readonly routes = new TransientMap<string, Route>();
  private readonly deletes = new TransientMap<string, Deletes>();
  private readonly failing: FailingCalls;

  constructor(
    @Inject(ConditionalEntries) private readonly conditional: ConditionalEntries,
    @Inject(Takeovers) readonly conditions: Takeovers,
    @Inject(DeleteClaims) private readonly claims: DeleteClaims,
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(ClusterWarnings) warnings: ClusterWarnings,
  ) {
    this.failing = new FailingCalls('writes', warnings, decisions.runtime);
    conditional.changes.subscribe(({ type, key }) => {
      const deletes = type === 'deleted' && this.deletes.size > 0 && this.deletes.get(key);
      if (deletes) deletes.endedRegisters++;
    });
  }

  get hasConditionalEntries(): boolean {
    return this.decisions.embedded.version > 0;
  }

  write(store: StoreProvider, key: string, value: StoreValue, ttlMs: number, ack: AckLevel): Promise<void> {
    if (this.deletes.size > 0) this.deletes.delete(key);
    if (!this.isDecided(key)) return this.writePlain(store, key, value, ttlMs, ack);
    return this.decide(
      key,
      store.read(key) !== undefined,
      (condition) => this.conditional.write(key, value, ttlMs, condition),
      (isDone) => (isDone ? undefined : this.writePlain(store, key, value, ttlMs, ack)),
    );
  }

  /** Resolves with true if the key existed. */
  delete(store: StoreProvider, key: string, ack: AckLevel, isExclusive: boolean): Promise<boolean> {
    checkKey(key, STORE_DEFAULTS.keyBytesMax);
    const { conditional } = this;
    if (this.isDecided(key))
      return this.decide(
        key,
        store.read(key) !== undefined || !conditional.isDeclared(key),
        () => conditional.delete(key, PRESENT),
        (isDone) =>
          isDone || (!conditional.isDeclared(key) && this.deletePlain(store, key, ack, isExclusive)),
      );
    const deleted = this.deletePlain(store, key, ack, isExclusive);
    return ack === 'local' ? deleted : this.failing.watch(deleted);
  }

  async clear(store: StoreProvider, ack: AckLevel): Promise<void> {
    const { conditional } = this;
    const { runtime } = conditional;
    const startedAt = runtime.wall();
    const keys = (): string[] =>
      Array.from(conditional.entries(), ([key]) => key).filter((key) => !outlastsClear(key));
    const known = keys();
    const [before] = await Promise.all([
      this.asksQuorum(store, ack) ? this.look(ALL_KEYS) : undefined,
      store.clear(ack, bindFences()),
      inBatches(known, CLEARED_AT_ONCE, runtime, (key) => conditional.delete(key, ANY)),
    ]);
    if (before === undefined) return;
    if (before.result === 'plain' && (await this.look(ALL_KEYS)).result === 'plain') return;
    // With the answer, this node has the registers that it had missed.
    await conditional.fence(ALL_KEYS);
    const deleted = new Set(conditional.size > 0 ? known : []);
    await inBatches(keys(), CLEARED_AT_ONCE, runtime, async (key) => {
      const register = conditional.lastWrite(key)?.register;
      // A late answer can name a new revision, and a clock can be behind. So both must agree.
      if (register === undefined || !isOlder(register, startedAt)) return;
      const wasMissed = register.revision <= before.revision && !deleted.has(key);
      if (wasMissed || register.movedTime !== undefined) await conditional.delete(key, PRESENT);
    });
  }

  storesAtOnce(key: string): boolean {
    return !this.isDecided(key);
  }

  isConditional(key: string): boolean {
    return this.conditional.read(key) !== undefined;
  }

  needsRegister(key: string, wasConditional: boolean): boolean {
    return wasConditional || this.conditional.isDeclared(key) || this.isConditional(key);
  }

  restore(store: StoreProvider, entry: RestoredEntry, expected: 'absent' | undefined): Promise<unknown> {
    const { key, value, ttlMs, wasConditional } = entry;
    const conditions: ConditionalStore = this.conditions;
    return wasConditional || this.conditional.isDeclared(key)
      ? conditions.write(key, value, ttlMs, expected)
      : this.write(store, key, value, ttlMs, 'quorum');
  }

  confirm(store: StoreProvider, key: string, value: StoreValue, ttlMs: number): Promise<void> {
    return this.write(store, key, value, ttlMs, 'quorum');
  }

  private isDecided(key: string): boolean {
    const { conditional, routes } = this;
    return (
      conditional.read(key) !== undefined ||
      conditional.isDeclared(key) ||
      (routes.size > 0 && routes.get(key) !== undefined)
    );
  }

  private decide<Result>(
    key: string,
    mayBePlain: boolean,
    ask: (condition: Condition) => Promise<Decided>,
    conclude: (isDone: boolean) => Result | Promise<Result>,
  ): Promise<Result> {
    return this.decisions.track(async () => {
      const route = this.routes.get(key) ?? { calls: 0, moving: undefined };
      this.routes.set(key, route);
      route.calls++;
      try {
        if (mayBePlain) route.moving ??= this.conditions.prepare(key);
        const { moving } = route;
        try {
          if (moving !== undefined) await moving;
        } finally {
          if (route.moving === moving) route.moving = undefined;
        }
        checkFences();
        const { type } = await ask(this.conditional.isDeclared(key) ? ANY : PRESENT);
        return conclude(type === 'done');
      } finally {
        if (--route.calls === 0) this.routes.delete(key);
      }
    });
  }

  private asksQuorum(store: StoreProvider, ack: AckLevel): boolean {
    return ack !== 'local' && store.isReady && this.decisions.hasGuarantee;
  }

  private writePlain(
    store: StoreProvider,
    key: string,
    value: StoreValue,
    ttlMs: number,
    ack: AckLevel,
  ): Promise<void> {
    const written = store.write(key, value, ttlMs, ack, bindFences());
    if (ack === 'local') return written;
    return written.then(() => {
      this.failing.noteSuccess();
      return this.decisions.embedded.isMoving(key) ? this.awaitMove(key) : undefined;
    }, this.failing.rethrow);
  }

  /** A later conditional call asks only the leader, so the write must be in the register before it resolves. */
  private async awaitMove(key: string): Promise<void> {
    try {
      if (this.conditional.read(key) !== undefined || (await this.look(key)).result === 'conditional')
        await this.conditions.current(key);
    } catch (cause) {
      throw new ClusterError(
        'CLUSTER_QUORUM_UNAVAILABLE',
        `${maskKey(key)} has a conditional entry, and no leader has confirmed this write in time; it may still spread`,
        { cause },
      );
    }
  }

  /** Also deletes a register that has not reached this node, unless this node writes the key again meanwhile. */
  private async deletePlain(
    store: StoreProvider,
    key: string,
    ack: AckLevel,
    isExclusive: boolean,
  ): Promise<boolean> {
    if (!this.asksQuorum(store, ack)) return store.delete(key, ack, bindFences());
    const startedAt = this.conditional.runtime.wall();
    const write = store.lastWrite?.(key);
    const time = write?.time;
    const claim = isExclusive && write && this.claims.prepareClaim(key, write);
    const deletes = this.deletes.get(key) ?? { calls: 0, endedRegisters: 0 };
    const { endedRegisters } = deletes;
    this.deletes.set(key, deletes);
    deletes.calls++;
    try {
      const plain = store.delete(key, ack, bindFences());
      // The store holds the delete back or refuses it. The question must follow it.
      if (time !== undefined && store.read(key) !== undefined) await plain;
      const [wasPlain, { result: found }] = await Promise.all([plain, this.look(key)]);
      const register = found === 'plain' ? undefined : await this.conditional.fence(key);
      if (register !== undefined && this.deletes.get(key) === deletes) {
        // A register that was created because the plain entry was gone must stay, or one delete would take effect twice.
        const hasMoved = register.movedTime !== undefined && register.movedTime <= (time ?? Infinity);
        const wasThere = found === 'conditional' && (time === undefined || isOlder(register, startedAt));
        if (hasMoved || wasThere)
          return (await this.conditional.delete(key, PRESENT)).type === 'done' || (wasPlain && !claim);
      }
      return wasPlain && (!claim || (deletes.endedRegisters === endedRegisters && (await claim())));
    } finally {
      if (--deletes.calls === 0 && this.deletes.get(key) === deletes) this.deletes.delete(key);
    }
  }

  /** What a quorum knows of a register for this key. */
  private async look(key: string): Promise<Comparison> {
    const { decisions } = this;
    const comparison = await decisions.embedded.compare(key, KIND, this.options.store.writeTimeoutMs);
    const { result } = comparison;
    if (result === 'late' || result === 'full')
      throw new ClusterError(
        'CLUSTER_QUORUM_UNAVAILABLE',
        `no quorum has confirmed the delete of ${key === ALL_KEYS ? 'all keys' : maskKey(key)} in time; it may still spread`,
      );
    if (result !== 'unsure') return comparison;
    if (decisions.leaderName === '') return { result: 'plain', revision: 0 };
    // The changes of the leader arrive before its answer.
    await settlesWithin(UNSURE_MS, this.conditional.fence(key), decisions.runtime);
    const isThere = key === ALL_KEYS ? this.conditional.size > 0 : this.conditional.read(key) !== undefined;
    return { result: isThere ? 'conditional' : 'plain', revision: decisions.embedded.version };
  }
}

/** Whether its value, or the plain entry that it comes from, was written before this wall time. */
function isOlder({ movedTime, time = 0 }: Register, wall: number): boolean {
  return movedTime === undefined ? time < timeBefore(wall) : wallOf(movedTime) <= wall;
}
