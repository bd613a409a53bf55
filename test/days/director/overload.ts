/** Sends the crowd for some rounds, and measures the idle traffic before and afterwards. */
import { IDLE_GROWTH_MAX } from '../ledger/overload.js';
import type { CrowdOrder, Note } from '../story/notes.js';
import type { Stage } from '../story/stage.js';
import type { Fleet } from './fleet.js';
import type { Users } from './users.js';

/** The idle requests of a node repeat within this time. */
const IDLE_MS = 5_000;
/** Entries expire and are cleaned up in the first of these periods. */
const IDLE_PERIODS_MAX = 12;
/** The last calls of users end within this time, and their timers run. */
const LAST_CALLS_MS = 3_000;
const PATIENCE_MS = 60_000;

export async function overloadCluster(
  stage: Stage,
  fleet: Fleet,
  users: Users,
  { rounds, ms }: { readonly rounds: number; readonly ms: number },
  setQuiet: (isQuiet: boolean) => void,
): Promise<void> {
  const { journal, replicas } = fleet;
  const orderAll = (step: CrowdOrder['step']): void =>
    replicas.forEach(({ process }) => process.send({ type: 'crowd', step }));

  async function weigh(): Promise<readonly Note<'weighed'>[]> {
    const { length } = journal.list('weighed');
    orderAll('weigh');
    if (await fleet.waitFor(() => journal.list('weighed').length === length + replicas.length, PATIENCE_MS))
      return journal.list('weighed').slice(length);
    throw new Error('an overloaded process does not answer');
  }

  async function countBytes(): Promise<number> {
    return stage.countEngineBytes?.() ?? (await weigh()).reduce((sum, { sentBytes }) => sum + sentBytes, 0);
  }

  /** The report pauses, because its ticks would hide a growth. */
  async function measureIdleTraffic(expected: number): Promise<number> {
    setQuiet(true);
    await users.insist('pause');
    await stage.wait(LAST_CALLS_MS);
    let bytesPerSecond = NaN;
    for (let periods = 0; periods < IDLE_PERIODS_MAX && !(bytesPerSecond <= expected); periods++) {
      const [bytes, since] = [await countBytes(), stage.now];
      await stage.wait(IDLE_MS);
      bytesPerSecond = Math.round((((await countBytes()) - bytes) * 1_000) / (stage.now - since));
    }
    fleet.note({ type: 'idled', bytesPerSecond });
    await users.insist('resume');
    setQuiet(false);
    return bytesPerSecond;
  }

  const idle = await measureIdleTraffic(Infinity);
  fleet.note({ type: 'crowded', step: 'came' });
  orderAll('come');
  for (let round = 0; round < rounds; round++) {
    replicas[round % replicas.length]?.process.send({ type: 'crowd', step: 'surge' });
    await stage.wait(ms);
    await weigh();
    fleet.note({ type: 'crowded', step: 'round' });
    await stage.wait(1);
  }
  orderAll('leave');
  for (
    const deadline = stage.now + PATIENCE_MS;
    (await weigh()).some(({ open }) => open > 0);
    await stage.wait(1_000)
  )
    if (stage.now > deadline) throw new Error('a call of the crowd never ends');
  fleet.note({ type: 'crowded', step: 'left' });
  await measureIdleTraffic(idle * IDLE_GROWTH_MAX);
  await weigh();
}
