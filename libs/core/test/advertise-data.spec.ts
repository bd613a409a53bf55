/** Data ports that are published under another number, or not at all. */
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { Logger, Module, type INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { freePort } from '../../../scripts/free-port.js';
import { Board } from '../src/module/board.fixture.js';
import type { ClusterOptions } from '../src/options/cluster-options.js';
import { ClusterModule } from '../src/module/cluster.module.js';
import { ClusterStore } from '../src/store/cluster-store.js';
import { until } from '../src/support/until.fixture.js';

describe('advertiseData', () => {
  const running: INestApplicationContext[] = [];
  let board: Set<string>;

  beforeEach(() => {
    board = new Set();
  });

  afterEach(async () => {
    await Promise.all(running.splice(0).map((app) => app.close()));
    jest.restoreAllMocks();
  });

  const start = async (name: string, options: ClusterOptions): Promise<ClusterStore> => {
    const own = {
      name,
      thread: 'main',
      size: 2,
      secret: 'a secret of this test',
      bind: '127.0.0.1',
    } as const;
    @Module({ imports: [ClusterModule.forRoot(new Board(board), { ...own, ...options })] })
    class App {}
    const app = await NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
    running.push(app);
    return app.get(ClusterStore);
  };

  it('is the data port that peers dial', async () => {
    const dataPort = await freePort();
    const sockets: Socket[] = [];
    const relay = createServer((near) => {
      const far = connect(dataPort, '127.0.0.1');
      for (const socket of [near, far]) sockets.push(socket.on('error', () => socket.destroy()));
      near.pipe(far).pipe(near);
    });
    await new Promise<void>((resolve) => relay.listen(0, '127.0.0.1', resolve));
    try {
      const advertiseData = (relay.address() as AddressInfo).port;
      const first = await start('a@test', { dataPort, advertiseData });
      // Its own data port cannot be dialled, so the link must use the relay.
      const second = await start('b@test', { advertiseData: await freePort() });
      await until(() => first.status.replicas.inSync === 1 && second.ready, 'the stores are in sync');
      expect(sockets.length).toBeGreaterThan(0);
    } finally {
      for (const socket of sockets) socket.destroy();
      await new Promise((resolve) => relay.close(resolve));
    }
  });

  it('logs one warning with a remedy when nothing listens on the port', async () => {
    const warn = jest.spyOn(Logger.prototype, 'warn').mockReturnValue(undefined);
    await start('a@test', { advertiseData: await freePort() });
    await start('b@test', { advertiseData: await freePort() });
    const warnings = () =>
      warn.mock.calls.map(([line]) => String(line)).filter((line) => line.includes('the store cannot reach'));
    await until(() => warnings().length === 2, 'both have logged it');
    expect(warnings()[0]).toMatch(
      /^the store cannot reach [ab]@test at 127\.0\.0\.1:\d+: connection refused\. .*CLUSTER_ADVERTISE_DATA/u,
    );
  });
});
