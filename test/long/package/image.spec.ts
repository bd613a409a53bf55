/** The steps of `deploy/Dockerfile`, replayed in folders with this machine's Node. Docker and the base image are not tested. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, matchesGlob } from 'node:path';
import { DemoCluster } from '../../support/demo-cluster.js';
import { freePort } from '../../support/free-port.js';
import { linesOf } from '../../support/lines.js';
import { run } from '../../support/packing.js';
import { instructionsIn, replayImage } from '../../support/replayed-image.js';
import { until } from '../../support/until.js';

const ROOT = join(__dirname, '../../..');
const TOKEN = 'a'.repeat(32);

const workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-image-'));
afterAll(() => rmSync(workshop, { recursive: true, force: true }));

function createContext(): void {
  const ignored = instructionsIn(join(ROOT, 'deploy/Dockerfile.dockerignore')).flatMap((pattern) => [
    pattern,
    `${pattern}/**`,
  ]);
  const files = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], {
    cwd: ROOT,
  });
  for (const file of files.toString().trim().split('\n'))
    if (existsSync(join(ROOT, file)) && !ignored.some((pattern) => matchesGlob(file, pattern)))
      cpSync(join(ROOT, file), join(workshop, 'context', file));
}

it('the image becomes ready, and serves the dashboard and the metrics', async () => {
  createContext();
  const { folder, env, command } = replayImage(workshop, join(ROOT, 'deploy/Dockerfile'));
  const PORT = String(await freePort());
  const variables = await DemoCluster.environment(1, { ...env, PORT, CLUSTER_MANAGEMENT_TOKEN: TOKEN });
  const node = spawn(process.execPath, command.slice(1), { cwd: folder, env: variables });
  const log = linesOf(node);
  const ended = once(node, 'close');
  const get = (path: string) =>
    fetch(`http://127.0.0.1:${PORT}${path}`, { headers: { authorization: `Bearer ${TOKEN}` } });
  try {
    await until('it is ready', async () => (await get('/health/ready')).ok);
    const page = await get('/cluster/ui');
    expect([page.status, (await page.text()).includes('<script')]).toEqual([200, true]);
    expect(await (await get('/metrics')).text()).toContain('cluster_');
    // The manifests choose these packages by variables.
    run(folder, process.execPath, [
      '-e',
      "require('@nest-cluster/disk'), require('@nest-cluster/kubernetes')",
    ]);
  } catch (cause) {
    throw new Error(log.join('\n'), { cause });
  } finally {
    node.kill('SIGKILL');
    await ended;
  }
});
