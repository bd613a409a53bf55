/** Runs the script of `npm start`. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { linesOf } from '../../support/lines.js';
import { until } from '../../support/until.js';

export const START = join(__dirname, '../../../scripts/start.ts');

interface Started {
  readonly process: ChildProcess;
  readonly lines: readonly string[];
  readonly closed: Promise<unknown>;
}

export function start(...args: string[]): Started {
  return runNode(START, ...args);
}

export function runNode(...args: string[]): Started {
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  return { process: child, lines: linesOf(child), closed: once(child, 'close') };
}

export function listen(port: number): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', reject);
    server.listen(port, () => resolve(server));
  });
}

/** Resolves with the exit code after all output was read. */
export async function ended({ process: child, closed }: Started): Promise<number | null> {
  await closed;
  return child.exitCode;
}

/** A failure shows what the nodes have printed. */
export function awaitGreen({ lines }: Started, nodes: number): Promise<boolean> {
  return until('it reports that all are green', () => {
    expect(lines.join('\n')).toContain(`${nodes} nodes are green`);
    return true;
  });
}
