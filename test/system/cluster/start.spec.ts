/** `npm start` in a fresh checkout: it leaves nothing behind, and explains errors. */
import { freePorts } from '../../support/free-port.js';
import { until } from '../../support/until.js';
import { awaitGreen, ended, listen, runNode, start, START } from './start-command.js';

it('shuts its nodes down without a signal, and with --once as soon as they are green', async () => {
  const started = start('--once', '--nodes', '1', '--port', String(await freePorts(1)));
  expect(await ended(started)).toBe(0);
  expect(started.lines.join('\n')).toMatch(/nodes are green[^]*no longer leads[^]*ended with code 0/);
});

it('gives its engine no port of a node', async () => {
  const port = await freePorts(1);
  const drawPortFirst = `import crypto from 'node:crypto';
    import { syncBuiltinESMExports } from 'node:module';
    const [draws, { randomInt }] = [[${port}], crypto];
    crypto.randomInt = (...range) => draws.pop() ?? randomInt(...range);
    syncBuiltinESMExports();`;
  const preload = `--import=data:text/javascript,${encodeURIComponent(drawPortFirst)}`;
  const started = runNode(preload, START, '--engine=redis', '--once', '--nodes=1', `--port=${port}`);
  expect(await ended(started)).toBe(0);
  expect(started.lines.join('\n')).toContain('1 nodes are green');
});

it('reports a port that is in use, and starts nothing', async () => {
  const port = await freePorts(3);
  const holder = await listen(port + 1);
  const started = start('--port', String(port));
  try {
    expect(await ended(started)).toBe(1);
    expect(started.lines.join('\n')).toMatch(new RegExp(`Port ${port + 1} is in use`));
    (await listen(port)).close();
  } finally {
    holder.close();
    started.process.kill('SIGKILL');
  }
});

it('ends its nodes when it is killed itself', async () => {
  const port = await freePorts(2);
  const started = start('--nodes', '2', '--port', String(port));
  await awaitGreen(started, 2);
  started.process.kill('SIGKILL');
  await until('both ports are free', async () => {
    for (const offset of [0, 1]) (await listen(port + offset)).close();
    return true;
  });
});

it.each([['--nodes', '0'], ['--port', 'x'], ['--what'], ['--disk', '--engine=redis']])(
  'explains %s %s',
  async (...args) => {
    const started = start(...args.filter(Boolean));
    expect(await ended(started)).toBe(1);
    expect(started.lines.join('\n')).toMatch(/npm start -- \[--nodes/);
  },
);
