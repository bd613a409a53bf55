/** Replicas that only know their engine and their name. Each has a network namespace, so none can reach another. Needs `unshare` and `ip`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { linesOf } from './lines.js';
import { ProcessDriver } from './process-driver.js';
import { PATIENCE_MS, until } from './until.js';
import { programAt } from './program-at.js';

const PROGRAM = programAt(join(__dirname, '../programs/replica-node.mjs'));
const ISOLATED = ['--map-root-user', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', '-'];
/** Asking more often would be the main load. */
const ASK_MS = 200;
/** How long the manual lets a job wait for the run of a node that may be blocked. */
export const BLOCK_MS = 70_000;

/** Times are microseconds of the machine's monotonic clock. */
interface Fact {
  readonly type: 'leader' | 'lock' | 'set' | 'update' | 'balance' | 'tick' | 'once' | 'down';
  readonly node: string;
  readonly from: number;
  readonly to: number;
  readonly token: number;
  readonly value: string | number;
}

interface State {
  readonly state: string;
  readonly size: number;
  readonly isLeader: boolean;
  readonly done: Readonly<Record<'set' | 'update' | 'lock', number>>;
}

export class ReplicaFleet {
  /** The running replicas, the oldest first. */
  private replicas: ProcessDriver[] = [];
  private readonly all = new Map<
    ProcessDriver,
    { readonly name: string; readonly log: readonly string[]; readonly sockets: Set<Socket> }
  >();
  private readonly folder = mkdtempSync(join(tmpdir(), 'replicas-'));
  private keptSince = 0;
  /** When each replica was killed or frozen. Infinity stands for any time after the last fact that it has written. */
  private readonly interruptedAt = new Map<string, number>();

  constructor(private readonly url: string) {
    writeFileSync(join(this.folder, 'history'), '');
  }

  /** Ends the oldest replicas, among which the leader usually is. Resolves when the others work. */
  async scaleTo(count: number, signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    const ending = this.replicas.splice(0, this.replicas.length - count);
    if (signal === 'SIGKILL') for (const each of ending) this.noteInterruption(each, Infinity);
    await Promise.all(
      ending.map(({ process }) =>
        process.kill(signal)
          ? once(process, 'exit')
          : Promise.reject(new Error('a replica has ended by itself')),
      ),
    );
    while (this.replicas.length < count) this.replicas.push(this.startReplica());
    if (count > 0) await this.awaitWork();
  }

  /** Freezes the leader while it holds the lock or at the end of a run, until the others work without it. */
  async freezeLeader(act: 'freezeWithLock' | 'freezeInRun' = 'freezeWithLock'): Promise<void> {
    const leader = await until(
      'one leads',
      async () => this.replicas[(await this.states()).findIndex(({ isLeader }) => isLeader)],
    );
    this.replicas = this.replicas.filter((each) => each !== leader);
    await leader.ask(act);
    this.noteInterruption(leader, Infinity);
    await this.awaitWork();
    this.noteInterruption(leader, Number(process.hrtime.bigint() / 1_000n));
    leader.signal('SIGCONT');
    this.replicas.push(leader);
    await this.awaitWork();
  }

  /** Resolves when a replica has the lock, which it keeps for as long as it may. */
  async holdLock(): Promise<void> {
    await this.replicas[0]?.ask('holdLock');
  }

  /** Call it while the engine is down, if it will start without its data. */
  async forgetData(): Promise<void> {
    await this.awaitStates('have no connection', () =>
      [...this.all.values()].every(({ sockets }) => sockets.size === 0),
    );
    // A replica answers after it has read what the engine sent.
    await this.states();
    this.keptSince = Number(process.hrtime.bigint() / 1_000n);
  }

  /** Resolves when every feature works on every replica, and checks the history so far. */
  async awaitWork(): Promise<void> {
    const { length } = this.replicas;
    const before = await this.states();
    await this.awaitStates(
      'are green, with one leader',
      (states) =>
        states.every(({ state, size }) => state === 'green' && size === length) &&
        states.filter(({ isLeader }) => isLeader).length === 1,
    );
    const [ticks, singles] = [this.facts('tick').length, this.facts('once').length];
    const kinds = ['set', 'update', 'lock'] as const;
    await this.awaitStates('write, update and lock', (states) =>
      states.every(({ done }, index) =>
        kinds.every((kind) => done[kind] > (before[index]?.done[kind] ?? 0) + 2),
      ),
    );
    // A replica that was frozen or killed in the middle of a run may only be blocked, as far as the others can tell (C10).
    await this.awaitStates(
      'run the jobs',
      () => this.facts('tick').length > ticks && this.facts('once').length > singles,
      BLOCK_MS + PATIENCE_MS,
    );
    await this.awaitStates('answer each other', async () =>
      (await this.askAll<number>('answers')).every((count) => count === length),
    );
    const keys = this.keptValues('set');
    await this.awaitStates(
      'have all acknowledged writes',
      async () => (await this.askAll<string[]>('lacks', keys)).flat().length === 0,
    );
    await this.awaitStates('have at most three connections', () =>
      this.replicas.every((each) => (this.all.get(each)?.sockets.size ?? 0) <= 3),
    );
    const violations = {
      leaders: overlapsIn(this.facts('leader')),
      holders: overlapsIn(this.facts('lock')),
      updates: repeatedIn(this.keptValues('update')),
      balances: repeatedIn(this.keptValues('balance')),
      ticks: repeatedIn(this.uninterruptedTicks()),
      atMostOnce: repeatedIn(this.keptValues('once')),
    };
    if (Object.values(violations).flat().length > 0)
      throw new Error(`two at once, or twice: ${JSON.stringify(violations)}`);
  }

  facts(type: Fact['type']): readonly Fact[] {
    const lines = readFileSync(join(this.folder, 'history'), 'utf8').split('\n').slice(0, -1);
    return lines
      .filter((line) => line.startsWith(`{"type":"${type}"`))
      .map((line) => JSON.parse(line) as Fact);
  }

  /** The lines in which a replica says that it waits for the run of one that may be blocked. */
  listWaits(): readonly string[] {
    return [...this.all.values()].flatMap(({ log }) => log.filter((line) => line.includes('for its run on')));
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.all.keys(), (replica) => replica.end()));
    rmSync(this.folder, { recursive: true, force: true });
  }

  private keptValues(type: Fact['type']): readonly Fact['value'][] {
    return this.facts(type)
      .filter(({ to }) => to > this.keptSince)
      .map(({ value }) => value);
  }

  private noteInterruption(replica: ProcessDriver, at: number): void {
    this.interruptedAt.set(this.all.get(replica)?.name ?? '', at);
  }

  /** A kill or a freeze can come between a replica's last run and the record of its end. That tick must run again (C3), and no other may. */
  private uninterruptedTicks(): readonly Fact['value'][] {
    const ticks = this.facts('tick').filter(({ to }) => to > this.keptSince);
    const before = ticks.filter(({ node, to }) => to < (this.interruptedAt.get(node) ?? 0));
    const last = new Map(before.map((tick) => [tick.node, tick]));
    return ticks.filter((tick) => last.get(tick.node) !== tick).map(({ value }) => value);
  }

  private askAll<Answer>(act: string, ...args: readonly unknown[]): Promise<Answer[]> {
    return Promise.all(this.replicas.map((replica) => replica.ask<Answer>(act, ...args)));
  }

  private async states(): Promise<readonly State[]> {
    return this.askAll<State>('state').catch((cause: unknown) =>
      Promise.reject(new Error(this.lastLines(), { cause })),
    );
  }

  private async awaitStates(
    what: string,
    holds: (states: readonly State[]) => boolean | Promise<boolean>,
    patienceMs = PATIENCE_MS,
  ): Promise<void> {
    const check = async (): Promise<boolean> => {
      const states = await this.states();
      if (await holds(states)) return true;
      await pause(ASK_MS);
      throw new Error(`${JSON.stringify(states)}\n${this.lastLines()}`);
    };
    await until(`${this.replicas.length} replicas ${what}`, check, patienceMs);
  }

  private lastLines(): string {
    return this.replicas.flatMap((replica) => this.all.get(replica)?.log.slice(-8) ?? []).join('\n');
  }

  private startReplica(): ProcessDriver {
    const name = `replica-${this.all.size}`;
    const sockets = new Set<Socket>();
    const door = createServer((near) => {
      sockets.add(near);
      const far = connect({ port: Number(new URL(this.url).port), host: '127.0.0.1', noDelay: true });
      pipeline(near, far, near, () => sockets.delete(near));
    }).listen(join(this.folder, name));
    const child = spawn('unshare', [...ISOLATED, process.execPath, PROGRAM, this.folder, name], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: {
        PATH: process.env['PATH'],
        NO_COLOR: '1',
        NODE_ENV: 'production',
        CLUSTER_NAME: 'fleet',
        CLUSTER_ENGINE: this.url,
      },
    }).once('exit', () => door.close());
    const replica = new ProcessDriver(child);
    this.all.set(replica, { name, log: linesOf(child), sockets });
    return replica;
  }
}

/** Pairs of claims in which two nodes have one token, or a token is still claimed after a greater one was. */
function overlapsIn(claims: readonly Fact[]): readonly (readonly Fact[])[] {
  const found: Fact[][] = [];
  let [previous, latest]: (Fact | undefined)[] = [];
  for (const claim of claims.toSorted((one, other) => one.token - other.token || one.from - other.from)) {
    if (!(claim.token > 0)) found.push([claim]);
    if (previous?.token === claim.token && previous.node !== claim.node) found.push([previous, claim]);
    if (latest !== undefined && latest.from > claim.to) found.push([latest, claim]);
    if (latest === undefined || claim.from > latest.from) latest = claim;
    previous = claim;
  }
  return found.slice(0, 5);
}

function repeatedIn<Value>(values: readonly Value[]): readonly Value[] {
  const seen = new Set<Value>();
  return values.filter((value) => seen.size === seen.add(value).size);
}
