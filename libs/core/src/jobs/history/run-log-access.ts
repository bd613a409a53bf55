/** The requests of this node to the `RunLog` of its engine. */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import { answerWithin } from '../../support/abort.js';
import { RUN_ID_CHARS, type RunLog, type RunPageQuery, type RunRow } from '../../backend/run-log.js';
import type { Runtime } from '../../support/runtime.js';
import { messageOf } from '../../support/unknown-value.js';
import { LocalNode } from '../../node/local-node.js';
import { RUNTIME } from '../../node/tokens.js';
import { IndexedSchedules } from '../storing/indexed/indexed-schedules.js';
import { ALL_TIMES, type ClusterRun } from './cluster-run.js';
import { decodeRun, encodeName } from './run-rows.js';

type Request<Answer> = (log: RunLog, signal: AbortSignal) => Promise<Answer>;

/** A count of millions of rows takes many statements. */
const TIMEOUT_MS = 15_000;
/** The lane and the name of the row that says when the log began. It goes with the others if a table or a key is deleted. */
const ORIGIN = '.origin';

@Injectable()
export class RunLogAccess {
  private log: RunLog | undefined;

  constructor(
    @Inject(IndexedSchedules) private readonly index: IndexedSchedules,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    node.register('log of runs', { bound: ({ schedules }) => (this.log = schedules?.runs) });
  }

  get isInUse(): boolean {
    return this.log !== undefined && this.index.isActive;
  }

  /** Resolves with undefined unless the log is in use. Rejects with `CLUSTER_STORE_UNAVAILABLE`. */
  async ask<Answer>(request: Request<Answer>): Promise<Answer | undefined> {
    const { log, runtime } = this;
    if (log === undefined || !this.isInUse) return undefined;
    try {
      return await answerWithin(TIMEOUT_MS, 'the engine', (signal) => request(log, signal), [], runtime);
    } catch (cause) {
      throw new ClusterError('CLUSTER_STORE_UNAVAILABLE', `the history of runs failed: ${messageOf(cause)}`, {
        cause,
      });
    }
  }

  /** The `name` of the query is not encoded. */
  async readRuns({ name, lanes, from, before, limit }: RunPageQuery): Promise<ClusterRun[]> {
    const query = { name: name && encodeName(name), lanes, from, before, limit };
    const rows = lanes.length > 0 ? await this.ask((log, signal) => log.page(query, signal)) : [];
    return (rows ?? []).map((bytes) => decodeRun(Buffer.from(bytes).toString()));
  }

  /** A fail-over may lose these rows and nothing else, so a witness follows them (H2). */
  async append(rows: readonly RunRow[]): Promise<void> {
    await this.ask((log, signal) => log.append(rows, signal));
    await this.index.witnessWrite();
  }

  /** Repeats a deletion until nothing is left. Resolves with the number of rows. */
  async deleteAll(deleteSome: Request<number>, goesOn = (): boolean => true): Promise<number> {
    let total = 0;
    for (let count = 1; count > 0 && goesOn(); total += count) count = (await this.ask(deleteSome)) ?? 0;
    return total;
  }

  /** Since when the log has existed. It is 0 if none is in use, and undefined if it is new or was deleted. */
  async readOrigin(): Promise<number | undefined> {
    const query = { ...ALL_TIMES, lanes: [ORIGIN], name: ORIGIN, limit: 1 };
    const rows = await this.ask((log, signal) => log.page(query, signal));
    if (rows === undefined) return 0;
    return rows[0] && Number(Buffer.from(rows[0]).toString());
  }

  /** An origin that exists stays. */
  async writeOrigin(at: number): Promise<void> {
    const id = '0'.repeat(RUN_ID_CHARS);
    const row = {
      id,
      lane: ORIGIN,
      name: ORIGIN,
      bytes: Buffer.from(String(Math.ceil(at))),
      replaces: false,
    };
    await this.ask((log, signal) => log.append([row], signal));
  }
}
