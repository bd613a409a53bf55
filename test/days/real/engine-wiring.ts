/** Each process reaches a real server through a proxy of its own. */
import { fork } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import type { Launch } from '../story/notes.js';
import type { Outage } from '../story/story.js';
import { DelayingProxy } from './delaying-proxy.js';
import type { Plug, Wiring } from './wiring.js';

export interface Venue {
  readonly server: { readonly port: number; kill(): Promise<void>; start(): Promise<void> };
  readonly urlAt: (port: number) => string;
  readonly latencyMs: number;
}

/** The server learns so much later that a process has vanished. */
const KEEPALIVE_MS = 60_000;

export class EngineWiring implements Wiring {
  private readonly lines: DelayingProxy[] = [];
  private slowness = { latencyMs: 0, until: 0 };
  private restarts = Promise.resolve();

  constructor(private readonly venue: Venue) {}

  plugIn(program: string, launch: Launch): Plug {
    const { server, urlAt } = this.venue;
    const line = new DelayingProxy(
      server.port,
      () => Math.random() * (Date.now() < this.slowness.until ? this.slowness : this.venue).latencyMs,
    );
    this.lines.push(line);
    return {
      child: line
        .listen()
        .then((port) =>
          fork(program, [JSON.stringify(launch)], { env: { CLUSTER_ENGINE: urlAt(port) }, execArgv: [] }),
        ),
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
    if (how !== 'restart') return this.lines.forEach((line) => line.cut(ms, true));
    const over = pause(ms);
    this.restarts = this.restarts.then(async () => {
      await Promise.all([this.venue.server.kill(), over]);
      await this.venue.server.start();
    });
  }

  async close(): Promise<void> {
    for (const line of this.lines) line.close();
    await this.restarts;
  }
}
