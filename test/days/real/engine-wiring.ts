/** Each process reaches a real server through a proxy of its own. */
import { fork, spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Launch } from '../story/notes.js';
import type { Outage } from '../story/story.js';
import { DelayingProxy } from './delaying-proxy.js';
import type { Plug, Wiring } from './wiring.js';

export interface Venue {
  readonly server: { readonly port: number; kill(): Promise<void>; start(): Promise<void> };
  readonly urlAt: (port: number) => string;
  readonly latencyMs: number;
  /** With the path of the compiled `door.ts`, each process has a network namespace, and can reach nothing but the server (G1). */
  readonly door?: string;
  /** Makes a copy that gets no further writes. The result starts that copy in the place of the killed server. */
  readonly cutReplica?: () => Promise<() => Promise<void>>;
  readonly meddlings?: Readonly<Record<string, () => Promise<unknown>>>;
  readonly env?: Readonly<Record<string, string>>;
}

/** The server learns so much later that a process has vanished. */
const KEEPALIVE_MS = 60_000;
const ISOLATED = ['--map-root-user', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', '-'];

export class EngineWiring implements Wiring {
  /** By the number of their process. */
  private readonly lines = new Map<number, DelayingProxy>();
  private readonly folder = mkdtempSync(join(tmpdir(), 'days-'));
  private slowness = { latencyMs: 0, until: 0 };
  private restarts: Promise<unknown> = Promise.resolve();
  private replica: Promise<() => Promise<void>> | undefined;

  constructor(private readonly venue: Venue) {}

  plugIn(program: string, launch: Launch): Plug {
    const line = new DelayingProxy(this.venue.server.port, () => {
      const { latencyMs } = Date.now() < this.slowness.until ? this.slowness : this.venue;
      return latencyMs > 0 ? Math.random() * latencyMs : null;
    });
    this.lines.set(launch.pid, line);
    return {
      child: this.startProcess(program, launch, line),
      cut: (ms, isSilent) => line.cut(ms, isSilent),
      // The proxy cannot tell events from answers.
      cutLink: (ms) => line.cut(ms, true),
      pull: (how) => void (how === 'vanish' && line.cut(KEEPALIVE_MS, true)),
    };
  }

  slowDown(latencyMs: number, ms: number): void {
    this.slowness = { latencyMs, until: Date.now() + ms };
  }

  /** The disk of the server is that of the test, so a stall stands in for a full one. */
  disturbStorage(how: Outage, ms: number): void {
    // The notes date a restart from now, although the server may need a moment to die.
    for (const line of this.lines.values()) line.cut(ms, how !== 'restart');
    if (how !== 'restart') return;
    const { server } = this.venue;
    const over = pause(ms);
    this.restarts = this.restarts.then(async () => {
      const takeOver = await this.replica;
      this.replica = undefined;
      await Promise.all([server.kill(), over]);
      await (takeOver ? takeOver() : server.start());
    });
  }

  /** The returned function must follow the next restart at once, which then brings the copy up. */
  cutReplica(): (() => void) | undefined {
    const replica = this.venue.cutReplica?.();
    return replica && ((): void => void (this.replica = replica));
  }

  meddle(how: string): Promise<unknown> {
    return this.venue.meddlings?.[how]?.() ?? Promise.reject(new Error(`the venue cannot ${how}`));
  }

  countConnections(pid: number): number {
    return this.lines.get(pid)?.connections ?? 0;
  }

  countBytes(): number {
    return this.lines.values().reduce((sum, { bytes }) => sum + bytes, 0);
  }

  async close(): Promise<void> {
    for (const line of this.lines.values()) line.close();
    rmSync(this.folder, { recursive: true, force: true });
    await this.restarts;
  }

  private async startProcess(program: string, launch: Launch, line: DelayingProxy): Promise<ChildProcess> {
    const { server, urlAt, door, env } = this.venue;
    const argument = JSON.stringify(launch);
    if (door === undefined)
      return fork(program, [argument], {
        env: { ...env, CLUSTER_ENGINE: urlAt(await line.listen()) },
        execArgv: [],
      });
    const file = join(this.folder, String(launch.pid));
    await line.listenAt(file);
    const command = [process.execPath, '--import', door, program, argument];
    return spawn('unshare', [...ISOLATED, ...command], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      env: { ...env, PATH: process.env['PATH'], CLUSTER_ENGINE: urlAt(server.port), DAYS_DOOR: file },
    });
  }
}
