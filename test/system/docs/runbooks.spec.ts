import { spawnSync } from 'node:child_process';
import { readBlocks } from '../../docs/pages.js';

// `jq -e` of version 1.6 succeeds on empty input, unless the filter asks for that input.
it.each([
  ['1. Start maintenance mode', [{ message: 'all nodes hold their work' }]],
  ['Check', []],
])('the command under "%s" of a move passes only if a green node answers', (heading, warnings) => {
  const command = readBlocks('runbooks/move', heading).find((block) => block.includes('jq '));
  const passes = (input: string): boolean =>
    spawnSync('sh', ['-c', `curl() { cat; }; ${command}`], { input }).status === 0;
  const answers = ['green', 'red'].map((state) => JSON.stringify({ state, warnings }));
  expect([...answers, ''].map(passes)).toEqual([true, false, false]);
});
