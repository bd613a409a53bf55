/** Scenarios without a fault, in which the load alone must not take a lock from its holder (G8), or stop the work (G9). */
import type { EngineRequest, MemoryConnection } from '@nest-cluster/testing/internal';
import type { EngineFleet } from './engine-fleet.js';
import type { LockWish } from './lock-users.js';

const RUSH_MS = 12_000;
/** Time that the engine needs for a request about a lock, and for a batch of packets, in milliseconds. */
const SERVICE_MS: Partial<Record<EngineRequest['part'], number>> = { locks: 4, pubSub: 100 };
/** A free lock takes a claim and a release. */
const LOCKS_PER_SECOND = 1_000 / 4 / 2;

/** Hot keys, then keys that are used once, then large messages. */
export async function busyDay(fleet: EngineFleet): Promise<void> {
  for (const play of [crowdOneLock, overloadEngine, floodMessages]) {
    fleet.stage.note(`busy with ${play.name}`);
    await play(fleet);
    fleet.fault = undefined;
  }
}

/** The holder gets its answers late, as a busy process does, and all others try its lock, wait for it, and give up. */
async function crowdOneLock(fleet: EngineFleet): Promise<void> {
  const { stage, locks, running } = fleet;
  const holder = stage.pick(running);
  const key = `lock:hot ${stage.lastId}`;
  const cost = { tries: 0, requests: 0 };
  fleet.fault = ({ part, key: asked }, line) => {
    if (asked === key) cost.requests++;
    return part === 'locks' && line === holder.connection ? { answerMs: 50 } : undefined;
  };
  stage.calmSince = stage.now;
  const ttlMs = stage.pick([1_000, 10_000]);
  const held = locks.takeLock(holder, { key, ttlMs, waitMs: 0, workMs: RUSH_MS, isHealthy: true });
  await stage.sleep(500);
  const patient: Promise<boolean>[] = [];
  for (const until = stage.now + RUSH_MS - 1_000; stage.now < until; cost.tries++) {
    const wish = { key, ttlMs: 10_000, workMs: 1 };
    const impatience = stage.pick([{ waitMs: 0 }, { waitMs: 200 }, { waitMs: 30_000, givesUpMs: 100 }]);
    if (cost.tries % 200 === 100)
      patient.push(locks.takeLock(stage.pick(running), { ...wish, waitMs: 30_000 }));
    else void locks.takeLock(stage.pick(running), { ...wish, ...impatience });
    await stage.sleep(stage.between(0, 20));
  }
  if ((await Promise.all([held, ...patient])).includes(false))
    stage.violate('G9', `a call that waits long enough does not get ${key}`);
  if (cost.requests > 3 * cost.tries)
    stage.violate('G9', `${cost.tries} tries of ${key} take ${cost.requests} requests`);
  stage.calmSince = Infinity;
}

/** One node asks for three times as many locks as the engine can serve, and holds another one meanwhile. */
async function overloadEngine(fleet: EngineFleet): Promise<void> {
  const { stage, locks } = fleet;
  const caller = stage.pick(fleet.running);
  const createWish = (): LockWish => ({
    key: `lock:once ${++stage.lastId}`,
    ttlMs: 10_000,
    waitMs: 1_000,
    workMs: 1,
    isHealthy: true,
  });
  const held = locks.takeLock(caller, { ...createWish(), workMs: RUSH_MS });
  limitEngine(fleet, 'locks');
  const { refusals } = locks;
  const calls: Promise<boolean>[] = [];
  for (const until = stage.now + RUSH_MS; stage.now < until; await stage.sleep(1_000 / LOCKS_PER_SECOND / 3))
    calls.push(locks.takeLock(caller, { ...createWish(), ...(stage.random() < 0.05 && { givesUpMs: 500 }) }));
  const grants = (await Promise.all(calls)).filter(Boolean).length;
  // An engine without eras takes a third request, which reads the era.
  const possible = ((stage.hasEras ? 1 : 2 / 3) * LOCKS_PER_SECOND * RUSH_MS) / 1_000;
  if (!(await held) || grants < 0.7 * possible)
    stage.violate('G9', `only ${grants} of ${calls.length} calls get a free lock`);
  const late = calls.length - grants - (locks.refusals - refusals);
  if (late > 0.1 * calls.length)
    stage.violate('G9', `${late} of ${calls.length} calls fail without being told of the overload`);
}

/** The packet that wakes a waiter must not stand behind the messages of the holder. */
async function floodMessages(fleet: EngineFleet): Promise<void> {
  const { stage, locks } = fleet;
  const [holder, waiter] = fleet.running;
  if (holder === undefined || waiter === undefined) return;
  const wish = { key: `lock:behind messages ${stage.lastId}`, ttlMs: 10_000, waitMs: 10_000, workMs: 1 };
  const held = locks.takeLock(holder, { ...wish, workMs: 1_500 });
  await stage.sleep(300);
  const waited = locks.takeLock(waiter, wish);
  await stage.sleep(1_000);
  limitEngine(fleet, 'pubSub');
  for (let count = 0; count < 50; count++) holder.node.bus.post(waiter.node.self, 'bulk', 'x'.repeat(60_000));
  await held;
  const releasedAt = stage.now;
  if (!(await waited) || stage.now > releasedAt + 500)
    stage.violate('G9', `a lock moves ${Math.round(stage.now - releasedAt)} ms after its release`);
}

/** The engine serves these requests of each node one after the other, also those whose caller has given up. */
function limitEngine(fleet: EngineFleet, limited: EngineRequest['part']): void {
  const { stage } = fleet;
  const freeAt = new Map<MemoryConnection, number>();
  fleet.fault = ({ part, type }, line) => {
    if (part !== limited || type === 'event') return undefined;
    const doneAt = Math.max(stage.now, freeAt.get(line) ?? 0) + (SERVICE_MS[part] ?? 0);
    freeAt.set(line, doneAt);
    return { delayMs: doneAt - stage.now };
  };
}
