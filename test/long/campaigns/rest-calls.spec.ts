/**
 * Schemathesis sends valid and invalid requests, derived from the OpenAPI document, to the management API of
 * a demo node. `SCHEMATHESIS_SECONDS` sets for how long, `SCHEMATHESIS_SEED` repeats the calls of a run.
 */
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DemoCluster } from '../../support/demo-cluster.js';
import { scaleCampaign } from '../../support/campaign-size.js';

const CONFIG = join(__dirname, '../../support/schemathesis.toml');
const HOOKS = join(__dirname, '../../support/schemathesis_hooks.py');
const PACKAGE = 'schemathesis==4.32.5';
const TOKEN = 'a-token-for-schemathesis';
const seconds = Number(process.env['SCHEMATHESIS_SECONDS'] ?? scaleCampaign(300));
const seed = process.env['SCHEMATHESIS_SEED'] ?? String(randomInt(2 ** 31));

function run(
  command: string,
  ...args: readonly string[]
): { readonly status: number | null; readonly output: string } {
  const { status, stdout, stderr, error } = spawnSync(command, args, {
    encoding: 'utf8',
    maxBuffer: 1 << 28,
    env: { ...process.env, SCHEMATHESIS_HOOKS: HOOKS, PYTHONDONTWRITEBYTECODE: '1' },
  });
  if (error) throw error;
  return { status, output: `${stdout}${stderr}` };
}

describe('Schemathesis', () => {
  let folder: string;
  let cluster: DemoCluster;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'nest-cluster-schemathesis-'));
    expect(run('python3', '-m', 'venv', folder)).toMatchObject({ status: 0 });
    expect(run(join(folder, 'bin/pip'), 'install', '--quiet', PACKAGE)).toMatchObject({ status: 0 });
    cluster = await DemoCluster.start(1, { CLUSTER_MANAGEMENT_TOKEN: TOKEN, DEMO_CHAOS: '0' });
  }, 600_000);
  afterAll(async () => {
    await cluster?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it(
    `finds no call whose answer differs from the document (seed ${seed})`,
    () => {
      const [node] = cluster.nodes.values();
      const { status, output } = run(
        join(folder, 'bin/schemathesis'),
        `--config-file=${CONFIG}`,
        'run',
        node?.address('/openapi.json') ?? '',
        `--header=Authorization: Bearer ${TOKEN}`,
        `--seed=${seed}`,
        `--max-time=${seconds}`,
        '--continue-on-failure',
        // The node would be out of the cluster for all calls after it.
        '--exclude-name=DELETE /cluster/nodes/{name}',
      );
      expect(status === 0 ? '' : output).toBe('');
    },
    (seconds + 300) * 1_000,
  );
});
