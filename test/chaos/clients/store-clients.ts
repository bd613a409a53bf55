/**
 * Clients of the store. Each runs one operation at a time on a random node. All values are unique, so a read
 * identifies the write.
 */
import type { Recorder } from '../history/recorder.js';
import type { Ack, Operation, Outcome } from '../history/records.js';
import type { ChaosCluster } from '../lab/cluster.js';
import type { NodeProcess } from '../lab/node-process.js';
import type { Random } from '../random.js';
import { hold } from '../until.js';
import { call, textOf, type Answer } from './http.js';

export const KEYS = 'c:';
/** Number of keys that are repeatedly written and deleted. */
const SHARED_KEYS = 6;
/** Number of recent keys that a client uses again. */
const RECENT = 40;
/** Longer than a write waits for its acknowledgements, in milliseconds. */
const TIMEOUT_MS = 12_000;
const NOTHING_WAS_DONE = new Set([
  'ECONNREFUSED',
  'CLUSTER_STORE_NOT_READY',
  'CLUSTER_MINORITY',
  'CLUSTER_NOT_STARTED',
  'CLUSTER_STORE_BUSY',
  'NOT_FOUND',
]);

export class StoreClients {
  private isOver = false;
  private isPausing = false;
  private busy = 0;
  private readonly recent: string[] = [];
  private keys = 0;

  constructor(
    private readonly cluster: ChaosCluster,
    private readonly recorder: Recorder,
  ) {}

  /** Runs until `end`. */
  async run(client: string, random: Random, everyMs: number): Promise<void> {
    while (!this.isOver) {
      await hold(random.between(0, 2 * everyMs));
      const node = this.randomLife(random);
      if (this.isPausing || this.isOver || node === undefined) continue;
      this.busy += 1;
      await this.act(client, node, random);
      this.busy -= 1;
    }
  }

  end(): void {
    this.isOver = true;
  }

  /** Starts no new operations. `isQuiet` is true once the current ones have ended. */
  pause(): void {
    this.isPausing = true;
  }

  resume(): void {
    this.isPausing = false;
  }

  get isQuiet(): boolean {
    return this.busy === 0;
  }

  write(client: string, node: NodeProcess, key: string, ack: Ack): Promise<Operation> {
    return this.operate(client, node, 'write', key, ack);
  }

  delete(client: string, node: NodeProcess, key: string, ack: Ack): Promise<Operation> {
    return this.operate(client, node, 'delete', key, ack);
  }

  read(client: string, node: NodeProcess, key: string): Promise<Operation> {
    return this.operate(client, node, 'read', key, null);
  }

  private async act(client: string, node: NodeProcess, random: Random): Promise<void> {
    const ack = random.chance(0.2) ? 'local' : 'quorum';
    const draw = random.next();
    if (draw < 0.25) {
      // Written only once, so a later write cannot hide a loss.
      await this.write(client, node, this.freshKey(), ack);
      return;
    }
    const contended = `${KEYS}hot-${random.below(SHARED_KEYS)}`;
    const key = random.chance(0.5) && this.recent.length > 0 ? random.pick(this.recent) : contended;
    if (draw < 0.5) await this.write(client, node, contended, ack);
    else if (draw < 0.55) await this.write(client, node, key, ack);
    else if (draw < 0.68) await this.delete(client, node, key, ack);
    else await this.read(client, node, key);
  }

  private freshKey(): string {
    const key = `${KEYS}once-${++this.keys}`;
    this.recent.push(key);
    if (this.recent.length > RECENT) this.recent.shift();
    return key;
  }

  private randomLife(random: Random): NodeProcess | undefined {
    const there = this.cluster.running().filter(({ isListening, isHalted }) => isListening && !isHalted);
    return there.length > 0 ? random.pick(there) : undefined;
  }

  private async operate(
    client: string,
    node: NodeProcess,
    kind: Operation['kind'],
    key: string,
    ack: Ack | null,
  ): Promise<Operation> {
    const { recorder } = this;
    const id = recorder.nextOperation();
    const path = `/cluster/keys/${encodeURIComponent(key)}${ack === null ? '' : `?ack=${ack}`}`;
    const written = kind === 'write' ? `v${id}` : undefined;
    const method = { write: 'PUT', delete: 'DELETE', read: 'GET' } as const;
    const answer = await call(node, path, { method: method[kind], body: written, timeoutMs: TIMEOUT_MS });
    const { t0, t1, status, code } = answer;
    const operation: Operation = {
      type: 'operation',
      id,
      client,
      node: node.id,
      host: node.host,
      kind,
      key,
      value: written ?? (kind === 'read' && status === 200 ? textOf(answer.body, 'value') : null),
      ack,
      t0,
      t1,
      outcome: kind === 'read' ? outcomeOfRead(answer) : outcomeOf(answer),
      code: code || String(status),
    };
    recorder.add(operation);
    return operation;
  }
}

function outcomeOf({ status, code, body }: Answer): Outcome {
  if (status === 200) return 'ok';
  if (code === 'CLUSTER_QUORUM_UNAVAILABLE')
    return JSON.stringify(body).includes('nothing was written') ? 'failed' : 'applied';
  return NOTHING_WAS_DONE.has(code) ? 'failed' : 'open';
}

function outcomeOfRead({ status, code }: Answer): Outcome {
  return status === 200 || code === 'NOT_FOUND' ? 'ok' : 'failed';
}
