/** Connects virtual processes to the engine in memory. */
import {
  MemoryEngine,
  type EngineFault,
  type EngineRequest,
  type MemoryConnection,
} from '@nest-cluster/testing';
import type { Outage } from '../story/story.js';
import { readInPages } from './change-pages.js';
import type { Clock } from './clock.js';
import type { EventLoop } from './event-loop.js';
import type { Plug, Wiring } from './wiring.js';

/** A server notices after this time that the host of a connection is gone. */
const KEEPALIVE_MS = 120_000;
/** Each other process takes so long to read a page of changes. */
const PAGE_MS = 100;
/** A full disk refuses what needs room. Leases and heartbeats are changed in place. */
const GROWING: readonly EngineRequest['part'][] = ['store', 'records', 'schedules'];

export class EngineWiring implements Wiring {
  private readonly engine: MemoryEngine;
  private readonly until: Record<Outage, number> = { restart: 0, stall: 0, full: 0 };
  private readonly silentUntil = new Map<MemoryConnection, number>();
  private readonly deafUntil = new Map<MemoryConnection, number>();
  private readonly lateUntil = new Map<MemoryConnection, number>();

  constructor(
    private readonly clock: Clock,
    private readonly drawLatency: () => number,
    readWall: () => number,
  ) {
    this.engine = new MemoryEngine({
      runtime: { mono: () => clock.now, after: (ms, act) => clock.after(ms, act) },
      revisionClock: readWall,
    });
    this.engine.fault = (request, connection) => this.decideFault(request, connection);
  }

  plugIn(loop: EventLoop): Plug {
    const { clock, silentUntil, deafUntil, lateUntil } = this;
    const connection = this.engine.connect('shop');
    const pageMs = PAGE_MS * (this.engine.connections.length % 2);
    let cuts = 0;
    return {
      options: {
        engine: { name: 'memory', connect: () => readInPages(passThrough(loop, connection), loop, pageMs) },
      },
      cut: (ms, isSilent) => {
        if (isSilent)
          return void silentUntil.set(connection, Math.max(silentUntil.get(connection) ?? 0, clock.now + ms));
        cuts++;
        connection.isReachable = false;
        clock.after(ms, () => (connection.isReachable = --cuts === 0));
      },
      cutLink: (ms) =>
        void deafUntil.set(connection, Math.max(deafUntil.get(connection) ?? 0, clock.now + ms)),
      delayChanges: (ms) =>
        void lateUntil.set(connection, Math.max(lateUntil.get(connection) ?? 0, clock.now + ms)),
      pull: (how) => void clock.after(how === 'vanish' ? KEEPALIVE_MS : 0, () => void connection.close()),
    };
  }

  disturbStorage(how: Outage, ms: number): void {
    const { clock, engine, until } = this;
    until[how] = Math.max(until[how], clock.now + ms);
    if (how !== 'restart') return;
    engine.isAvailable = false;
    clock.after(ms, () => {
      if (clock.now < until.restart) return;
      engine.restart();
      engine.isAvailable = true;
    });
  }

  cutReplica(): () => void {
    return this.engine.cutReplica();
  }

  private decideFault({ part, type }: EngineRequest, connection: MemoryConnection): EngineFault {
    const { now } = this.clock;
    const lateUntil = part === 'store' ? (this.lateUntil.get(connection) ?? 0) : 0;
    const deafUntil = type === 'event' ? Math.max(lateUntil, this.deafUntil.get(connection) ?? 0) : 0;
    const heldMs = Math.max(now, deafUntil, this.until.stall, this.silentUntil.get(connection) ?? 0) - now;
    const times = { delayMs: heldMs + this.drawLatency(), answerMs: this.drawLatency() };
    return now < this.until.full && type === 'write' && GROWING.includes(part)
      ? { ...times, loses: 'request' }
      : times;
  }
}

/** A copy of a connection, or of a part of it, whose answers and events wait for the event loop. */
function passThrough<Part>(loop: EventLoop, part: Part): Part;
function passThrough(loop: EventLoop, part: unknown): unknown {
  if (part instanceof Promise)
    return new Promise((resolve, reject) => {
      part.then(
        (value) => loop.enter(() => resolve(value)),
        (error: Error) => loop.enter(() => reject(error)),
      );
    });
  if (typeof part === 'function') {
    const defer = (given: unknown): unknown =>
      typeof given === 'function'
        ? (...event: unknown[]) => loop.enter(() => void Reflect.apply(given, undefined, event))
        : given;
    return (...given: unknown[]) =>
      passThrough<unknown>(loop, Reflect.apply(part, undefined, given.map(defer)));
  }
  if (typeof part !== 'object' || part === null) return part;
  return Object.fromEntries(
    Object.entries(part).map(([key, value]) => [key, passThrough<unknown>(loop, value)]),
  );
}
