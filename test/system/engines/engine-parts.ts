/** The parts of an engine without a node around them. They end with their test. */
import { setMaxListeners } from 'node:events';
import type { EngineConnection, StoreEngine } from '@nest-cluster/core';
import { MirrorStore, StoreClock } from '@nest-cluster/core/internal';
import { until } from '../../support/until.js';
import type { Scope } from './nodes.js';

export function signalOf(scope: Scope): AbortSignal {
  const ending = new AbortController();
  setMaxListeners(Infinity, ending.signal);
  scope.defer(() => ending.abort());
  return ending.signal;
}

/** Resolves with the list that the texts of these channels are added to. */
export async function listenTo(
  { pubSub }: Pick<EngineConnection, 'pubSub'>,
  signal: AbortSignal,
  ...channels: readonly string[]
): Promise<string[]> {
  const heard: string[] = [];
  for (const channel of channels)
    await new Promise<void>((began, failed) => {
      pubSub
        .listen(channel, (text) => heard.push(text), signal, began)
        .then(() => failed(new Error('the subscription has ended')), failed);
    });
  return heard;
}

/** Resolves when it has all entries. */
export async function mirrorOf(
  scope: Scope,
  engine: StoreEngine,
  writeTimeoutMs = 30_000,
): Promise<MirrorStore> {
  const ignore = (): undefined => undefined;
  const limits = { maxValueBytes: 1_000_000, writeTimeoutMs, writesMax: 10_000 };
  const clock = new StoreClock();
  clock.settle();
  const mirror = new MirrorStore('the engine', engine, limits as never, ignore as never, clock);
  mirror.start({ name: 'a' } as never, { changed: ignore, ready: ignore, lagging: ignore } as never);
  scope.defer(() => mirror.stop());
  await until('the mirror has the entries', () => mirror.isReady);
  return mirror;
}

/** The methods that a `StoreEngine` must have, and nothing else. */
export function requiredOf(engine: StoreEngine): StoreEngine {
  return {
    list: engine.list.bind(engine),
    follow: engine.follow.bind(engine),
    read: engine.read.bind(engine),
    write: engine.write.bind(engine),
  };
}

/** Changes arrive long after answers. The delay must never shrink, because changes must keep their order. */
export function lagging(engine: StoreEngine, delayMs = (): number => 30): StoreEngine {
  return {
    ...requiredOf(engine),
    follow: (after, changed, signal) =>
      engine.follow(after, (...change) => setTimeout(() => changed(...change), delayMs()).unref(), signal),
  };
}
