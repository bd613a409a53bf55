/** Web sessions in real processes on PostgreSQL and Redis: many of them, and an update from the release 0.2.0 (Z1, Z2, Z3, Z9). */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { ENGINES, type EngineServer } from '../../integration/engines/engines.js';
import { DelayingProxy } from '../../days/real/delaying-proxy.js';
import { ProcessDriver } from '../../support/process-driver.js';
import { programOfRelease } from '../../support/release.js';
import { until } from '../../support/until.js';
import { programAt } from '../../support/program-at.js';

const CURRENT = programAt(join(__dirname, '../../programs/session-node.mjs'));
const SESSIONS = 200_000;
const RATE = { limit: 20, intervalMs: 1_000 };
const TEST_MS = 280_000;

for (const engine of ENGINES.filter(({ name }) => name === 'PostgreSQL' || name === 'Redis'))
  engine.describe(`web sessions on ${engine.name}`, () => {
    let server: EngineServer;
    let distant: DelayingProxy;
    let nodes: ProcessDriver[];
    let started: ProcessDriver[];

    async function startNode(program = CURRENT, port = server.port): Promise<ProcessDriver> {
      const env = { CLUSTER_NAME: 'shop', CLUSTER_ENGINE: engine.urlAt(port) };
      const node = new ProcessDriver(fork(program, { env, execArgv: ['--max-old-space-size=256'] }));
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
          await startNode(CURRENT, distant.port);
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

    it(
      'logs nobody out, undoes no logout and shares a rate limit in a rolling update from 0.2.0',
      async () => {
        const released = programOfRelease('0.2.0', 'session-node.mjs');
        const old = [await startNode(released), await startNode(released)];
        const calls = new Set<Promise<unknown>>();
        const ask = <Result>(act: string, ...args: unknown[]): Promise<Result> => {
          const call = (nodes[Math.floor(Math.random() * nodes.length)] as ProcessDriver).ask<Result>(
            act,
            ...args,
          );
          calls.add(call);
          return call.finally(() => void calls.delete(call));
        };
        const [visits, loggedOut, turns] = [new Map<string, number>(), new Set<string>(), [] as number[]];
        const visit = async (id: string): Promise<void> => {
          const before = visits.get(id) ?? 0;
          expect([id, await ask('visit', id)]).toEqual([id, before]);
          visits.set(id, before + 1);
        };
        const traffic = { isOver: false };
        const serveUsers = async (lane: number): Promise<void> => {
          for (let at = 0; !traffic.isOver; at++) {
            const [id, earlier] = [`${lane}-${at}`, `${lane}-${Math.floor(Math.random() * at)}`];
            await ask('logIn', id);
            await visit(id);
            if (loggedOut.has(earlier))
              expect([earlier, await ask('visit', earlier)]).toEqual([earlier, null]);
            else if (at % 3 > 0) await visit(earlier);
            else {
              await Promise.all([ask('visit', earlier), ask('destroy', earlier), ask('visit', earlier)]);
              loggedOut.add(earlier);
            }
            await pause(100);
          }
        };
        const takeTurns = async (): Promise<void> => {
          while (!traffic.isOver) turns.push(await ask<number>('take', RATE));
        };
        const update = async (): Promise<void> => {
          for (const node of old) {
            await startNode();
            const count = visits.size;
            await until('both versions have served users', () => visits.size > count + 40, 60_000);
            nodes.splice(nodes.indexOf(node), 1);
            await Promise.allSettled(calls);
            await stopNode(node);
          }
          const count = visits.size;
          await until('only the new version has served users', () => visits.size > count + 80, 60_000);
        };
        await Promise.all([
          update().finally(() => void (traffic.isOver = true)),
          ...[0, 1, 2, 3].flatMap((lane) => [serveUsers(lane), takeTurns()]),
        ]);

        for (const [id, count] of visits)
          expect([id, await ask('visit', id)]).toEqual([id, loggedOut.has(id) ? null : count]);
        expect(await ask('length')).toBe(visits.size - loggedOut.size);
        expect(await ask('countEntries')).toBeLessThan(visits.size - 40);
        expect(loggedOut.size).toBeGreaterThan(20);
        const spanMs = Math.max(...turns) - Math.min(...turns);
        expect(turns.length).toBeLessThanOrEqual(2 + (spanMs * RATE.limit) / RATE.intervalMs);
      },
      TEST_MS,
    );
  });
