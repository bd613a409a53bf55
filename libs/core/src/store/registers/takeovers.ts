/**
 * Conditional calls on keys that may have a plain entry (K6). A plain entry moves into the register in three steps, and any node can
 * continue after any of them:
 *
 * 1. A quorum confirms that the entry is current. From then on, it sends the deletes of this key to the leader.
 * 2. The register gets its value, unless the leader has written or deleted the key since before step 1.
 * 3. The plain entry is deleted on a quorum.
 *
 * Only then does the call change the register. So the value is always in one of both places, and it cannot move a second time.
 */
import { Inject, Injectable } from '@nestjs/common';
import {
  ClusterError,
  hashText,
  STORE_DEFAULTS,
  type ComparisonGoal,
  type Condition,
  type Register,
} from '@nest-cluster/protocol';
import { checkKey } from '../../codecs/store-key.js';
import { StoreValue } from '../../codecs/store-value.js';
import { inBatches } from '../../support/in-slices.js';
import type { Cancel, Runtime } from '../../support/runtime.js';
import type { ConditionalStore, StoreRevision, CurrentEntry } from '../../backend/store-provider.js';
import { Decisions } from '../../coordination/decisions.js';
import { LocalNode } from '../../node/local-node.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { RESOLVED_OPTIONS, STORE_RUNTIME } from '../../node/tokens.js';
import { ConditionalEntries } from './conditional-entries.js';
import { conditionFailed } from '../conditional-store.js';
import { KeySpace, type PlainEntry } from '../key-space.js';
import { isRequestCount } from '../own-entries.js';
import { StoreAccess } from '../store-access.js';
import { maskKey } from '../../support/secret-keys.js';

/** A node that gets step 3 before step 2 misses the key for a moment. Step 3 waits this long for such nodes, in milliseconds. */
const SPREAD_MS = 250;
/** Time that the node which began a move has to end it, and between attempts after a failure, in milliseconds. */
const SWEEP_MS = 500;
const SWEPT_AT_ONCE = 64;
const ATTEMPTS_MAX = 100;

/** `since`: a version of the registers from before the plain entry was confirmed. */
type Found =
  | { readonly type: 'register'; readonly register: Register | undefined }
  | { readonly type: 'plain'; readonly plain: PlainEntry; readonly since: number };

@Injectable()
export class Takeovers implements ConditionalStore {
  private readonly contested = new Set<string>();
  private nextSweep: Cancel | undefined;
  private isSweeping = false;

  constructor(
    @Inject(KeySpace) private readonly keys: KeySpace,
    @Inject(ConditionalEntries) private readonly conditional: ConditionalEntries,
    @Inject(StoreAccess) private readonly access: StoreAccess,
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(STORE_RUNTIME) private readonly runtime: Runtime,
    @Inject(LocalNode) node: LocalNode,
  ) {
    keys.contested.subscribe((key) => {
      this.contested.add(key);
      if (keys.plain(key)?.time === conditional.lastWrite(key)?.register.time) return this.sweepLater();
      // This reaches the writer before the acknowledgement of its write.
      decisions.embedded.announceMove(key);
      if (keys.plain(key)?.value.text === conditional.read(key)?.text) this.sweepLater();
      else void this.sweep();
    });
    node.register('takeovers', {
      closed: () => {
        this.contested.clear();
        this.nextSweep?.();
      },
    });
  }

  /** A read leaves a plain entry plain. */
  async current<Value>(key: string): Promise<CurrentEntry<Value>> {
    this.decisions.check(false, isRequestCount(key));
    const found = await this.find(key);
    if (found.type === 'plain')
      return {
        value: found.plain.value.copy() as Value,
        revision: revisionOf(found.plain),
        expiresAt: found.plain.expiresAt || undefined,
      };
    const { register } = found;
    return {
      value: register && (new StoreValue(register.value).copy() as Value),
      revision: register?.revision ?? 'absent',
      expiresAt: register && this.conditional.expiryOf(key, register),
    };
  }

  async write(
    key: string,
    value: unknown,
    ttlMs: number,
    expected: StoreRevision,
    isFresh = false,
  ): Promise<number> {
    const condition = this.isSettled(key, expected, isFresh)
      ? conditionOf(expected)
      : await this.prepare(key, expected);
    const { type, register } = await this.conditional.write(key, value, ttlMs, condition);
    if (type === 'conflict' || register === undefined) throw conditionFailed(key, register?.revision);
    return register.revision;
  }

  async delete(key: string, expected: StoreRevision): Promise<boolean> {
    const condition = this.isSettled(key, expected, false)
      ? conditionOf(expected)
      : await this.prepare(key, expected);
    const { type, register } = await this.conditional.delete(key, condition);
    if (type === 'conflict') throw conditionFailed(key, register?.revision);
    return expected !== 'absent';
  }

  takeTurn(key: string, isNeeded: boolean): Promise<(() => void) | undefined> {
    return this.conditional.takeTurn(key, isNeeded);
  }

  /** Moves a plain entry into the register. With `expected`, only one of this revision. Resolves with the condition for the register. */
  async prepare(key: string, expected?: StoreRevision): Promise<Condition> {
    this.decisions.check(true);
    if (this.keys.plain(key) === undefined) await this.catchUp(key);
    for (let attempt = 0; this.keys.plain(key) !== undefined; attempt++) {
      if (attempt === ATTEMPTS_MAX) throw restless(key);
      const found = await this.find(key);
      if (found.type === 'register') break;
      const { plain, since } = found;
      if (expected !== undefined && expected !== revisionOf(plain))
        throw conditionFailed(key, revisionOf(plain));
      await this.catchUp(key, { type: 'move', time: plain.time });
      if (!this.has(key, plain)) continue;
      const revision = await this.copy(key, plain, { type: 'absent', since });
      if (revision === undefined) continue;
      await this.remove(key, plain, revision);
      return conditionOf(revision);
    }
    return conditionOf(expected);
  }

  /** Whether the leader alone can decide the condition. */
  private isSettled(key: string, expected: StoreRevision, isFresh: boolean): boolean {
    if (this.keys.plain(key) !== undefined) return false;
    return (
      isFresh || (expected !== 'absent' && this.conditional.read(key) !== undefined) || this.isNeverPlain(key)
    );
  }

  /** The throttler keeps its plain and conditional counts under different keys. */
  private isNeverPlain(key: string): boolean {
    return this.conditional.isDeclared(key) || isRequestCount(key);
  }

  /** The current entry. If the key has both kinds, the plain one moves first. */
  private async find(key: string): Promise<Found> {
    const { keys, conditional } = this;
    if (keys.owner(key) === 'conditional' || (this.isNeverPlain(key) && !keys.plain(key))) {
      const register = await conditional.current(key);
      if ((register !== undefined || this.isNeverPlain(key)) && !keys.plain(key))
        return { type: 'register', register };
    }
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const since = this.decisions.embedded.version;
      const known = conditional.lastWrite(key)?.time;
      await this.catchUp(key);
      const plain = keys.plain(key);
      const register = await conditional.current(key);
      if (plain === undefined) return { type: 'register', register };
      if (register === undefined || this.options.role === 'observer') return { type: 'plain', plain, since };
      if (register.revision !== known) continue;
      const isDone = this.isCopy(key, register, plain) || keys.isOutdated(key, plain);
      const revision = isDone ? known : await this.copy(key, plain, conditionOf(known));
      if (revision !== undefined) await this.remove(key, plain, revision);
    }
    throw restless(key);
  }

  private isCopy(key: string, register: Register, { value, expiresAt }: PlainEntry): boolean {
    const end = this.conditional.lastWrite(key)?.expiresAt ?? 0;
    return register.value === value.text && Math.abs(end - expiresAt) < SWEEP_MS;
  }

  /** Step 1. */
  private async catchUp(key: string, goal: ComparisonGoal = { type: 'current' }): Promise<void> {
    checkKey(key, STORE_DEFAULTS.keyBytesMax);
    const { writeTimeoutMs } = this.options.store;
    const { result } = await this.decisions.embedded.compare(key, goal, writeTimeoutMs);
    if (result === 'full') throw this.decisions.errorOf({ type: 'refused', reason: 'full' }, 0);
    if (result !== 'late') return;
    const cause = this.access.isReady
      ? `no quorum has confirmed the value of ${maskKey(key)}`
      : 'the store of this node was not ready';
    throw new ClusterError(
      'CLUSTER_NO_LEADER',
      `no leader could decide for ${writeTimeoutMs} ms, because ${cause}; nothing was written`,
    );
  }

  /** Step 2. Resolves with the new revision; with undefined if the register has changed. */
  private async copy(key: string, plain: PlainEntry, condition: Condition): Promise<number | undefined> {
    const { value, expiresAt } = plain;
    const ttlMs = expiresAt && Math.max(1, Math.ceil(expiresAt - this.runtime.wall()));
    const { type, register } = await this.conditional.write(key, value, ttlMs, condition, plain);
    return type === 'done' ? register?.revision : undefined;
  }

  /** Step 3. A later plain write stays, and moves next. */
  private async remove(key: string, plain: PlainEntry, revision: number): Promise<void> {
    await this.decisions.embedded.compare(key, { type: 'spread', revision }, SPREAD_MS);
    if (this.has(key, plain)) await this.access.running().delete(key, 'local');
    await this.catchUp(key);
  }

  private has(key: string, { time, value }: PlainEntry): boolean {
    const now = this.keys.plain(key);
    return now?.time === time && now.value.equals(value);
  }

  private sweepLater(): void {
    this.nextSweep ??= this.runtime.background(SWEEP_MS, () => {
      this.nextSweep = undefined;
      void this.sweep();
    });
  }

  /** Readers see the plain entry meanwhile, so a failure hides nothing. The key stays contested. */
  private async sweep(): Promise<void> {
    if (this.isSweeping) return;
    this.isSweeping = true;
    await inBatches([...this.contested], SWEPT_AT_ONCE, this.runtime, async (key) => {
      if (this.keys.plain(key) && this.conditional.read(key)) await this.find(key).catch(() => undefined);
      else this.contested.delete(key);
    });
    this.isSweeping = false;
    if (this.contested.size > 0) this.sweepLater();
  }
}

/** The same on all nodes, and below the revisions of the registers, which begin at a thousand times the wall clock. */
function revisionOf({ time, value }: PlainEntry): number {
  return 1 + (time % (2 ** 32 - 5)) * 2 ** 16 + (hashText(value.text) & 0xffff);
}

function conditionOf(expected: StoreRevision | undefined): Condition {
  if (expected === undefined) return { type: 'none' };
  return expected === 'absent' ? { type: 'absent' } : { type: 'revision', revision: expected };
}

function restless(key: string): ClusterError {
  return new ClusterError(
    'CLUSTER_BUSY',
    `${maskKey(key)} changes too often to become conditional; nothing was written. Add its prefix to store.conditional`,
  );
}
