/** Takes three replicas through a quiet morning, rounds of load, and a quiet evening. */
import { fork } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Engine } from '../../system/engines/engines.js';
import { DelayingProxy } from '../../days/real/delaying-proxy.js';
import { forkNodes } from '../fork-nodes.js';
import { linesOf } from '../lines.js';
import { ProcessDriver } from '../process-driver.js';
import { until } from '../until.js';
import {
  IDLE_GROWTH_MAX,
  NAMES,
  sumOf,
  type Day,
  type NodeRound,
  type NodeState,
  type Round,
} from './day.js';

const PROGRAM = join(__dirname, '../../programs/busy-node.mjs');
/** The rounds take turns in these latencies of the engine. Each has a rush on one node. A backlog only grows while a latency lasts. */
const LATENCIES_MS = (process.env['BUSY_DAY_LATENCIES_MS'] ?? '2,30,30,30,30,30,2,2').split(',').map(Number);
export const ROUND_MS = 7_500;
/** The idle requests of a node repeat within this time. */
const IDLE_MS = 5_000;
/** Entries expire and are cleaned up in the first of these periods. */
const IDLE_PERIODS_MAX = 12;
const SETTINGS = { NODE_OPTIONS: '--expose-gc', NO_COLOR: '1', CLUSTER_STORE_WRITES_MAX: '500' };

/** Without an engine, the replicas form a mesh. */
export async function runBusyDay(seconds: number, engine?: Engine): Promise<Day> {
  const server = await engine?.start();
  const distant = server && (await DelayingProxy.start(server.port));
  const url = distant && engine?.urlAt(distant.port);
  const nodes =
    url === undefined
      ? await forkNodes(PROGRAM, NAMES, SETTINGS)
      : NAMES.map((name) => {
          const env = { ...SETTINGS, CLUSTER_ENGINE: url, CLUSTER_NODE_NAME: name };
          return new ProcessDriver(fork(PROGRAM, [], { silent: true, env }));
        });
  const logs = nodes.map((node) => linesOf(node.process));
  try {
    return { ...(await new BusyDay(nodes, distant).run(seconds)), log: logs.flat() };
  } catch (cause) {
    throw new Error(logs.flatMap((log) => log.slice(-10)).join('\n'), { cause });
  } finally {
    await Promise.all(nodes.map((node) => node.end()));
    distant?.close();
    await server?.close();
  }
}

class BusyDay {
  constructor(
    private readonly nodes: readonly ProcessDriver[],
    private readonly distant: DelayingProxy | undefined,
  ) {}

  async run(seconds: number): Promise<Omit<Day, 'log'>> {
    await this.awaitStates('are ready', ({ isReady }) => isReady);
    // The first lock of a new Redis waits, and the requests of the start end meanwhile.
    await this.askAll('takeReport');
    await this.askAll('releaseReport');
    const idleBefore = await this.measureIdleBytes(Infinity);
    await this.askAll('takeReport');
    await this.nodes[0]?.ask('crons', 'resume');
    await this.askAll('endRound');
    const before = await this.askAll<NodeState>('state');

    const from = Date.now();
    await this.askAll('open');
    const rounds: Round[] = [];
    while (rounds.length * ROUND_MS < seconds * 1_000) rounds.push(await this.runRound(rounds.length));
    await this.askAll('close');
    const to = Date.now();

    await this.awaitStates('have ended all calls', ({ open }) => open === 0);
    await this.askAll('releaseReport');
    const idle = { before: idleBefore, after: await this.measureIdleBytes(idleBefore * IDLE_GROWTH_MAX) };
    const evening = await this.askAll<NodeRound>('endRound');
    return { from, to, rounds, evening, before, after: await this.askAll<NodeState>('state'), idle };
  }

  private async runRound(index: number): Promise<Round> {
    if (this.distant) this.distant.latencyMs = LATENCIES_MS[index % LATENCIES_MS.length] ?? 0;
    await this.nodes[index % this.nodes.length]?.ask('rush');
    await pause(ROUND_MS);
    return this.askAll<NodeRound>('endRound');
  }

  /** Measures until a period has at most this many bytes in a second. The job pauses, because its ticks would hide a growth. */
  private async measureIdleBytes(expected: number): Promise<number> {
    await this.nodes[0]?.ask('crons', 'pause');
    for (let periods = 1; ; periods++) {
      const [bytes, since] = [await this.countBytes(), Date.now()];
      await pause(IDLE_MS);
      const rate = Math.round((((await this.countBytes()) - bytes) * 1_000) / (Date.now() - since));
      if (rate <= expected || periods === IDLE_PERIODS_MAX) return rate;
    }
  }

  private async countBytes(): Promise<number> {
    return this.distant?.bytes ?? sumOf(await this.askAll<number>('meshBytes'));
  }

  private async awaitStates(what: string, holds: (state: NodeState) => boolean): Promise<void> {
    await until(`the nodes ${what}`, async () => (await this.askAll<NodeState>('state')).every(holds));
  }

  private askAll<Answer>(act: string): Promise<Answer[]> {
    return Promise.all(this.nodes.map((node) => node.ask<Answer>(act)));
  }
}
