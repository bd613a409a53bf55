/** The command `npm run days`. */
import { randomInt } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import type { Application } from './application/application.js';
import { Day } from './director/day.js';
import type { Journal } from './ledger/journal.js';
import { describeFaults, judgeDay } from './ledger/ledger.js';
import { RARE_EVENTS } from './ledger/rare-events.js';
import { drawStory, shrinkStory } from './story/draw-story.js';
import { describeStory, type Story } from './story/story.js';
import { VirtualStage } from './virtual/virtual-stage.js';

const USAGE = `Runs generated days of an application in virtual time.

  --seed <n,...>  the first seed, or several (default: a random one)
  --days <n>      the number of days from each of them (default: 1)
  --shrink        prints the shortest story that has the first fault of a day
  --notes         prints the story, and all that the application has seen
  --keep <folder> writes those of each day with a fault to a file
  --until <text>  ends after the first day with a fault that has this text
  --former <dir>  a copy of the days that imports the former release; each seventh day then updates from it`;

/** So many days must have met each rare event. */
const CAMPAIGN_DAYS = 200;

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: String(randomInt(1_000_000_000)) },
    days: { type: 'string', default: '1' },
    shrink: { type: 'boolean' },
    notes: { type: 'boolean' },
    keep: { type: 'string' },
    until: { type: 'string' },
    former: { type: 'string' },
    help: { type: 'boolean' },
  },
});

async function loadFormer(folder: string): Promise<typeof Application> {
  const url = pathToFileURL(join(folder, 'application/application.js'));
  return ((await import(url.href)) as { Application: typeof Application }).Application;
}

async function liveDay(drawn: Story): Promise<Journal> {
  const Former = values.former && drawn.setup.seed % 7 === 0 ? await loadFormer(values.former) : undefined;
  const story = { ...drawn, setup: { ...drawn.setup, isUpdate: Former !== undefined } };
  const stage = new VirtualStage(story.setup, Former);
  const day = new Day(stage, story);
  process.on('uncaughtException', day.noteError);
  try {
    return await day.live();
  } finally {
    stage.close();
    process.off('uncaughtException', day.noteError);
  }
}

async function shrinkDay(seed: number, fault: string): Promise<Journal> {
  const fails = async (story: Story): Promise<boolean> =>
    judgeDay(await liveDay(story)).some((found) => found.fault === fault && !found.excuse);
  return liveDay(await shrinkStory(seed, fails));
}

function printDay(journal: Journal): void {
  const { story } = journal;
  if (values.keep) {
    mkdirSync(values.keep, { recursive: true });
    writeFileSync(
      join(values.keep, `${story.setup.seed}.txt`),
      [...describeStory(story), ...journal.describeNotes()].join('\n'),
    );
  }
  if (values.notes) console.log(journal.describeNotes().join('\n'));
  if (values.notes || values.shrink) console.log(describeStory(story).join('\n'));
  for (const line of describeFaults(journal))
    console.log(`seed ${story.setup.seed}, ${story.setup.backend}: ${line}`);
}

async function liveDays(seeds: readonly number[]): Promise<void> {
  const tally = new Map<string, number[]>();
  const met = new Map(Object.keys(RARE_EVENTS).map((event) => [event, 0]));
  let [days, failed, livedMs] = [0, 0, 0];
  for (const seed of seeds) {
    const journal = await liveDay(await drawStory(seed));
    const findings = judgeDay(journal);
    for (const { fault, excuse } of findings) {
      const kind = excuse ? `excused as ${excuse}` : fault;
      tally.set(kind, [...(tally.get(kind) ?? []), seed]);
    }
    const fault = findings.find(({ excuse }) => !excuse)?.fault;
    if (fault || values.notes) printDay(fault && values.shrink ? await shrinkDay(seed, fault) : journal);
    failed += Number(fault !== undefined);
    days++;
    livedMs += journal.end - (journal.notes[0]?.at ?? 0);
    for (const [event, count] of met) met.set(event, count + Number(RARE_EVENTS[event]?.(journal)));
    if (
      describeFaults(journal, findings).some(
        (line) => values.until !== undefined && line.includes(values.until),
      )
    )
      break;
  }
  const isCampaign = days >= CAMPAIGN_DAYS;
  if (isCampaign)
    for (const [event, count] of met)
      console.log(count > 0 ? `${count} × ${event}` : `It never happened that ${event}.`);
  for (const [kind, found] of tally) console.log(`${found.length} × ${kind} (${found.slice(0, 8).join()})`);
  const { user, system } = process.cpuUsage();
  const [lived, cost] = [livedMs / 1e3, (user + system) / 1e6].map((sum) => (sum / days).toFixed(2));
  console.log(
    `${failed} of ${days} days from seed ${seeds[0]} have a fault. A day lasted ${lived} s, and took ${cost} s of processor time.`,
  );
  process.exitCode = Number(failed > 0 || (isCampaign && [...met.values()].includes(0)));
}

if (values.help || !/^\d{1,9}(,\d{1,9})*$/.test(values.seed) || !/^[1-9]\d{0,5}$/.test(values.days)) {
  console.log(USAGE);
  process.exitCode = values.help ? 0 : 2;
} else {
  // Each abort and each refusal makes an error, and their stacks take time.
  if (!values.notes) Error.stackTraceLimit = 0;
  // Without a listener, each node warns that the shutdown hooks are off.
  process.on('SIGTERM', () => process.exit(143));
  await liveDays(
    values.seed
      .split(',')
      .flatMap((first) => Array.from({ length: Number(values.days) }, (_, index) => Number(first) + index)),
  );
}
