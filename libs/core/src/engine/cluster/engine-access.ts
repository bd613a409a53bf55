/** The requests of one incarnation to its engine. Each has a deadline, and each failure is reported. */
import {
  ENGINE_RETRY_MS,
  EngineLocks,
  EngineMembers,
  EnginePackets,
  growingDelay,
  MeshFence,
  type EntryAnswer,
  type EntryRequest,
  type Versioned,
} from '@nest-cluster/protocol';
import { answerWithin, withOwnSignal } from '../../support/abort.js';
import type { EngineConnection } from '../../backend/cluster-engine.js';
import { repeatRounds } from '../../support/regular-task.js';
import { inBackground, type Runtime } from '../../support/runtime.js';
import type { StoreEngine } from '../../backend/store-engine.js';
import { messageOf } from '../../support/unknown-value.js';
import { RequestTimeouts } from '../../support/request-timeouts.js';
import { encodeEntry, storedKeyOf, type Decode } from './format.js';

/** A holder can repeat a renewal that takes this long before its lock ends, in milliseconds. */
const REQUEST_MS = 3_000;
const LIST_MS = 30_000;
const RETRY_MAX_MS = 2_000;

const MACHINES = { EngineLocks, EngineMembers, EnginePackets, MeshFence };

/** The simulator replaces them with mutants. */
export type EngineMachines = typeof MACHINES;

/** Completes the sentence "this node cannot". */
export type EngineTask =
  | 'check the lease'
  | 'renew its session'
  | 'list the sessions'
  | 'follow the members'
  | 'write the members'
  | 'send messages'
  | 'receive messages'
  | 'use the locks'
  | 'find blocked nodes'
  | 'read some data';

export interface AccessListener {
  /** Undefined: the task works again. */
  problem(task: EngineTask, cause: string | undefined): void;
  /** A machine broke an invariant. It is not stepped again. */
  failed(error: Error): void;
}

export class EngineAccess {
  /** The last error of each task that has not succeeded since. */
  readonly problems = new Map<EngineTask, string>();
  private readonly ending = new AbortController();
  readonly timeouts: RequestTimeouts;

  constructor(
    readonly name: string,
    readonly connection: EngineConnection,
    readonly runtime: Runtime,
    private readonly listener: AccessListener,
    readonly machines: EngineMachines = MACHINES,
  ) {
    this.timeouts = new RequestTimeouts(REQUEST_MS, name, inBackground(runtime));
  }

  readonly failed = (error: Error): void => this.listener.failed(error);

  /** Resolves with undefined if the request fails. */
  async attempt<Answer>(
    task: EngineTask,
    request: (signal: AbortSignal) => Promise<Answer>,
  ): Promise<Answer | undefined> {
    try {
      const answer = await this.timeouts.within(request);
      this.reportSuccess(task);
      return answer;
    } catch (error) {
      this.reportFailure(task, error);
      return undefined;
    }
  }

  /** For a request that only saves time. Its failure is no problem of this node, and resolves with undefined. */
  attemptQuietly<Answer>(request: (signal: AbortSignal) => Promise<Answer>): Promise<Answer | undefined> {
    return this.timeouts.within(request).catch(() => undefined);
  }

  /** Resolves with false if the request fails. */
  async complete(task: EngineTask, request: (signal: AbortSignal) => Promise<void>): Promise<boolean> {
    return (await this.attempt(task, (signal) => request(signal).then(() => true))) ?? false;
  }

  async execute<Content extends object>(
    task: EngineTask,
    space: Pick<StoreEngine, 'read' | 'write'>,
    decode: Decode<Content>,
    request: EntryRequest<Content>,
    mayBeLost = false,
  ): Promise<EntryAnswer<Content>> {
    const key = storedKeyOf(request.key);
    const answer = await this.attempt<EntryAnswer<Content>>(task, (signal) => {
      if (request.type === 'read')
        return space.read(key, signal).then((entry) => ({
          type: 'read',
          entry: entry && { content: decode(entry.bytes), revision: entry.revision, era: entry.era },
        }));
      const { content, expected, known, era } = request;
      return space.write(
        { key, bytes: content && encodeEntry(content), expected, known, era, mayBeLost },
        signal,
      );
    });
    return answer ?? { type: 'failed' };
  }

  /** Leaves out the entries that this node cannot read. Rejects if the request fails. */
  async listEntries<Content>(
    space: StoreEngine,
    decode: Decode<Content>,
    isWanted: (key: string) => boolean,
  ): Promise<{ entries: (Versioned<Content> & { key: string })[]; revision: number }> {
    const entries: (Versioned<Content> & { key: string })[] = [];
    const list = (signal: AbortSignal): Promise<number> =>
      space.list(({ key, bytes, revision }) => {
        const content = isWanted(key) ? this.decodeOrReport(decode, bytes) : undefined;
        if (content !== undefined) entries.push({ key, content, revision });
      }, signal);
    return {
      entries,
      revision: await answerWithin(LIST_MS, this.name, list, [this.ending.signal], this.runtime),
    };
  }

  decodeOrReport<Data, Content>(decode: (data: Data) => Content, data: Data): Content | undefined {
    try {
      return decode(data);
    } catch (error) {
      this.reportFailure('read some data', error);
      return undefined;
    }
  }

  /** Runs a subscription again whenever it ends, until this incarnation does. */
  async keepRunning(
    task: EngineTask,
    run: (signal: AbortSignal) => Promise<unknown>,
    ended: () => void,
  ): Promise<void> {
    const { runtime } = this;
    const { signal } = this.ending;
    let retries = 0;
    await repeatRounds(signal, runtime, async () => {
      const since = runtime.mono();
      await withOwnSignal(signal, run).catch((error: unknown) => this.reportFailure(task, error));
      ended();
      if (runtime.mono() > since + RETRY_MAX_MS) retries = 0;
      return (growingDelay(ENGINE_RETRY_MS, retries++, RETRY_MAX_MS) * (1 + runtime.random())) / 2;
    });
  }

  reportSuccess(task: EngineTask): void {
    if (this.problems.delete(task)) this.listener.problem(task, undefined);
  }

  reportFailure(task: EngineTask, error: unknown): void {
    if (this.ending.signal.aborted) return;
    this.problems.set(task, messageOf(error));
    this.listener.problem(task, messageOf(error));
  }

  end(): void {
    this.ending.abort();
    this.timeouts.close(new Error('this node has left the cluster'));
  }
}
