/** The records of a cluster in Redis. Reads and writes that wait share a request. */
import { randomInt } from 'node:crypto';
import type { EngineRecord, EngineRecordKeys, EngineRecords, EngineRecordWrite } from '@nest-cluster/core';
import { answerWithin, CombinedRequests, orAborted, WriteBatches } from '@nest-cluster/core/engine';
import type { RedisAccess } from '../connection.js';
import { partsOf, textsIn } from '../store/responses.js';
import { sweepRecords } from './record-sweep.js';
import { CHECK, LIST, MEASURE, READ, WRITE } from './scripts.js';

const READS_MAX = 128;
const READ_MS = 5_000;
/** Memory of a record besides its bytes. */
const RECORD_BYTES = 200;
const HEADER_BYTES_MAX = 64;
/** The shortest period in which expiries are counted together, in milliseconds. */
const PERIOD_MS_MIN = 1_024;

type Result = Awaited<ReturnType<EngineRecords['write']>>;

export class RedisRecords implements EngineRecords {
  private readonly reads = new CombinedRequests((keys: readonly string[]) => this.readAll(keys), READS_MAX);
  private readonly writes = new WriteBatches<Result, EngineRecordWrite>((writes, signal) =>
    this.writeAll(writes, signal),
  );
  private sweeping: AsyncGenerator<void, void> | undefined;

  /** `name` is the key of the hash with the sizes, and begins the key of each record. */
  constructor(
    private readonly connection: RedisAccess,
    private readonly name: string,
  ) {}

  async check(signal: AbortSignal): Promise<string | undefined> {
    const refusal = String(await this.run(CHECK, [''], [], signal));
    const [command = ''] = refusal.split(' ', 1);
    if (command === '') return undefined;
    return `Redis refuses ${command} (${refusal.slice(command.length + 1)}). Run as administrator: ACL SETUSER <user> +${command.toLowerCase()}`;
  }

  async read(key: string, signal: AbortSignal): Promise<EngineRecord | undefined> {
    return (await orAborted(this.reads.request(key), signal)).get(key);
  }

  write(write: EngineRecordWrite, signal: AbortSignal): Promise<Result> {
    return orAborted(this.writes.write(write, signal), signal);
  }

  async list(cursor: string | undefined, signal: AbortSignal): Promise<EngineRecordKeys> {
    const [next, ...keys] = textsIn(await this.run(LIST, [], [cursor ?? '0'], signal));
    return { keys, cursor: next === '0' ? undefined : next };
  }

  async measure(signal: AbortSignal): Promise<number> {
    return Number(String(await this.run(MEASURE, [], [], signal)));
  }

  async sweep(signal: AbortSignal): Promise<boolean> {
    this.sweeping ??= sweepRecords(async (...call) => textsIn(await this.runInTime(...call)));
    // A sweep that has failed is done at the next call.
    const { done } = await orAborted(this.sweeping.next(), signal);
    if (done) this.sweeping = undefined;
    return !done;
  }

  private async readAll(keys: readonly string[]): Promise<ReadonlyMap<string, EngineRecord | undefined>> {
    const parts = partsOf(await this.runInTime(READ, keys, []));
    return new Map(keys.map((key, at) => [key, recordOf(parts[2 * at], Number(String(parts[2 * at + 1])))]));
  }

  private async writeAll(writes: readonly EngineRecordWrite[], signal: AbortSignal): Promise<Result[]> {
    const first = randomInt(1, 2 ** 48);
    const args = writes.flatMap(({ bytes, ttlMs, expected, isEssential }, at) => [
      `${expected} ${ttlMs} ${Number(isEssential)}`,
      Buffer.concat([Buffer.from(`${first + at} ${periodOf(ttlMs)} ${RECORD_BYTES + bytes.length} `), bytes]),
    ]);
    const keys = writes.map(({ key }) => key);
    const letters = String(await this.run(WRITE, keys, args, signal));
    return Array.from(letters, (letter, at) =>
      letter === 'w' ? first + at : letter === 'f' ? 'full' : 'conflict',
    );
  }

  private runInTime(script: string, records: readonly string[], args: readonly string[]): Promise<unknown> {
    return answerWithin(READ_MS, 'Redis', (signal) => this.run(script, records, args, signal));
  }

  private run(
    script: string,
    records: readonly string[],
    args: readonly (string | Uint8Array)[],
    signal: AbortSignal,
  ): Promise<unknown> {
    const { name } = this;
    const keys = [name, `${name}-dates`, `${name}-sweep`, ...records.map((key) => `${name}:${key}`)];
    return this.connection.run(script, keys, [...args, String(Date.now())], signal);
  }
}

/** The end of the period in which a record expires. Its length is a power of two near a sixteenth of the time to live, so there are few. */
function periodOf(ttlMs: number): number {
  const lengthMs = Math.max(PERIOD_MS_MIN, 2 ** Math.floor(Math.log2(ttlMs / 16)));
  return Math.ceil((Date.now() + ttlMs) / lengthMs) * lengthMs;
}

/** A value of another program has no bytes, so the node reports it. */
function recordOf(value: Buffer | undefined, ttlMs: number): EngineRecord | undefined {
  if (value === undefined || value.length === 0) return undefined;
  const [header, version] = /^(\d+) \d+ \d+ /.exec(value.toString('latin1', 0, HEADER_BYTES_MAX)) ?? [];
  if (header === undefined) return { bytes: Buffer.of(), version: 1, ttlMs };
  return { bytes: value.subarray(header.length), version: Number(version), ttlMs };
}
