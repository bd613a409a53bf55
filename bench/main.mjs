// Runs the benchmarks.
import { readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { buildOf, CURRENT } from './builds.mjs';
import { benchCluster } from './cluster/main.mjs';
import { benchCoordination } from './coordination/main.mjs';
import { benchApplication } from './costs/application.mjs';
import { benchCalls } from './costs/calls.mjs';
import { benchEngines } from './engines/main.mjs';
import { benchLimits } from './limits/main.mjs';
import { benchMessages } from './messages/main.mjs';
import { benchStore } from './store/main.mjs';

const BENCHES = {
  application: benchApplication,
  calls: benchCalls,
  cluster: benchCluster,
  store: benchStore,
  messages: benchMessages,
  coordination: benchCoordination,
  limits: benchLimits,
  engines: benchEngines,
};

const USAGE = `npm run bench -- [options] [${Object.keys(BENCHES).join('] [')}]
  --beside  a commit or a built checkout to measure as well; may be repeated
  --quick   fewer and shorter rounds
  --peers   installs other systems in a temporary folder, and measures them as well
  --check   fails if a ratio misses its bound, or is worse than at the last release
  --save    keeps the ratios, for a release`;

const { values, positionals } = readArguments();
const chosen = positionals.length > 0 ? positionals : Object.keys(BENCHES);

function readArguments() {
  const flag = { type: 'boolean', default: false };
  const beside = { type: 'string', multiple: true, default: [] };
  const options = {
    beside,
    only: { type: 'string', default: '' },
    quick: flag,
    peers: flag,
    check: flag,
    save: flag,
    help: flag,
  };
  try {
    const given = parseArgs({ allowPositionals: true, options });
    const unknown = given.positionals.filter((name) => !BENCHES[name]);
    if (unknown.length > 0) throw new Error(`Unknown: ${unknown.join(', ')}`);
    given.values.only = new RegExp(given.values.only);
    given.values.builds = [CURRENT, ...given.values.beside.map(buildOf)];
    if (!given.values.help) return given;
    console.log(USAGE);
    process.exit(0);
  } catch (error) {
    console.error(`${error.message}\n${USAGE}`);
    process.exit(2);
  }
}

const COLUMNS = [42, 30, 22, 20, 7];
const print = (...cells) =>
  console.log(
    cells
      .map((cell, at) => String(cell).padEnd(COLUMNS[at] ?? 0))
      .join(' ')
      .trimEnd(),
  );

const LAST = new URL('last-release.json', import.meta.url);
const last = JSON.parse(readFileSync(LAST, 'utf8'));
/** More than this is worse, because ratios differ from run to run. */
const WORSE = 1.3;
const ratios = {};
const behind = [];

function row(what, { figure, baseline = '', ratio, spread, atLeast, atMost, beside = [] }) {
  const bound = atLeast === undefined ? (atMost === undefined ? '' : `≤ ${atMost}`) : `≥ ${atLeast}`;
  const isMissed = (atLeast !== undefined && ratio < atLeast) || (atMost !== undefined && ratio > atMost);
  const range = spread === undefined ? '' : ` (${spread.map((each) => each.toFixed(2)).join('–')})`;
  print(
    what,
    figure,
    baseline,
    ratio === undefined ? '' : ratio.toFixed(2) + range,
    bound,
    isMissed ? 'MISSED' : '',
  );
  for (const [at, other] of beside.entries())
    print(
      `  ${values.builds[at + 1].name}`,
      other.figure,
      '',
      other.ratio?.toFixed(2) ?? '',
      other.change?.toFixed(2) ?? '',
    );
  if (bound === '') return;
  ratios[what] = Number(ratio.toFixed(3));
  const before = last[what];
  const isWorse =
    before !== undefined && (atLeast === undefined ? ratio > before * WORSE : ratio < before / WORSE);
  if (isMissed || isWorse) behind.push(`${what}: ${ratio.toFixed(2)}, must be ${bound}, was ${before}`);
}

for (const name of chosen) {
  print(name, 'figure', 'baseline or before', 'ratio', 'bound');
  await BENCHES[name](values, row);
}

if (values.save) writeFileSync(LAST, `${JSON.stringify({ ...last, ...ratios }, undefined, 2)}\n`);
if (values.check) {
  console.log(behind.length === 0 ? 'No ratio fell behind.' : `Fell behind:\n  ${behind.join('\n  ')}`);
  process.exitCode = Number(behind.length > 0);
}
