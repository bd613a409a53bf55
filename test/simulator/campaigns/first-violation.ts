/**
 * Runs seeds of the compiled protocol. All tests of a file share one process, because the first seeds of a process take several
 * times as long as the later ones.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { on } from 'node:events';
import { join } from 'node:path';
import type { Violation } from '../index.js';

let simulator: ChildProcess;
let answers: AsyncIterator<unknown[]>;

beforeAll(() => {
  simulator = fork(join(__dirname, 'simulator-process.mjs'));
  answers = on(simulator, 'message', { close: ['exit'] });
});

afterAll(() => simulator.kill());

type BrokenSeed = Violation & { readonly seed: number };

/** The first seed that breaks a rule, or `null`. Takes the arguments of `npm run sim`, which replays the seed with `--seed`. */
export async function firstViolation(...args: readonly string[]): Promise<BrokenSeed | null> {
  simulator.send(args);
  const { done, value } = await answers.next();
  if (done) throw new Error('the simulator has ended');
  return value[0] as BrokenSeed | null;
}
