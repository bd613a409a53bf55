/**
 * Adds an era to each answer about a lock. etcd and NATS report none, so their era is a random text in an entry, which disappears with
 * the locks. It is read after each answer. A server that loses only its last writes keeps that entry, so the text also names the run
 * of the server, and the first node that finds another one replaces it.
 */
import { elapsedMs, type Era, type Instant } from '@nest-cluster/protocol';
import type { EngineConnection, EngineSpace } from '../../backend/cluster-engine.js';
import type { Runtime } from '../../support/runtime.js';
import type {
  StoreEngineEntry,
  StoreEngineHead,
  StoreEngineResult,
  StoreEngineWrite,
} from '../../backend/store-engine.js';

export const ERA_KEY = 'era';

/** An era that began within this time has granted no lock that a write could replace, in milliseconds. */
const RECENT_MS = 5_000;

export class EraSpace implements Pick<EngineSpace, 'read' | 'write' | 'head'> {
  /** Undefined for an engine that reports eras. */
  private last: { readonly era: string; readonly asked: Instant } | undefined;
  private readonly space: EngineSpace;

  constructor(
    private readonly connection: EngineConnection,
    private readonly runtime: Runtime,
  ) {
    this.space = connection.space('locks');
  }

  async head(signal: AbortSignal): Promise<StoreEngineHead> {
    return this.addEra(await this.space.head(signal), signal);
  }

  /** Adds the latest revision only if that comes with the era. etcd and NATS would need a write for it. */
  async readEra(signal: AbortSignal): Promise<Partial<StoreEngineHead>> {
    return this.last ? { era: await this.readEraEntry(signal) } : this.head(signal);
  }

  async read(key: string, signal: AbortSignal): Promise<StoreEngineEntry | undefined> {
    const entry = await this.space.read(key, signal);
    return entry && this.addEra(entry, signal);
  }

  async write(write: StoreEngineWrite, signal: AbortSignal): Promise<StoreEngineResult> {
    const { last } = this;
    if (last !== undefined && write.era !== undefined) {
      const isRecent =
        elapsedMs(last.asked, this.runtime.clocks()) < RECENT_MS && last.era.endsWith(this.serverSuffix);
      if (write.era !== (isRecent ? last.era : await this.readEraEntry(signal)))
        return { type: 'conflict', revision: undefined };
    }
    const result = await this.space.write(last ? { ...write, era: undefined } : write, signal);
    if (result.type === 'conflict' || result.era !== undefined) return result;
    return write.bytes === null ? { ...result, era: write.era } : this.addEra(result, signal);
  }

  private get serverSuffix(): string {
    const id = this.connection.serverId?.();
    return id === undefined ? '' : ` ${id}`;
  }

  private async addEra<Answer extends { readonly era?: Era }>(
    answer: Answer,
    signal: AbortSignal,
  ): Promise<Answer> {
    return answer.era === undefined ? { ...answer, era: await this.readEraEntry(signal) } : answer;
  }

  private async readEraEntry(signal: AbortSignal): Promise<string> {
    for (;;) {
      signal.throwIfAborted();
      const asked = this.runtime.clocks();
      const entry = await this.space.read(ERA_KEY, signal);
      const era = entry && Buffer.from(entry.bytes).toString();
      if (era?.endsWith(this.serverSuffix)) {
        this.last = { era, asked };
        return era;
      }
      const bytes = Buffer.from(this.runtime.id() + this.serverSuffix);
      await this.space.write({ key: ERA_KEY, bytes, expected: entry?.revision ?? 'absent' }, signal);
    }
  }
}
