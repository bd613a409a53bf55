/** Generated programs with the timers of Nest act the same on three replicas as in one plain process (L14, L15). */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as schedule from '@nestjs/schedule';
import * as cron from 'cron';
import { comparePrograms, RULES } from './compare.fixture.js';

const packages = { ...schedule, ...cron };

it.each([1, 11, 21, 31])('the ten programs from seed %i differ only by the named rules', async (from) => {
  expect(await comparePrograms(from, 10, packages)).toEqual([]);
});

it('setTime() during a run with waitForCompletion does not bring back a tick that the run has skipped', async () => {
  expect(await comparePrograms(40_067, 1, packages)).toEqual([]);
});

it('the manual has exactly those rules', () => {
  const page = readFileSync(join(__dirname, '../../../../docs/reference/timers.md'), 'utf8');
  const section = page.slice(page.indexOf('## Differences from one process'));
  expect(Array.from(section.matchAll(/^\| \*\*(.+?)\*\*/gm), ([, name]) => name)).toEqual(Object.keys(RULES));
});
