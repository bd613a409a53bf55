/**
 * The claimed schedules of one handler that concern this node: its own, and those whose owner is not up. A row that its owner must look at,
 * as after a cancellation, has the due time 0, and the regular read asks only for those. A survey of all follows when a node has gone, or
 * when a request has failed, because the answer to a claim may have been lost.
 */
import type { IndexedSchedule } from '../../../../backend/schedule-index.js';
import { NEVER, readableOf } from '../rows.js';
import { SPARE, type Demand, type Question } from './demand.js';
import type { HeldRows } from './held-rows.js';

/** A claim may reach the index some seconds late, so a cause leads to surveys for this time, in milliseconds. */
const DOUBT_MS = 3_000;
/** The time between two surveys without a cause: at least `min`, and `node` for each node that makes them. In milliseconds. */
const SURVEY_MS = { min: 15_000, node: 2_000 };
/** So many nodes look for abandoned runs although they have other work. */
const WATCHERS = 2;

/** The incarnations that may own a run. */
export interface Owners {
  readonly self: string;
  /** The other nodes that are up. */
  readonly others: ReadonlySet<string>;
}

export class RunningLane {
  /** Rows of other nodes that were up, without their records. */
  private readonly foreign = new Map<string, { readonly revision: number; readonly owner: string }>();
  /** The ids in the last answer about the due time 0. */
  private flagged: readonly string[] = [];
  /** Monotonic times: of the last survey, and those that a survey must follow. */
  private surveyedAt = -Infinity;
  private readonly doubts = { own: 0, others: 0 };

  constructor(private readonly held: HeldRows) {}

  /** Causes surveys for a while, because there may be claims that nobody works on. */
  doubt(whose: 'own' | 'others'): void {
    this.doubts[whose] = this.held.all.mono() + DOUBT_MS;
  }

  ask(demand: Demand, owners: Owners): Question {
    const { held, foreign } = this;
    const mono = held.all.mono();
    for (const [id, { owner }] of foreign) if (!owners.others.has(owner)) foreign.delete(id);
    const isSurvey = this.needsSurvey(demand, owners, mono);
    const known = new Map<string, number>();
    for (const id of isSurvey ? [...held.running.keys(), ...foreign.keys()] : this.flagged) {
      const row = held.running.get(id) ?? foreign.get(id);
      if (row) known.set(id, row.revision);
    }
    const take = (rows: readonly IndexedSchedule[]): void => {
      const ids = new Set(rows.map(({ id }) => id));
      if (isSurvey) {
        this.surveyedAt = mono;
        held.keepOnly('running', rows);
        for (const id of foreign.keys()) if (!ids.has(id)) foreign.delete(id);
      } else this.flagged = [...ids];
      for (const row of rows) if (known.get(row.id) !== row.revision) this.enter(row, owners, demand);
    };
    const limit = SPARE + 2 * demand.concurrency * demand.share.count;
    const until = isSurvey ? NEVER : 0;
    return { query: { handler: held.handler, state: 'running', until, limit, known }, reserves: false, take };
  }

  private needsSurvey(
    { isRunner, freeSlots, share }: Demand,
    { self, others }: Owners,
    mono: number,
  ): boolean {
    const { surveyedAt, doubts } = this;
    if (surveyedAt < Math.max(doubts.own, mono - Math.max(SURVEY_MS.min, SURVEY_MS.node * share.count)))
      return true;
    if (!isRunner || (freeSlots === 0 && share.index >= WATCHERS)) return false;
    return (
      surveyedAt < doubts.others ||
      this.held.running.values().some(({ owner = '' }) => owner !== self && !others.has(owner))
    );
  }

  /** A run of this node must see that another node has taken it over. */
  private enter(row: IndexedSchedule, { others }: Owners, { hasRun }: Demand): void {
    const { held } = this;
    const stored = readableOf(row);
    const owner = stored.record?.run?.owner ?? '';
    if (!others.has(owner) || held.running.has(row.id) || hasRun(row.id))
      return held.put('running', row, stored);
    held.remove(row.id);
    this.foreign.set(row.id, { revision: row.revision, owner });
  }
}
