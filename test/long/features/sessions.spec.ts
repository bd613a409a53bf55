/** Web sessions in real processes on PostgreSQL and Redis: many of them (Z9). */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { ENGINES, type EngineServer } from '../../system/engines/engines.js';
import { DelayingProxy } from '../../days/real/delaying-proxy.js';
import { ProcessDriver } from '../../support/process-driver.js';
import { until } from '../../support/until.js';
import { programAt } from '../../support/program-at.js';

const CURRENT = programAt(join(__dirname, '../../programs/session-node.mjs'));
const SESSIONS = 200_000;
const TEST_MS = 280_000;

for (const engine of ENGINES.filter(({ name }) => name === 'PostgreSQL' || name === 'Redis'))
  engine.describe(`web sessions on ${engine.name}`, () => {
    let server: EngineServer;
    let distant: DelayingProxy;
    let nodes: ProcessDriver[];
    let started: ProcessDriver[];

    async function startNode(port = server.port): Promise<ProcessDriver> {
      const env = { CLUSTER_NAME: 'shop', CLUSTER_ENGINE: engine.urlAt(port) };
      const node = new ProcessDriver(fork(CURRENT, { env, execArgv: ['--max-old-space-size=256'] }));
      started.push(node);
      await once(node.process, 'message');
      await until(
        'the node is green',
        async () => {
          expect(await node.ask('readState')).toEqual([true, 'green', nodes.length + 1]);
          return true;
        },
        60_000,
      );
      nodes.push(node);
      return node;
    }

    async function stopNode(node: ProcessDriver): Promise<void> {
      await node.ask('close');
      await node.end();
    }

    beforeEach(async () => {
      [nodes, started, server] = [[], [], await engine.start()];
      distant = await DelayingProxy.start(server.port);
    }, TEST_MS);

    afterEach(async () => {
      for (const node of started) await node.end();
      distant.close();
      await server.close();
    });

    it(
      'keeps 200,000 sessions with a heap of 256 MB, and a start reads none of them',
      async () => {
        const first = await startNode();
        const measureStart = async (): Promise<number> => {
          const before = distant.bytes;
          await startNode(distant.port);
          const bytes = distant.bytes - before;
          await stopNode(nodes.pop() as ProcessDriver);
          return bytes;
        };
        const withoutSessions = await measureStart();
        await first.ask('logInMany', 0, SESSIONS);
        const withSessions = await measureStart();
        process.stdout.write(`${engine.name}: a start takes ${withoutSessions} and ${withSessions} bytes\n`);
        expect(withSessions).toBeLessThanOrEqual(1.5 * withoutSessions);
        const other = await startNode();
        expect([await other.ask('length'), await other.ask('countEntries')]).toEqual([SESSIONS, 0]);
        for (let at = 0; at < SESSIONS; at += 1_999) expect(await other.ask('visit', `user-${at}`)).toBe(0);
      },
      TEST_MS,
    );
  });
