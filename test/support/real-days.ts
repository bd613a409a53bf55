/** Plays written and generated stories with real processes. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Day } from '../days/director/day.js';
import type { Journal } from '../days/ledger/journal.js';
import { describeFaults } from '../days/ledger/ledger.js';
import { EngineStage } from '../days/real/engine-stage.js';
import { EngineWiring } from '../days/real/engine-wiring.js';
import { RealStage } from '../days/real/real-stage.js';
import type { Wiring } from '../days/real/wiring.js';
import type { Launch } from '../days/story/notes.js';
import { describeStory, RECIPES, type Act, type Setup, type Story } from '../days/story/story.js';
import { DAYS } from './days.js';

const RESULTS = join(__dirname, '../../test-results');

const USUAL_SETUP: Omit<Setup, 'backend'> = {
  seed: 1,
  api: 'none',
  size: 3,
  keepsNames: false,
  latencyMs: 0,
  jitterMs: 2_000,
  periodMs: 2_000,
  runMs: 200,
  concurrency: 4,
  guards: [],
  hookMs: 0,
  isUpdate: false,
};

/** Real time is dear, so a written story has all recipes. */
export function writeStory(setup: Partial<Setup> & Pick<Setup, 'backend'>, ...acts: readonly Act[]): Story {
  return { setup: { ...USUAL_SETUP, ...setup }, recipes: RECIPES, options: {}, acts };
}

/** The notes stay in `test-results`, under the given name. */
export async function playStory(
  name: string,
  story: Story,
  wiring: Wiring,
  findProgram: (launch: Launch) => string = () => join(DAYS, 'real/node.js'),
): Promise<Journal> {
  const stage =
    wiring instanceof EngineWiring
      ? new EngineStage(wiring, findProgram)
      : new RealStage(wiring, findProgram);
  try {
    const journal = await new Day(stage, story).live();
    mkdirSync(RESULTS, { recursive: true });
    writeFileSync(
      join(RESULTS, `day-${name.replaceAll(/\W+/g, '-')}.txt`),
      [...describeStory(story), ...journal.describeNotes()].join('\n'),
    );
    return journal;
  } finally {
    await stage.close();
  }
}

export function expectWorkDone(journal: Journal): void {
  expect(describeFaults(journal)).toEqual([]);
}
