/** Compares the release that this folder imports with a former one. The arguments are a copy of the days that imports that one, and seeds. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { describeTotals, findWorseInStory, findWorseTotals, type Pair, type Take } from './compare.js';
import type { Measures } from './measures.js';

const [formerDays = '', ...seeds] = process.argv.slice(2);

function startPlayer(folder: string): (take: Take) => Promise<Measures> {
  const player = fork(join(folder, 'player.js'));
  player.on('exit', (code) =>
    player.emit('error', new Error(`the player in ${folder} has ended with ${code}`)),
  );
  return async (take) => {
    player.send(take);
    const [measures] = (await once(player, 'message')) as [Measures];
    return measures;
  };
}

const [playFormer, playCurrent] = [
  startPlayer(join(formerDays, 'comparison')),
  startPlayer(import.meta.dirname),
];
const pairs: Pair[] = [];
let regressions = 0;

function report(where: string, lines: readonly string[]): void {
  regressions += lines.length;
  for (const line of lines) console.log(`Worse in ${where}: ${line}`);
}

for (const seed of seeds.map(Number)) {
  const play = (take: number): Promise<Pair> =>
    Promise.all([playFormer({ seed, take }), playCurrent({ seed, take })]);
  const pair = await play(0);
  pairs.push(pair);
  report(`story ${seed}`, await findWorseInStory(pair, play));
  if (pairs.length % 10 === 0) console.log(`${pairs.length} of ${seeds.length} stories are compared.`);
}
console.log(describeTotals(pairs).join('\n'));
report('total', findWorseTotals(pairs));
// The players end with this process.
process.stdout.write(`${pairs.length} stories show ${regressions} regressions.\n`, () =>
  process.exit(Number(regressions > 0)),
);
