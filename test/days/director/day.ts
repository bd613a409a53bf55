/** Takes an application through a calm morning, the acts of its story, and an evening in which it must catch up. */
import { Journal } from '../ledger/journal.js';
import { isSettled } from '../ledger/ledger.js';
import { findLastRetry } from '../ledger/outcomes.js';
import { STATUS_MS } from '../story/notes.js';
import type { Stage } from '../story/stage.js';
import { SERIES, type Act, type Series, type Story } from '../story/story.js';
import { Acts } from './acts.js';
import { outlastSpoiltItems, watchCatalog } from './catalog.js';
import { Faults } from './faults.js';
import { Fleet } from './fleet.js';
import { Users } from './users.js';

/** The longest wait in the page on guarantees is 90 s. Retries and the end of warnings follow it. */
const EVENING_MAX_MS = 240_000;
/** A replica that gets no further run is named as broken for five minutes after its last failure. */
const FAILING_MS = 320_000;
/** A node may vanish during a run, or before it has recorded the result. That run then stays open for up to 90 s. */
const UNRECORDED = { withinMs: 500, openMs: 95_000 };
const MORNING_MAX_MS = 30_000;
const REVIEW_MS = 5_000;
/** Real time is dear. So the users of a written mesh call more often, and its evening keeps to the times of a mesh. */
const BRISK = { callMs: 500, reviewMs: 1_000, openMs: 20_000 };
const DISABLED_MS = 30_000;
const LAST_DEPLOY: Act = {
  type: 'deploy',
  order: 'startFirst',
  isApiFirst: false,
  change: 'nothing',
  ms: 2_000,
  thenMs: 0,
};

export class Day {
  readonly journal: Journal;
  private readonly fleet: Fleet;
  private readonly users: Users;
  private readonly faults: Faults;
  private readonly acts: Acts;
  private phase: 'morning' | 'business' | 'evening' | 'over' = 'morning';

  constructor(
    private readonly stage: Stage,
    private readonly story: Story,
  ) {
    this.journal = new Journal(story);
    this.fleet = new Fleet(stage, story, this.journal);
    this.users = new Users(stage, this.fleet, this.journal, story);
    this.faults = new Faults(stage, this.fleet, this.users.random);
    this.acts = new Acts(stage, this.fleet, this.users, this.faults, story);
    watchCatalog(this.fleet, this.faults, story.setup);
  }

  async live(): Promise<Journal> {
    const traffic = this.sendTraffic();
    try {
      await this.spendMorning();
      for (const act of this.story.acts) {
        await this.acts.perform(act);
        await this.stage.wait(act.thenMs);
      }
      if (!this.story.lacksEvening) await this.spendEvening();
    } catch (error) {
      this.noteError(error);
    }
    this.phase = 'over';
    const wasSettled = this.journal.evening < Infinity && isSettled(this.journal);
    await traffic;
    // An election may begin to move in the last moment of the day.
    if (wasSettled) await this.fleet.waitFor(() => isSettled(this.journal), REVIEW_MS);
    return this.journal;
  }

  readonly noteError = (error: unknown): void => {
    this.fleet.note({ type: 'broke', text: String(error instanceof Error ? error.stack : error) });
  };

  private async sendTraffic(): Promise<void> {
    while (this.phase !== 'over') {
      for (const { process, blockedUntil } of this.fleet.replicas)
        if (blockedUntil <= this.stage.now) process.send({ type: 'look' });
      if (this.phase === 'business' && this.stage.now >= this.acts.quietUntil)
        do this.users.callAny();
        while (this.users.random() < 0.5);
      const { mesh, pace = 1 } = this.story.setup;
      await this.stage.wait(((mesh ? BRISK.callMs : STATUS_MS) / pace) * this.users.random());
    }
  }

  private async spendMorning(): Promise<void> {
    const { setup, recipes } = this.story;
    this.fleet.code = { ...this.fleet.code, isFormer: setup.isUpdate };
    for (let index = 0; index < setup.size; index++)
      this.fleet.start({ isApi: index === 0 && setup.api !== 'none' });
    await this.acts.awaitRecovery();
    if (recipes.includes('digest')) await this.users.insist('declare');
    if (recipes.includes('poll')) await this.users.insist('startPoll');
    this.phase = 'business';
    // A new job does not catch up on earlier ticks, so none is owed before its first run.
    const hasRun = (job: Series): boolean => this.journal.list('began').some((run) => run.job === job);
    await this.fleet.waitFor(
      () => SERIES.filter((job) => recipes.includes(job)).every(hasRun),
      MORNING_MAX_MS,
    );
    await this.stage.wait(setup.periodMs * this.users.random());
    this.fleet.note({ type: 'morning' });
  }

  private async spendEvening(): Promise<void> {
    const { stage, fleet, users, acts, journal } = this;
    await acts.awaitRecovery();
    // A job reports its ticks only when it is enabled again, and the former release has warnings that never end.
    if (fleet.code.isDisabled) await stage.wait(DISABLED_MS);
    while (fleet.code.isDisabled || (fleet.code.isFormer && !this.story.setup.staysFormer))
      await acts.perform(LAST_DEPLOY);
    this.phase = 'evening';
    await stage.wait(Math.max(0, this.faults.troubledUntil - stage.now));
    fleet.orderAll({ type: 'hurry' });
    await outlastSpoiltItems(stage, fleet, journal);
    await acts.awaitRecovery();
    await Promise.all(
      fleet.replicas.flatMap((replica) =>
        [...new Set(users.verbs)].map((verb) => users.insist(verb, replica)),
      ),
    );
    fleet.note({ type: 'evening' });
    const usualEnd = stage.now + EVENING_MAX_MS;
    const findDeadline = (): number =>
      Math.max(
        usualEnd,
        (journal.list('failed').findLast(({ at }) => at < usualEnd)?.at ?? 0) + FAILING_MS,
        findLastRetry(journal, usualEnd) + EVENING_MAX_MS,
      );
    const earliest = this.findEndOfUnrecordedRuns();
    const isOver = (): boolean =>
      (stage.now >= earliest && isSettled(journal)) || stage.now >= findDeadline();
    do {
      await users.insist('tidy');
      await stage.wait(this.story.setup.mesh ? BRISK.reviewMs : REVIEW_MS);
      await Promise.all(fleet.replicas.map((replica) => users.insist('listRoom', replica)));
      // The warning for a removed job may begin during the audit, and the operator must then get to act on it.
      if (isOver())
        await Promise.all([
          users.insist('review', fleet.replicas[0]),
          ...fleet.replicas.flatMap((replica) => users.audits.map((verb) => users.insist(verb, replica))),
        ]);
    } while (!isOver());
  }

  private findEndOfUnrecordedRuns(): number {
    const { journal } = this;
    const ends = new Map(journal.list('ended').map(({ run, at }) => [run, at]));
    const exit = journal
      .list('exited')
      .findLast(
        ({ how, pid, at }) =>
          how === 'vanish' &&
          journal.list('began', pid).some(({ run }) => (ends.get(run) ?? at) >= at - UNRECORDED.withinMs),
      );
    return exit ? exit.at + (this.story.setup.mesh ? BRISK : UNRECORDED).openMs : 0;
  }
}
