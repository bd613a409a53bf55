/**
 * Distributes seeds over child processes, one per core, and collects their reports. A child that ends is an
 * error.
 */
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import type { Report } from './run.js';

export interface WorkerPool {
  /** The program of the child processes. It sends a `Report` for each seed. */
  readonly program: string;
  readonly args: readonly string[];
  readonly jobs: number;
}

/** Runs all seeds. Stops early if `report` returns false. */
export async function runWorkerPool(
  { program, args, jobs }: WorkerPool,
  seeds: Iterable<number>,
  report: (report: Report) => boolean,
): Promise<void> {
  const waiting = seeds[Symbol.iterator]();
  let isStopped = false;
  const work = (child: ChildProcess): Promise<void> =>
    new Promise((resolve, reject) => {
      const next = (): void => {
        const seed = waiting.next();
        if (seed.done || isStopped) child.disconnect();
        else child.send(seed.value);
      };
      child.on('message', (answer: Report | 'ready') => {
        if (answer !== 'ready' && !report(answer)) isStopped = true;
        next();
      });
      child.on('error', reject);
      child.on('exit', (code) => (code === 0 ? resolve() : reject(new Error(`a child ended with ${code}`))));
    });
  const children = Array.from({ length: jobs }, () =>
    fork(program, [...args], {
      env: { ...process.env, SIM_CHILD: '1' },
      execArgv: ['--max-old-space-size=1024'],
    }),
  );
  try {
    await Promise.all(children.map(work));
  } finally {
    for (const child of children) child.kill();
  }
}

/** Runs in the child process: executes each received seed. */
export function serveWorkerPool(run: (seed: number) => Report | Promise<Report>): void {
  process.on(
    'message',
    (seed: number) => void Promise.resolve(run(seed)).then((report) => process.send?.(report)),
  );
  process.send?.('ready');
}
