/** The example `accounts` as real processes. Its provider is the witness: it sees each connection, and each message. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { createProvider, type ProviderEvent } from '../../../apps/examples/accounts/src/provider.js';
import { freePort } from '../../support/free-port.js';
import { linesOf } from '../../support/lines.js';
import { until } from '../../support/until.js';
import { closing, startBackend, type Backend } from '../../features/leadership/real-backends.fixture.js';

const ROOT = join(__dirname, '../../..');
const ACCOUNTS = Array.from({ length: 300 }, (_, at) => String(at));
/** It is longer than a step of the deploy, also on a busy machine. */
const REBALANCE_MS = 20_000;
/** A platform notices a ready replica with its next probe. */
const PROBE_MS = 1_000;
const CALLERS = 4;
const CALL_PAUSE_MS = 20;

interface Replica {
  readonly name: string;
  readonly url: string;
  readonly child: ChildProcess;
  calls: number;
}

let built: string;
beforeAll(() => {
  mkdirSync(join(ROOT, 'node_modules/.cache'), { recursive: true });
  built = mkdtempSync(join(ROOT, 'node_modules/.cache/accounts-'));
  const compiler = join(ROOT, 'node_modules/typescript-7/bin/tsc');
  spawnSync(process.execPath, [compiler, '-p', join(ROOT, 'apps/examples/accounts'), '--outDir', built]);
  writeFileSync(join(built, 'package.json'), '{ "type": "module" }');
});
afterAll(() => rmSync(built, { recursive: true, force: true }));

class Fleet {
  readonly events: ProviderEvent[] = [];
  readonly failures: string[] = [];
  readonly sent: string[] = [];
  /** The replicas that get requests, the oldest first. */
  readonly replicas: Replica[] = [];
  private started = 0;
  private env: Record<string, string> = {};

  count(type: ProviderEvent['type']): number {
    return this.events.filter((event) => event.type === type).length;
  }

  async begin(backend: Backend): Promise<void> {
    const [provider, port] = [createProvider((event) => this.events.push(event)), await freePort()];
    await once(provider.listen(port, '127.0.0.1'), 'listening');
    closing.push(() => provider.close());
    this.env = {
      ...(await startBackend(backend)),
      ...(backend === 'mesh' && { CLUSTER_BIND: '127.0.0.1', CLUSTER_GOSSIP_INTERFACE: '127.0.0.1' }),
      CLUSTER_NAME: 'accounts',
      CLUSTER_REBALANCE_AFTER_MS: String(REBALANCE_MS),
      PROVIDER_PORT: String(port),
    };
    await Promise.all([this.startReplica(), this.startReplica(), this.startReplica()]);
  }

  async startReplica(): Promise<void> {
    const [name, port] = [`accounts-${++this.started}@test`, await freePort()];
    const env = { ...this.env, PORT: String(port), CLUSTER_NODE_NAME: name, NO_COLOR: '1' };
    const child = spawn(process.execPath, [join(built, 'main.js')], {
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const log = linesOf(child);
    closing.push(() => child.kill('SIGKILL'));
    const replica = { name, url: `http://127.0.0.1:${port}/accounts`, child, calls: 0 };
    // A call for an account that is not open needs the store and a leader, as a readiness probe does.
    await until(`${name} is ready`, async () => {
      const { ok } = await fetch(`${replica.url}/none`, { method: 'DELETE' });
      return ok || Promise.reject(new Error(log.slice(-10).join('\n')));
    });
    this.replicas.push(replica);
  }

  /** As a load balancer would, this sends no further request to a replica that is about to stop. */
  async stopOldest(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const replica = this.replicas.shift() as Replica;
    await until('its requests have ended', () => replica.calls === 0);
    replica.child.kill(signal);
    await once(replica.child, 'exit');
  }

  async request(at: number, method: string, path: string, body?: object): Promise<string | undefined> {
    const replica = this.replicas[at % this.replicas.length] as Replica;
    replica.calls++;
    try {
      const headers = { 'content-type': 'application/json' };
      const response = await fetch(replica.url + path, {
        method,
        ...(body && { headers, body: JSON.stringify(body) }),
      });
      const text = await response.text();
      return response.ok ? undefined : `${response.status} ${text}`;
    } catch (error) {
      return String(error);
    } finally {
      replica.calls--;
    }
  }

  /** Returns a function that ends the calls. */
  keepSending(): () => Promise<unknown> {
    let [isOn, next] = [true, 0];
    const callers = Array.from({ length: CALLERS }, async () => {
      while (isOn) {
        const at = next++;
        const failure = await this.request(at, 'POST', `/${(at * 7) % ACCOUNTS.length}/messages`, {
          text: `m${at}`,
        });
        if (failure === undefined) this.sent.push(`m${at}`);
        else this.failures.push(failure);
        await pause(CALL_PAUSE_MS);
      }
    });
    return () => ((isOn = false), Promise.all(callers));
  }

  /** Resolves when all accounts are connected to running replicas, with the number of each. */
  awaitSpread(isEven = true): Promise<number[]> {
    return until(
      'all accounts are connected and spread',
      async () => {
        const listed = (await (await fetch(this.replicas[0]?.url ?? '')).json()) as {
          owner: string | null;
        }[];
        const counts = this.replicas.map(({ name }) => listed.filter(({ owner }) => owner === name).length);
        const isWhole = counts.reduce((sum, count) => sum + count) === ACCOUNTS.length;
        const isConnected = this.count('connected') - this.count('disconnected') === ACCOUNTS.length;
        const allowed = isEven ? ACCOUNTS.length / counts.length / 10 + 1 : Infinity;
        if (isWhole && isConnected && Math.max(...counts) - Math.min(...counts) <= allowed) return counts;
        await pause(200);
        throw new Error(`the replicas have ${counts.join(', ')}`);
      },
      120_000,
    );
  }
}

it.each<Backend>(['PostgreSQL', 'Redis', 'mesh'])(
  'L20 to L22: 300 accounts on %s go through a scale-up, a deploy and a kill, and none is connected twice',
  async (backend) => {
    const fleet = new Fleet();
    await fleet.begin(backend);
    for (const [at, id] of ACCOUNTS.entries())
      expect(await fleet.request(at, 'PUT', `/${id}`)).toBeUndefined();
    await fleet.awaitSpread();
    const stopSending = fleet.keepSending();
    closing.push(stopSending);

    await fleet.startReplica();
    const spread = await fleet.awaitSpread();
    const before = fleet.count('connected');
    for (let step = 0; step < 4; step++) {
      await fleet.startReplica();
      await pause(PROBE_MS);
      await fleet.stopOldest('SIGTERM');
    }
    await fleet.awaitSpread();
    const moves = (fleet.count('connected') - before) / ACCOUNTS.length;
    expect(fleet.failures).toEqual([]);
    const calls = fleet.sent.length;

    await fleet.stopOldest('SIGKILL');
    await fleet.awaitSpread(false);
    await stopSending();
    process.stdout.write(
      `${backend}: ${spread.join(', ')} after the scale-up, ${moves.toFixed(2)} moves of an id in the deploy, ` +
        `0 of ${calls} calls failed before the kill, and ${fleet.failures.length} in it\n`,
    );
    expect(fleet.count('connected twice')).toBe(0);
    expect(moves).toBeLessThanOrEqual(1.1);
    const arrived = fleet.events.flatMap(({ text }) => text ?? []);
    const distinct = new Set(arrived);
    expect([distinct.size, fleet.sent.filter((text) => !distinct.has(text))]).toEqual([arrived.length, []]);

    expect(await fleet.request(0, 'DELETE', '/7')).toBeUndefined();
    expect(fleet.events.findLast(({ account }) => account === '7')?.type).toBe('disconnected');
  },
  600_000,
);
