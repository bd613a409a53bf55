/** The campaign of generated programs, on the newest and the oldest `@nestjs/schedule`. `TIMER_SEED` chooses other programs. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { scaleCampaign } from '../../support/campaign-size.js';
import { comparePrograms } from '../../features/leadership/one-process/compare.fixture.js';
import type { Packages } from '../../features/leadership/one-process/perform.fixture.js';

/** The first version for Nest 11. */
const OLDEST = '5.0.0';
const ROOT = join(__dirname, '../../..');
const FIRST_SEED = Number(process.env['TIMER_SEED'] ?? 1_000);
const PROGRAMS = scaleCampaign(1_000);
const CAMPAIGN_MS = 3_600_000;

/** Below this checkout, so that it finds the same Nest as the cluster. */
function installOldest(): string {
  const folder = join(ROOT, 'node_modules/.cache', `schedule-${OLDEST}`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    join(folder, 'package.json'),
    JSON.stringify({ dependencies: { '@nestjs/schedule': OLDEST } }),
  );
  execFileSync('npm', ['install', '--legacy-peer-deps', '--ignore-scripts', '--no-audit', '--no-fund'], {
    cwd: folder,
  });
  return folder;
}

it.each([
  ['newest', () => ROOT],
  ['oldest', installOldest],
])(
  `${PROGRAMS} programs differ from one process only by the named rules, on the %s version`,
  async (_version, findFolder) => {
    const paths = [findFolder()];
    const [schedule, cron] = ['@nestjs/schedule', 'cron'].map((name) =>
      jest.requireActual<object>(require.resolve(name, { paths })),
    );
    expect(await comparePrograms(FIRST_SEED, PROGRAMS, { ...schedule, ...cron } as Packages)).toEqual([]);
  },
  CAMPAIGN_MS,
);
