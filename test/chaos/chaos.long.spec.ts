/**
 * A short chaos run with real processes, and a proof that it detects faults: a build without one rule must
 * fail.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { missingForNamespaces } from './lab/network.js';

const MAIN = join(__dirname, 'dist/chaos/main.js');
const ROUND_WITHIN_MS = 170_000;
/** Factor for all time limits, for machines with other load. */
const ROOM = process.env['NEST_CLUSTER_ROOM'] ?? '4';

const isPossible = missingForNamespaces() === undefined;
const suite = isPossible || process.env['CI'] === 'true' ? describe : describe.skip;

suite('chaos', () => {
  let out: string;
  let running: ChildProcess | undefined;
  let hasFailed = false;

  beforeAll(() => {
    out = mkdtempSync(join(tmpdir(), 'nest-cluster-chaos-'));
  });

  afterEach(async () => {
    if (running === undefined || running.exitCode !== null) return;
    const gone = new Promise((resolve) => running?.once('exit', resolve));
    running.kill('SIGTERM');
    await gone;
  });

  // The history of a violation may be the only one. It stays where the message says.
  afterAll(() => {
    if (!hasFailed) rmSync(out, { recursive: true, force: true });
  });

  async function play(...args: string[]): Promise<{ readonly code: number | null; readonly said: string }> {
    const child = spawn(process.execPath, [MAIN, '--out', out, ...args], {
      env: { ...process.env, NEST_CLUSTER_ROOM: ROOM },
    });
    running = child;
    let said = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (said += String(text)));
    const code = await new Promise<number | null>((resolve) => child.once('exit', resolve));
    hasFailed ||= code !== 0;
    return { code, said };
  }

  it(
    'finds no violation during partitions, loss, kills, restarts and pauses',
    async () => {
      const { code, said } = await play('--seed', '11', '--phases', '2');
      expect(`${said}exit ${code}`).toMatch(/1 histories, 0 with violations\nexit 0$/);
    },
    ROUND_WITHIN_MS,
  );

  it.each(['postgres', 'redis'])(
    'finds no violation on %s during kills, restarts and pauses',
    async (engine) => {
      const { code, said } = await play('--seed', '11', '--phases', '2', '--profile', `engine=${engine}`);
      expect(`${said}exit ${code}`).toMatch(/1 histories, 0 with violations\nexit 0$/);
    },
    ROUND_WITHIN_MS,
  );

  it(
    'detects a build in which a majority of the visible nodes is a quorum',
    async () => {
      const { code, said } = await play('--mutant', 'quorum-of-visible-nodes');
      expect(`${said}exit ${code}`).toMatch(/all were detected\nexit 0$/);
    },
    ROUND_WITHIN_MS,
  );
});
