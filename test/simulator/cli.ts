#!/usr/bin/env node
/**
 * `npm run sim`: runs many seeds on all cores, or one seed with its trace. Exits with 1 if a rule was
 * violated.
 */
import { minutesOf, readArguments, USAGE } from './arguments.js';
import type { Arguments } from './arguments.js';
import { runWorkerPool, serveWorkerPool } from './worker-pool.js';
import type { Report } from './run.js';

const print = (line: string): void => void process.stdout.write(`${line}\n`);

function describeViolation(
  { seed, violation }: Report,
  {
    minutes,
    nodes,
    size,
    leaseMs: lease,
    scenarios,
    store,
    strict,
    disk,
    ephemeral,
    registers,
    deploys,
    bus,
    listed,
    owners,
    engine,
  }: Arguments,
): string | undefined {
  if (!violation) return undefined;
  const also = Object.entries({
    minutes: minutes === minutesOf(store || ephemeral || registers || deploys || bus) ? undefined : minutes,
    nodes,
    size,
    lease,
    scenarios: scenarios?.join(','),
  })
    .map(([name, value]) => (value === undefined ? '' : ` --${name} ${value}`))
    .join('');
  const { rule, what, at } = violation;
  return `seed ${seed} breaks ${rule} at ${(at / 1_000).toFixed(3)} s: ${what}\n  npm run sim -- ${store ? '--store ' : ''}${strict ? '--strict ' : ''}${disk ? '--disk ' : ''}${ephemeral ? '--ephemeral ' : ''}${registers ? '--registers ' : ''}${owners ? '--owners ' : ''}${deploys ? '--deploys ' : ''}${bus ? '--bus ' : ''}${listed ? '--listed ' : ''}${engine ? '--engine ' : ''}--seed ${seed}${also}`;
}

/** Loaded on demand, because it includes everything that an application loads. */
const load = () => import('./prepare-runs.js');

async function replay(seed: number, asked: Arguments): Promise<boolean> {
  const run = await (await load()).prepareRuns(asked);
  const report = await run(seed, { print, showsMessages: asked.messages });
  print(
    describeViolation(report, asked) ??
      `seed ${seed}: ${report.scenarios} scenarios, ${report.frames} frames, nothing broken`,
  );
  return report.violation === undefined;
}

async function runMany(asked: Arguments, program: string, args: readonly string[]): Promise<boolean> {
  const began = performance.now();
  const seeds = Array.from({ length: asked.seeds }, (_, index) => asked.from + index);
  let done = 0;
  let frames = 0;
  let broken = 0;
  let healedMs = 0;
  await runWorkerPool(
    { program, args, jobs: Math.min(asked.jobs, Math.max(1, asked.seeds)) },
    seeds,
    (report) => {
      done++;
      frames += report.frames;
      healedMs = Math.max(healedMs, report.healedMs);
      const violation = describeViolation(report, asked);
      if (!violation) return true;
      broken++;
      print(violation);
      return !asked.first;
    },
  );
  const seconds = (performance.now() - began) / 1_000;
  print(
    `${done} seeds, ${broken} broken, ${(done / seconds).toFixed(1)} seeds/s, ` +
      `${Math.round(frames / Math.max(done, 1))} frames per seed, healed within ${(healedMs / 1_000).toFixed(1)} s`,
  );
  return broken === 0;
}

async function main([, program = '', ...args]: readonly string[]): Promise<boolean> {
  if (args.includes('--help')) {
    print(USAGE);
    return true;
  }
  const asked = readArguments(args);
  if (process.env['SIM_CHILD'] !== undefined) {
    const run = await (await load()).prepareRuns(asked);
    serveWorkerPool((seed) => run(seed));
    return true;
  }
  if (asked.scale) {
    const [{ printScale }, { implementationFrom }] = await Promise.all([
      import('./scale.js'),
      import('./product.js'),
    ]);
    printScale(
      await implementationFrom(asked.protocol),
      print,
      asked.nodes === undefined ? [10, 100, 300] : [asked.nodes],
    );
    return true;
  }
  if (asked.seed !== undefined) return replay(asked.seed, asked);
  return runMany(asked, program, args);
}

// For example `| head` closes the pipe early.
process.stdout.on('error', () => process.exit());

main(process.argv).then(
  (isWhole) => {
    if (!isWhole) process.exitCode = 1;
  },
  async (error: unknown) => {
    const { messageOf } = await import('@nest-cluster/core/internal');
    process.stderr.write(`${messageOf(error)}\n${USAGE}\n`);
    process.exitCode = 2;
  },
);
