/** The calls of a day. */
import { seededRandom } from '@nest-cluster/protocol';
import type { Journal } from '../ledger/journal.js';
import type { Verb } from '../story/notes.js';
import type { Stage } from '../story/stage.js';
import type { Recipe, Story } from '../story/story.js';
import type { Fleet, Replica } from './fleet.js';

const VERBS: Partial<Record<Recipe, readonly Verb[]>> = {
  counter: ['count', 'count'],
  entries: ['set', 'set', 'delete'],
  sessions: ['login', 'visit', 'logout'],
  wallet: ['deposit', 'deposit'],
  messages: ['publish', 'forward'],
  timer: ['schedule', 'schedule', 'schedule', 'cancel'],
  digest: ['declare'],
};
/** These calls take the key of a recent call with another verb. */
const FOLLOWS: Partial<Record<Verb, Verb>> = {
  delete: 'set',
  visit: 'login',
  logout: 'login',
  cancel: 'schedule',
};
const PATIENCE_MS = 600_000;

export class Users {
  readonly verbs: readonly Verb[];
  readonly random: () => number;
  private readonly keys = new Map<Verb | undefined, string[]>();
  private ids = 0;

  constructor(
    private readonly stage: Stage,
    private readonly fleet: Fleet,
    private readonly journal: Journal,
    { recipes, setup }: Story,
  ) {
    this.verbs = recipes.flatMap((recipe) => VERBS[recipe] ?? []);
    this.random = seededRandom(setup.seed + 1);
  }

  callAny(): void {
    const verb = this.pick(this.verbs);
    if (verb === undefined) return;
    const isChange = verb === 'schedule' && this.random() < 0.25;
    this.call(verb, undefined, this.pick(this.keys.get(isChange ? verb : FOLLOWS[verb]) ?? []));
  }

  /** Returns the id of the call. */
  call(
    verb: Verb,
    replica: Replica | undefined = this.pick(this.fleet.serving),
    key = `${verb}-${this.ids + 1}`,
  ): number {
    const id = ++this.ids;
    this.keys.set(verb, [key, ...(this.keys.get(verb) ?? []).slice(0, 3)]);
    replica?.process.send({
      type: 'call',
      id,
      verb,
      key,
      dueAt: this.stage.now + Math.round(50 * 400 ** this.random()),
    });
    return id;
  }

  /** Repeats a call until it succeeds. */
  async insist(verb: Verb, replica?: Replica): Promise<void> {
    const { stage, fleet, journal } = this;
    for (const deadline = stage.now + PATIENCE_MS; stage.now < deadline; await stage.wait(2_000)) {
      const id = this.call(verb, replica);
      await fleet.waitFor(() => journal.outcomes.has(id), 40_000);
      if (journal.outcomes.get(id)?.type === 'answered') return;
    }
    fleet.note({ type: 'broke', text: `${verb} is refused for ten minutes` }, replica?.pid);
  }

  private pick<Item>(items: readonly Item[]): Item | undefined {
    return items[Math.floor(this.random() * items.length)];
  }
}
