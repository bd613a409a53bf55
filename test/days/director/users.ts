/** The calls of a day. */
import { seededRandom } from '@nest-cluster/protocol';
import type { Journal } from '../ledger/journal.js';
import { isOrdinaryRefusal } from '../ledger/calls.js';
import type { Verb } from '../story/notes.js';
import type { Stage } from '../story/stage.js';
import { hasChores, hasOffice, type Recipe, type Story } from '../story/story.js';
import type { Fleet, Replica } from './fleet.js';

const VERBS: Partial<Record<Recipe, readonly Verb[]>> = {
  counter: ['count', 'count'],
  entries: ['set', 'set', 'delete'],
  sessions: ['login', 'visit', 'logout'],
  wallet: ['deposit', 'deposit'],
  messages: ['publish', 'send', 'forward', 'forward', 'refund'],
  requests: ['request', 'request', 'ask', 'stream'],
  books: ['balance', 'sign', 'watch'],
  imports: ['import', 'import', 'unlock'],
  exports: ['export', 'export', 'export'],
  quotes: ['quote', 'quote', 'quote', 'tryQuote', 'backOff'],
  cache: ['fill', 'fill', 'evict'],
  billing: ['runNow'],
  timer: ['schedule', 'schedule', 'schedule', 'cancel'],
  digest: ['declare'],
  vault: ['guard', 'guard'],
  shelves: ['shelve'],
};
const OFFICE: readonly Verb[] = ['route', 'route', 'inspect', 'blunder'];
const CHORES: readonly Verb[] = ['order', 'order', 'order', 'order', 'order', 'order'];
const CATALOG: readonly Verb[] = ['stock', 'stock', 'stock', 'stock', 'discard', 'lend', 'leaflet'];
/** These calls take the key of a recent call with another verb. */
const FOLLOWS: Partial<Record<Verb, Verb>> = {
  delete: 'set',
  visit: 'login',
  logout: 'login',
  cancel: 'schedule',
  evict: 'fill',
};
/** With few recipes, users call less, or they would ask for more than the limits of the application let through. */
const VERBS_MIN = 24;
const PATIENCE_MS = 600_000;

export class Users {
  readonly verbs: readonly Verb[];
  /** These calls list what a process has in the evening. */
  readonly audits: readonly Verb[];
  readonly random: () => number;
  private readonly pace: number;
  private readonly keys = new Map<Verb | undefined, string[]>();
  private ids = 0;

  constructor(
    private readonly stage: Stage,
    private readonly fleet: Fleet,
    private readonly journal: Journal,
    { recipes, setup }: Story,
  ) {
    this.verbs = [
      ...recipes.flatMap((recipe) => VERBS[recipe] ?? []),
      ...(hasOffice(setup) ? OFFICE : []),
      ...(hasChores(setup) ? CHORES : []),
      ...(setup.catalog ? CATALOG : []),
    ];
    this.audits = recipes.includes('shelves') ? ['audit', 'listShelves'] : ['audit'];
    this.pace = setup.pace ?? 1;
    this.random = seededRandom(setup.seed + 1);
  }

  callAny(): void {
    const verb = this.verbs[Math.floor(this.random() * Math.max(this.verbs.length, VERBS_MIN))];
    // The first roll call opens the vault, so a story can choose that moment.
    if (verb === undefined || (verb === 'guard' && !this.keys.has(verb))) return;
    const isChange = (verb === 'schedule' || verb === 'fill') && this.random() < 0.25;
    const key = this.pick(this.keys.get(isChange ? verb : FOLLOWS[verb]) ?? []);
    if (verb === 'cancel' && this.random() < 0.3) void this.correctTimer();
    else this.call(verb, undefined, key);
  }

  /** All are due together, after two seconds, and a few are moved just after that. Their names say how long they run. */
  scheduleBatch(count: number, runMs: number): void {
    if (!this.verbs.includes('schedule')) return;
    for (let index = 0; index < count; index++) {
      const key = `batch-${runMs}-${this.ids + 1}`;
      this.call('schedule', undefined, key, 2_000);
      if (index % 10 === 4)
        void this.stage.wait(3_000).then(() => this.call('schedule', undefined, key, 30_000));
    }
  }

  /** Returns the id of the call. */
  call(
    verb: Verb,
    replica: Replica | undefined = this.pick(this.fleet.serving),
    key = `${verb}-${this.ids + 1}`,
    delayMs = Math.round((50 * 400 ** this.random()) / this.pace),
  ): number {
    const id = ++this.ids;
    this.keys.set(verb, [key, ...(this.keys.get(verb) ?? []).slice(0, 3)]);
    replica?.process.send({
      type: 'call',
      id,
      verb,
      key,
      dueAt: this.stage.now + delayMs,
    });
    return id;
  }

  /** Repeats a call until it succeeds. */
  async insist(verb: Verb, replica?: Replica): Promise<void> {
    const { stage, fleet, journal } = this;
    for (const deadline = stage.now + PATIENCE_MS; stage.now < deadline; await stage.wait(2_000)) {
      const id = this.call(verb, replica);
      await fleet.waitFor(() => journal.outcomes.has(id), 40_000);
      const outcome = journal.outcomes.get(id);
      if (outcome && (outcome.type === 'answered' || isOrdinaryRefusal(verb, outcome.code))) return;
    }
    fleet.note({ type: 'broke', text: `${verb} is refused for ten minutes` }, replica?.pid);
  }

  /** Cancels the timer that began last, and schedules its name again at once. */
  private async correctTimer(): Promise<void> {
    const { fleet, journal } = this;
    const run = journal.list('began').findLast(({ job }) => job === 'timer');
    if (run === undefined || run.key.startsWith('poison')) return;
    const id = this.call('cancel', undefined, run.key);
    if (await fleet.waitFor(() => journal.outcomes.has(id), 1_000)) this.call('schedule', undefined, run.key);
  }

  private pick<Item>(items: readonly Item[]): Item | undefined {
    return items[Math.floor(this.random() * items.length)];
  }
}
