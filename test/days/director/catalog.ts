/** What happens to the catalog: many changes at once, items that harm their process, and leaders that are busy at first. */
import type { Journal } from '../ledger/journal.js';
import type { Stage } from '../story/stage.js';
import type { Act, Setup } from '../story/story.js';
import type { Faults } from './faults.js';
import type { Fleet } from './fleet.js';
import type { Users } from './users.js';

/** It outlasts each lease. */
const BLOCK_MS = 8_000;
const HARMS_MAX = 8;
const REWRITE_MS = 2_000;
/** A spoilt item that has had no call for so long gets no further one. */
const QUIET_MS = 60_000;
const PATIENCE_MS = 300_000;

/** Writes each item, and then rewrites, deletes or lends it. */
export async function rushCatalog(stage: Stage, users: Users, count: number): Promise<void> {
  for (const verbs of [['stock'], ['stock', 'stock', 'discard', 'lend']] as const) {
    for (let item = 0; item < count; item++)
      users.call(verbs[item % verbs.length] ?? 'stock', undefined, `item-${item}`);
    await stage.wait(500);
  }
}

export async function spoilItem(
  stage: Stage,
  users: Users,
  { harm, isRewritten }: Extract<Act, { type: 'spoil' }>,
): Promise<void> {
  const key = `item-spoilt-${harm}-${stage.now}`;
  users.call('stock', undefined, key);
  if (!isRewritten) return;
  await stage.wait(REWRITE_MS);
  users.call('stock', undefined, key);
}

export function watchCatalog(fleet: Fleet, faults: Faults, { catalog }: Setup): void {
  if (catalog === undefined) return;
  // A day would not end if its faults caused each other for ever.
  const [warm, calls] = [new Set<number>(), new Map<string, number>()];
  fleet.watch((note, replica) => {
    if (note.type === 'warming' && catalog.busyMs > 0 && warm.size < warm.add(note.pid).size)
      faults.block(replica, catalog.busyMs);
    if (note.type !== 'item' || note.step !== 'began' || !note.key.startsWith('item-spoilt')) return;
    const count = calls.get(note.key) ?? 0;
    calls.set(note.key, count + 1);
    if (count >= HARMS_MAX) return;
    if (note.key.includes('block')) faults.block(replica, BLOCK_MS);
    else replica.process.end('kill');
  });
}

/** The evening has no faults. */
export async function outlastSpoiltItems(stage: Stage, fleet: Fleet, journal: Journal): Promise<void> {
  if (!journal.story.acts.some(({ type }) => type === 'spoil')) return;
  let lastAt = stage.now;
  fleet.watch((note) => {
    if (note.type === 'item' && note.key.startsWith('item-spoilt')) lastAt = stage.now;
  });
  await fleet.waitFor(
    () => stage.now >= Math.max(lastAt, journal.list('disturbed').at(-1)?.until ?? 0) + QUIET_MS,
    PATIENCE_MS,
  );
}
