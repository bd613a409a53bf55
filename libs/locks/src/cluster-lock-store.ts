/** Locks as conditional entries of the store: the leader decides them, and a quorum stores them. */
import { createHash } from 'node:crypto';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, ClusterStore } from '@nest-cluster/core';
import { unfenced } from '@nest-cluster/core/internal';
import type { LockAcquireResult, LockStore } from './lock-store.js';

/** Value of an entry. The key is there for people who look at the store. */
interface Held {
  readonly key: string;
  readonly owner: string;
}

/**
 * A lock store for `@nestjs/locks`. Any process can renew or release a lock if it knows the owner. The leader measures the time to
 * live, but if an engine keeps the store, the clock of any node can end it. Calls reject like conditional writes. After
 * `CLUSTER_QUORUM_UNAVAILABLE`, the lock may stay taken until its time to live ends.
 */
@Injectable()
export class ClusterLockStore implements LockStore {
  constructor(@Inject(ClusterStore) private readonly store: ClusterStore) {}

  async acquire(key: string, owner: string, ttl: number): Promise<LockAcquireResult> {
    const held: Held = { key, owner };
    const fencingToken = await unlessChanged(
      unfenced(() => this.store.set(entryOf(key), held, { if: 'absent', ttl })),
    );
    if (fencingToken === undefined) return { acquired: false };
    try {
      // The holder must read what earlier holders have written (X6).
      await this.store.internals.access.catchUp();
    } catch (error) {
      // If this fails too, the lock ends with its time to live.
      await this.release(key, owner).catch(() => undefined);
      throw error;
    }
    return { acquired: true, fencingToken };
  }

  renew(key: string, owner: string, ttl: number): Promise<boolean> {
    const held: Held = { key, owner };
    return this.change(key, owner, (entry, revision) =>
      unfenced(() => this.store.set(entry, held, { if: revision, ttl })),
    );
  }

  async release(key: string, owner: string): Promise<boolean> {
    await this.store.internals.access.spreadWrites();
    return this.change(key, owner, (entry, revision) =>
      unfenced(() => this.store.delete(entry, { if: revision })),
    );
  }

  /** Repeats the change if another call of the same owner was faster. */
  private async change(
    key: string,
    owner: string,
    write: (entry: string, revision: number) => Promise<unknown>,
  ): Promise<boolean> {
    const entry = entryOf(key);
    for (;;) {
      const { value, revision } = await this.store.read<Held>(entry);
      if (revision === 'absent' || value?.owner !== owner) return false;
      if ((await unlessChanged(write(entry, revision))) !== undefined) return true;
    }
  }
}

/** A key may be longer than keys of the store, and may contain lone surrogates. The hash keeps all apart. */
function entryOf(key: string): string {
  return `nestjs-lock:${createHash('sha256').update(key, 'utf16le').digest('base64url')}`;
}

/** Resolves with undefined if the condition did not hold. */
async function unlessChanged<Result>(write: Promise<Result>): Promise<Result | undefined> {
  try {
    return await write;
  } catch (error) {
    if (error instanceof ClusterError && error.code === 'CLUSTER_CONDITION_FAILED') return undefined;
    throw error;
  }
}
