/**
 * Runs a feature suite on a real PostgreSQL or Redis. The nodes keep their virtual time, which stands still while a request or a
 * notification is on its way. Leases and heartbeats stay in the engine in memory, because the real clock of a server would end them.
 */
import { randomUUID } from 'node:crypto';
import type {
  ClusterOptions,
  EngineConnection,
  EngineSpace,
  EngineSpaceName,
  PubSub,
} from '@nest-cluster/core';
import { VirtualTime } from '@nest-cluster/core/internal';
import {
  ClusterTestingModule,
  type EngineRequest,
  type MemoryConnection,
  type MemoryEngine,
} from '@nest-cluster/testing';
import { ENGINES, type EngineServer } from '../system/engines/engines.js';
import './engine-backend.js';

/** The testing package keeps these two parts to itself. */
interface MemoryLine {
  request<Answer>(request: EngineRequest, signal: AbortSignal, execute: () => Answer): Promise<Answer>;
  subscribe(
    part: string,
    key: string,
    signal: AbortSignal,
    attach: (send: (deliver: () => void) => void) => () => void,
  ): Promise<void>;
}
interface TestEngine {
  readonly memory: MemoryEngine;
  optionsFor(name: string, options: ClusterOptions): ClusterOptions;
}

/** A notification that has not come after so many real milliseconds is lost, and the test must then show what that costs. */
const NOTIFICATION_MS = 20_000;
/** After so many round trips without a rest, a millisecond passes. Otherwise a loop of calls would stop the clocks. */
const FREE_ROUNDS = 50;

/** `jest.config.mjs` sets it. */
declare const SERVER: string;
const engine = ENGINES.find(({ name }) => name === SERVER)!;
let server: EngineServer;
beforeAll(async () => void (server = await engine.start()));
afterAll(() => server.close());

const underWay = new Set<Promise<unknown>>();

function holdClock<Result>(work: Promise<Result>): Promise<Result> {
  const held: Promise<unknown> = work.catch(() => undefined).then(() => underWay.delete(held));
  underWay.add(held);
  return work;
}

const steps = VirtualTime.prototype as unknown as { rest(): Promise<void> };
const rest = Reflect.get(steps, 'rest');
steps.rest = async function (this: VirtualTime) {
  for (let round = 0; round < FREE_ROUNDS; round++) {
    await Promise.all(underWay);
    await rest.call(this);
    if (underWay.size === 0) return;
  }
  // While a callback waits, the next step is a millisecond at most.
  this.runtime.soon(() => undefined);
};

/** One subscription, which holds the clock until it has received what the test knows to be sent. */
class Subscriber<Mark> {
  private readonly awaited = new Map<Mark, () => void>();

  expect(mark: Mark): void {
    if (this.awaited.has(mark)) return;
    const timer = setTimeout(() => this.receive((each) => each === mark), NOTIFICATION_MS);
    void holdClock(new Promise<void>((resolve) => this.awaited.set(mark, resolve))).then(() =>
      clearTimeout(timer),
    );
  }

  receive(isCovered: (mark: Mark) => boolean): void {
    for (const [mark, resolve] of this.awaited) if (isCovered(mark) && this.awaited.delete(mark)) resolve();
  }
}

/** What the nodes of one cluster in a test share. */
class Traffic {
  readonly name = randomUUID();
  readonly followers = new Set<{ part: string; revision: number; subscriber: Subscriber<number> }>();
  readonly listeners = new Set<{ channel: string; subscriber: Subscriber<string> }>();
  readonly latest = new Map<string, number>();

  noteWrite(part: string, revision: number): void {
    this.latest.set(part, Math.max(revision, this.latest.get(part) ?? 0));
    for (const each of this.followers)
      if (each.part === part && each.revision < revision) each.subscriber.expect(revision);
  }
}

/** Sends each call that has a signal over the line, which a test can cut. */
function sendOverLine<Part extends object>(
  real: Part,
  line: MemoryLine,
  part: EngineRequest['part'],
  own: Partial<Part> = {},
): Part {
  return new Proxy(real, {
    get(_, name) {
      // Entries must expire in virtual time.
      if (part === 'store' && name === 'readClock') return undefined;
      const member: unknown = Reflect.get(own, name) ?? Reflect.get(real, name);
      if (typeof member !== 'function' || name === 'follow' || name === 'listen') return member;
      return (...args: unknown[]): unknown => {
        const signal = args.find((arg) => arg instanceof AbortSignal);
        if (signal === undefined) return member.apply(real, args);
        const type = name === 'list' ? name : name === 'write' || name === 'publish' ? 'write' : 'read';
        const key = typeof args[0] === 'string' ? args[0] : ((args[0] as { key?: string }).key ?? '');
        return line.request({ part, type, key }, signal, () =>
          holdClock(member.apply(real, args) as Promise<unknown>),
        );
      };
    },
  });
}

/** Ends when the real subscription does, or when the line is cut. */
function subscribe<Result>(
  line: MemoryLine,
  { part, key }: Pick<EngineRequest, 'part' | 'key'>,
  signal: AbortSignal,
  open: (send: (deliver: () => void) => void, signal: AbortSignal) => Promise<Result>,
): Promise<Result | void> {
  const ending = new AbortController();
  return new Promise<Result | void>((resolve, reject) => {
    const both = AbortSignal.any([signal, ending.signal]);
    line
      .subscribe(part, key, both, (send) => {
        open(send, both).then(resolve, reject);
        return () => undefined;
      })
      .then(resolve, reject);
  }).finally(() => ending.abort());
}

function wrapSpace(
  real: EngineSpace,
  line: MemoryLine,
  traffic: Traffic,
  part: EngineSpaceName,
): EngineSpace {
  return sendOverLine(real, line, part, {
    async write(write, signal) {
      const result = await real.write(write, signal);
      if (result.type === 'written') traffic.noteWrite(part, result.revision);
      return result;
    },
    follow: (after, changed, signal) =>
      subscribe(line, { part, key: '' }, signal, (send, ended) => {
        const follower = { part, revision: after, subscriber: new Subscriber<number>() };
        traffic.followers.add(follower);
        traffic.noteWrite(part, traffic.latest.get(part) ?? 0);
        ended.addEventListener('abort', () => {
          traffic.followers.delete(follower);
          follower.subscriber.receive(() => true);
        });
        const receive: typeof changed = (change, isBehind) => {
          send(() => changed(change, isBehind));
          follower.revision = change.revision;
          follower.subscriber.receive((revision) => revision <= change.revision);
        };
        return real.follow(after, receive, ended);
      }),
  });
}

function wrapPubSub(real: PubSub, line: MemoryLine, traffic: Traffic): PubSub {
  return sendOverLine(real, line, 'pubSub', {
    publish(packets, signal) {
      for (const { channel, subscriber } of traffic.listeners)
        for (const packet of packets) if (packet.channel === channel) subscriber.expect(packet.text);
      return real.publish(packets, signal);
    },
    listen: (channel, heard, signal, began) =>
      subscribe(line, { part: 'pubSub', key: channel }, signal, (send, ended) => {
        const listener = { channel, subscriber: new Subscriber<string>() };
        // No packet has an empty text, so it stands for the beginning.
        listener.subscriber.expect('');
        ended.addEventListener('abort', () => {
          traffic.listeners.delete(listener);
          listener.subscriber.receive(() => true);
        });
        const receive = (text: string): void => {
          send(() => (text === '' ? began() : heard(text)));
          listener.subscriber.receive((awaited) => awaited === text);
        };
        return real.listen(channel, receive, ended, () => (traffic.listeners.add(listener), receive('')));
      }),
  });
}

const traffics = new WeakMap<MemoryEngine, Traffic>();

/** Replaces the entries and the messages of a connection in memory with those of the server. */
async function moveToServer(memory: MemoryEngine, connection: MemoryConnection): Promise<EngineConnection> {
  const line = (memory as unknown as { lines: Map<MemoryConnection, MemoryLine> }).lines.get(connection)!;
  const traffic = traffics.get(memory) ?? new Traffic();
  traffics.set(memory, traffic);
  const real = await engine.engineOf({ url: engine.urlAt(server.port) }).connect(traffic.name);
  const names = ['store', 'members', 'locks'] as const;
  const spaces = new Map(names.map((name) => [name, wrapSpace(real.space(name), line, traffic, name)]));
  return {
    ...connection,
    space: (name) => spaces.get(name)!,
    pubSub: wrapPubSub(real.pubSub, line, traffic),
    ...(real.storeHeadAtLock && { storeHeadAtLock: real.storeHeadAtLock.bind(real) }),
    async close() {
      await connection.close();
      await holdClock(real.close());
    },
  };
}

function useServer(testEngine: TestEngine): void {
  const optionsFor = testEngine.optionsFor.bind(testEngine);
  testEngine.optionsFor = (name, options) => {
    const decided = optionsFor(name, options);
    const inMemory = decided.engine as MemoryEngine;
    const connect = (cluster: string) =>
      holdClock(moveToServer(testEngine.memory, inMemory.connect(cluster)));
    return { ...decided, engine: { name: inMemory.name, connect } };
  };
}

const clusters = ClusterTestingModule.prototype as unknown as { create(...args: unknown[]): unknown };
const create = Reflect.get(clusters, 'create');
clusters.create = function (this: { testEngine?: TestEngine }, ...args) {
  if (this.testEngine !== undefined && !Object.hasOwn(this.testEngine, 'optionsFor'))
    useServer(this.testEngine);
  return create.apply(this, args);
};
