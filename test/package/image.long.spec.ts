/** The steps of `deploy/Dockerfile`, replayed in folders with this machine's Node. Docker and the base image are not tested. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, matchesGlob } from 'node:path';
import { DemoCluster } from '../support/demo-cluster.js';
import { freePort } from '../support/free-port.js';
import { linesOf } from '../support/lines.js';
import { run } from '../support/packing.js';
import { until } from '../support/until.js';

const ROOT = join(__dirname, '../..');
const WORKDIR = '/app';
const TOKEN = 'a'.repeat(32);

interface Image {
  folder: string;
  env: Record<string, string>;
  command: readonly string[];
}

const workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-image-'));
afterAll(() => rmSync(workshop, { recursive: true, force: true }));

const linesIn = (file: string): string[] =>
  readFileSync(join(ROOT, 'deploy', file), 'utf8')
    .replace(/^\s*#.*\n/gm, '')
    .replaceAll('\\\n', ' ')
    .split('\n')
    .filter(Boolean);

function createContext(): void {
  const ignored = linesIn('Dockerfile.dockerignore').flatMap((pattern) => [pattern, `${pattern}/**`]);
  const files = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], {
    cwd: ROOT,
  });
  for (const file of files.toString().trim().split('\n'))
    if (existsSync(join(ROOT, file)) && !ignored.some((pattern) => matchesGlob(file, pattern)))
      cpSync(join(ROOT, file), join(workshop, 'context', file));
}

function copy(folder: string, words: string[]): void {
  const stage = words[0]?.startsWith('--from=') ? (words.shift()?.slice('--from='.length) ?? '') : 'context';
  const target = join(folder, words.pop() ?? '');
  for (const word of words) {
    const source = join(workshop, stage, word.replace(/^\/app\//, ''));
    const to = statSync(source).isDirectory() ? target : join(target, basename(source));
    cpSync(source, to, { recursive: true, verbatimSymlinks: true });
  }
}

function buildImage(): Image {
  let image: Image = { folder: '', env: {}, command: [] };
  for (const line of linesIn('Dockerfile')) {
    const [instruction, ...words] = line.split(/\s+/);
    const rest = words.join(' ');
    if (instruction === 'FROM') {
      image = { folder: join(workshop, words[2] ?? 'image'), env: {}, command: [] };
      mkdirSync(image.folder);
    } else if (instruction === 'WORKDIR') expect(rest).toBe(WORKDIR);
    else if (instruction === 'COPY') copy(image.folder, words);
    else if (instruction === 'ENV')
      Object.assign(image.env, Object.fromEntries(words.map((word) => word.split('='))));
    else if (instruction === 'CMD') image.command = JSON.parse(rest) as string[];
    // An absolute path must lead into the folder of the stage, not into this machine's root.
    else if (instruction === 'RUN')
      run(image.folder, 'sh', ['-c', rest.replaceAll(' /', ' ./')], {
        ...image.env,
        npm_config_prefer_offline: 'true',
      });
    else expect(['USER', 'EXPOSE']).toContain(instruction);
  }
  return image;
}

it('the image becomes ready, and serves the dashboard and the metrics', async () => {
  createContext();
  const { folder, env, command } = buildImage();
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
