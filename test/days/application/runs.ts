/** The body of all jobs and handlers. It uses the cluster, takes its time, and gets into the trouble that the story asks for. */
import * as core from '@nest-cluster/core';
import type { ClusterTick } from '@nest-cluster/core';
import type { Verb } from '../story/notes.js';
import { tenantOf, type Job, type Recipe, type Trouble } from '../story/story.js';
import type { Shop } from './shop.js';
import { nameError, sleepUnlessAborted, type Surroundings } from './surroundings.js';

const VERBS: Partial<Record<Recipe, Verb>> = {
  counter: 'count',
  wallet: 'deposit',
  exports: 'export',
  quotes: 'quote',
  cache: 'fill',
  books: 'sign',
  messages: 'forward',
};
/** The calls of users have lower ids. */
const IDS_PER_PROCESS = 1_000_000;
/** A backlog of hours would cost too much if its runs used the cluster. */
const RECENT_MS = 60_000;
/** Former releases have neither keys nor postponements. */
export const KNOWS_TENANTS: boolean = 'PostponeError' in core;

export class Runs {
  trouble: { readonly how: Trouble; readonly until: number } | undefined;
  /** In the evening runs take no time, so that a backlog of hours ends. */
  isHurried = false;
  private count = 0;

  constructor(
    private readonly world: Surroundings,
    private readonly findShop: () => Shop | undefined,
  ) {}

  async run(job: Job, tick: ClusterTick, finish?: () => Promise<void>): Promise<void> {
    const { name, scheduledAt, attempt, token, data, signal, isManual } = tick;
    const { note, pid, now, story } = this.world;
    // The former release calls a method even after its run has ended, so an application must check that.
    if (this.world.code.isFormer) signal.throwIfAborted();
    const number = ++this.count;
    const run = { job, key: job === 'timer' ? name : '', dueAt: scheduledAt, run: `${pid}.${number}` };
    const shop = this.isHurried || now() - scheduledAt > RECENT_MS ? undefined : this.findShop();
    const entries = story.recipes.includes('entries') ? shop?.data : undefined;
    const noteAbort = (): void => note({ type: 'aborted', run: run.run, code: nameError(signal.reason) });
    let isDone = false;
    let postponedMs: number | undefined;
    const keyed = KNOWS_TENANTS &&
      job === 'timer' &&
      story.setup.perKey !== undefined && { tenant: tenantOf(tick) };
    note({ type: 'began', ...run, ...keyed, attempt, token, data, isManual, isAborted: signal.aborted });
    signal.addEventListener('abort', noteAbort);
    try {
      entries?.readStamps(run.run);
      await this.work(name, signal);
      postponedMs = this.drawPostponement(job);
      if (postponedMs) throw new core.PostponeError(postponedMs);
      if (shop) await this.callShop(shop, pid * IDS_PER_PROCESS + number);
      await entries?.writeStamp(run.run);
      await finish?.();
      isDone = true;
    } catch (error) {
      // Each other run stops without an error, which a former release took for a success.
      const isQuiet = error === signal.reason && number % 2 === 0 && !story.setup.isUpdate;
      if (!isQuiet || !signal.aborted) throw error;
    } finally {
      signal.removeEventListener('abort', noteAbort);
      note({ type: 'ended', ...run, isDone, ...(postponedMs && { postponedMs }) });
    }
  }

  /** Requests for manual runs of `billing` would end its waits. */
  private drawPostponement(job: Job): number | undefined {
    const { random, story } = this.world;
    if (!KNOWS_TENANTS || !story.setup.postpones || this.isHurried || job === 'billing') return undefined;
    return random() < 0.2 ? Math.round(1_000 * 20 ** random()) : undefined;
  }

  private async work(name: string, signal: AbortSignal): Promise<void> {
    const { now, sleep, random, story } = this.world;
    const leftMs = (this.trouble?.until ?? 0) - now();
    if (leftMs > 0 && this.trouble?.how === 'break') throw new Error('the disk of this replica is full');
    const trouble = leftMs > 0 && random() < 0.7 ? this.trouble?.how : undefined;
    if (trouble === 'hang') return sleep(leftMs);
    const [, batchMs] = /^batch-(\d+)/.exec(name) ?? [];
    // Behind a limit, a batch of long runs would make the evening long. One that always times out would be retried for hours.
    const canEnd = Number(batchMs) < (story.options.timeoutMs ?? Infinity);
    const { guards, concurrency, perKey = concurrency } = story.setup;
    const isBrief = this.isHurried && (guards.length > 0 || perKey < 10 || !canEnd);
    const usualMs = isBrief ? 0 : Number(batchMs ?? story.setup.runMs * random() ** 2);
    const ms = trouble === 'linger' ? leftMs : usualMs;
    if (ms > 0) await sleepUnlessAborted(this.world, ms, signal);
    signal.throwIfAborted();
    if (trouble === 'throw') throw new Error('the mail server is down');
  }

  /** The ledger judges such a call like that of a user. */
  private async callShop(shop: Shop, id: number): Promise<void> {
    const { random, story } = this.world;
    const recipe = story.recipes[Math.floor(2 * random() * story.recipes.length)];
    const verb = recipe && VERBS[recipe];
    if (verb) await shop.answer({ id, verb, key: `${verb}-${id}`, dueAt: 0 });
  }
}
