/**
 * Writes and deletes without a condition (K6). The leader decides them while the key is conditional. This node's copy may be wrong
 * about that in both ways:
 *
 * - The register is gone. The leader refuses, and the call becomes a plain one.
 * - The register is not here yet. A plain write moves into it later. A delete leaves no trace, so it asks a quorum for a register.
 */
import { Inject, Injectable } from '@nestjs/common';
import {
  ClusterError,
  STORE_DEFAULTS,
  TransientMap,
  type AckLevel,
  type Condition,
} from '@nest-cluster/protocol';
import { checkKey, type StoreValue } from '../../planes/index.js';
import { inBatches } from '../../ports/in-turns.js';
import type { StoreProvider } from '../../ports/store-provider.js';
import { Decisions, type Decided } from '../coordination/decisions.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { RESOLVED_OPTIONS } from '../tokens.js';
import { settlesWithin } from '../with-timeout.js';
import { ConditionalEntries } from './conditional-entries.js';
import { Takeovers } from './takeovers.js';

const CLEARED_AT_ONCE = 512;
/** How long a plain delete waits for the leader if no quorum can tell whether the key is conditional, in milliseconds. */
const UNSURE_MS = 1_000;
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
}

@Injectable()
export class KeyWrites {
  private readonly routes = new TransientMap<string, Route>();
  private readonly deletes = new TransientMap<string, Deletes>();

  constructor(
    @Inject(ConditionalEntries) private readonly conditional: ConditionalEntries,
    @Inject(Takeovers) readonly takeovers: Takeovers,
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
  ) {}

  write(store: StoreProvider, key: string, value: StoreValue, ttlMs: number, ack: AckLevel): Promise<void> {
    if (this.deletes.size > 0) this.deletes.delete(key);
    if (!this.isDecided(store, key)) return store.write(key, value, ttlMs, ack);
    return this.decide(
      key,
      store.read(key) !== undefined,
      (condition) => this.conditional.write(key, value, ttlMs, condition),
      (isDone) => (isDone ? undefined : store.write(key, value, ttlMs, ack)),
    );
  }

  /** Resolves with true if the key existed. */
  delete(store: StoreProvider, key: string, ack: AckLevel): Promise<boolean> {
    checkKey(key, STORE_DEFAULTS.keyBytesMax);
    const { conditional } = this;
    if (this.isDecided(store, key))
      return this.decide(
        key,
        store.read(key) !== undefined || !conditional.isDeclared(key),
        () => conditional.delete(key, PRESENT),
        (isDone) => isDone || (!conditional.isDeclared(key) && store.delete(key, ack)),
      );
    const asksQuorum = ack !== 'local' && store.isReady && !store.conditions && this.decisions.hasGuarantee;
    return asksQuorum ? this.deleteBoth(store, key, ack) : store.delete(key, ack);
  }

  async clear(store: StoreProvider, ack: AckLevel): Promise<void> {
    const keys = Array.from(this.conditional.entries(), ([key]) => key);
    await Promise.all([
      store.clear(ack),
      inBatches(keys, CLEARED_AT_ONCE, this.decisions.runtime, (key) => this.conditional.delete(key, ANY)),
    ]);
  }

  private isDecided(store: StoreProvider, key: string): boolean {
    const { conditional, routes } = this;
    if (store.conditions !== undefined) return false;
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
        if (mayBePlain) route.moving ??= this.takeovers.prepare(key);
        const { moving } = route;
        try {
          if (moving !== undefined) await moving;
        } finally {
          if (route.moving === moving) route.moving = undefined;
        }
        const { type } = await ask(this.conditional.isDeclared(key) ? ANY : PRESENT);
        return conclude(type === 'done');
      } finally {
        if (--route.calls === 0) this.routes.delete(key);
      }
    });
  }

  private async deleteBoth(store: StoreProvider, key: string, ack: AckLevel): Promise<boolean> {
    const plain = store.delete(key, ack);
    const [wasPlain, wasConditional] = await Promise.all([plain, this.deleteUnseen(key, plain)]);
    return wasPlain || wasConditional;
  }

  /** Deletes a register that has not reached this node, unless this node writes the key again meanwhile. */
  private async deleteUnseen(key: string, plain: Promise<boolean>): Promise<boolean> {
    const { decisions, conditional } = this;
    const deletes = this.deletes.get(key) ?? { calls: 0 };
    this.deletes.set(key, deletes);
    deletes.calls++;
    try {
      const result = await decisions.registers.compare(
        key,
        { type: 'kind' },
        this.options.store.writeTimeoutMs,
      );
      if (result === 'late')
        throw new ClusterError(
          'CLUSTER_QUORUM_UNAVAILABLE',
          `no quorum has confirmed the delete of ${key} in time; it may still spread`,
        );
      // The changes of the leader arrive before its answer.
      if (result === 'unsure' && decisions.leaderName !== '')
        await settlesWithin(UNSURE_MS, conditional.current(key), decisions.runtime);
      const isConditional =
        result === 'conditional' || (result === 'unsure' && conditional.read(key) !== undefined);
      // A delete that the store has refused must change nothing.
      if (isConditional) await plain;
      return (
        isConditional &&
        this.deletes.get(key) === deletes &&
        (await conditional.delete(key, PRESENT)).type === 'done'
      );
    } finally {
      if (--deletes.calls === 0 && this.deletes.get(key) === deletes) this.deletes.delete(key);
    }
  }
}
