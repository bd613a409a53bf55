/** Waits until each kind of work succeeds on each process. The ledger asks for success only in a calm, which a short story may never have. */
import type { Note, Verb } from '../story/notes.js';
import type { Stage } from '../story/stage.js';
import { SERIES } from '../story/story.js';
import type { Fleet, Replica } from './fleet.js';
import type { Users } from './users.js';

const VERBS: readonly Verb[] = [
  'set',
  'count',
  'deposit',
  'login',
  'schedule',
  'guard',
  'shelve',
  'ask',
  'publish',
  'request',
  'forward',
];
const PATIENCE_MS = 60_000;
/** A job may wait 70 s more for the run of a node that may only be blocked. */
const JOB_MS = PATIENCE_MS + 70_000;
const DELIVERY_MS = 2_000;
const RETRY_MS = 200;

export async function callRoll(
  stage: Stage,
  fleet: Fleet,
  users: Users,
  replicas: readonly Replica[],
): Promise<void> {
  const { journal } = fleet;
  const { recipes } = journal.story;
  const since = stage.now;

  async function demand(
    what: string,
    patienceMs: number,
    holds: () => boolean | Promise<boolean>,
  ): Promise<void> {
    while (!(await holds())) {
      if (stage.now > since + patienceMs) throw new Error(`a roll call waits in vain for ${what}`);
      await stage.wait(RETRY_MS);
    }
  }

  async function succeeds(verb: Verb, replica: Replica): Promise<boolean> {
    const id = users.call(verb, replica);
    await fleet.waitFor(() => journal.outcomes.has(id), PATIENCE_MS);
    const outcome = journal.outcomes.get(id);
    if (outcome?.type !== 'answered') return false;
    if (verb === 'ask') return outcome.result === replicas.length;
    const countListeners = (): number => journal.list('heard').filter((note) => note.id === id).length;
    return verb !== 'publish' || fleet.waitFor(() => countListeners() === replicas.length, DELIVERY_MS);
  }

  const isNew = ({ at }: Note): boolean => at > since;
  async function leaderHasVault(): Promise<boolean> {
    const leader = replicas.find(({ status }) => status?.isLeader);
    if (leader === undefined) return false;
    if (journal.list('held', leader.pid).some(isNew)) return true;
    await succeeds('guard', leader);
    return false;
  }

  await Promise.all([
    demand('one leader', PATIENCE_MS, () => replicas.filter(({ status }) => status?.isLeader).length === 1),
    recipes.includes('vault') && demand('the vault', PATIENCE_MS, leaderHasVault),
    // The operator may have paused the report.
    ...SERIES.filter((job) => job !== 'report' && recipes.includes(job)).map((job) =>
      demand(job, JOB_MS, () =>
        journal.list('ended').some((run) => run.job === job && run.isDone && isNew(run)),
      ),
    ),
    ...VERBS.filter((verb) => users.verbs.includes(verb)).flatMap((verb) =>
      replicas.map((replica) => demand(verb, PATIENCE_MS, () => succeeds(verb, replica))),
    ),
  ]);
}
