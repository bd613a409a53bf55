/** `npm start` is green quickly. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../support/free-port.js';
import { until, withRoom } from '../../support/until.js';
import { awaitGreen, ended, listen, start } from '../../system/cluster/start-command.js';

it('runs three green nodes with one leader within 10 s, and Ctrl-C ends all of them', async () => {
  const port = await freePorts(3);
  const since = Date.now();
  const started = start('--port', String(port));
  try {
    await awaitGreen(started, 3);
    expect(Date.now() - since).toBeLessThan(withRoom(10_000));
    await until('it prints the address of the page', () =>
      started.lines.some((line) => line.startsWith(`http://localhost:${port}/cluster/ui?token=`)),
    );
    started.process.kill('SIGINT');
    expect(await ended(started)).toBe(0);
    for (const offset of [0, 1, 2]) (await listen(port + offset)).close();
  } finally {
    started.process.kill('SIGKILL');
  }
});

it('counts on within 15 s after Ctrl-C with --disk (R3)', async () => {
  const port = await freePorts(3);
  const count = async (): Promise<unknown> => {
    const since = Date.now();
    const started = start('--disk', '--port', String(port));
    try {
      await awaitGreen(started, 3);
      expect(Date.now() - since).toBeLessThan(withRoom(15_000));
      return await (await fetch(`http://127.0.0.1:${port}/demo/counters/a`, { method: 'POST' })).json();
    } finally {
      started.process.kill('SIGINT');
      await ended(started);
    }
  };
  try {
    expect([await count(), await count()]).toEqual([{ value: 1 }, { value: 2 }]);
  } finally {
    rmSync(join(__dirname, `../../../.demo-data/${port}-3`), { recursive: true, force: true });
  }
});

// The nodes of a new Redis wait for one lease before they elect a leader.
it('starts a server for --engine, and is green within 15 s', async () => {
  const since = Date.now();
  const started = start('--engine', 'redis', '--port', String(await freePorts(3)));
  try {
    await awaitGreen(started, 3);
    expect(Date.now() - since).toBeLessThan(withRoom(15_000));
    expect(started.lines.join('\n')).toMatch(/talks only to redis/);
    expect(started.lines.join('\n')).not.toMatch(/has no effect/);
    started.process.kill('SIGINT');
    expect(await ended(started)).toBe(0);
  } finally {
    started.process.kill('SIGKILL');
  }
});
