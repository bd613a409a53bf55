/** A loaded cluster of the last release that runs on one URL rolls to the current build, and back. */
import type { CronStatus } from '@nest-cluster/core';
import { ENGINES } from '../engines/engines.js';
import {
  allWork,
  CURRENT,
  expectNothingLost,
  notes,
  overlaps,
  running,
  shutDown,
  start,
} from '../../support/loaded-cluster.js';
import { LAST_RELEASE, programOfRelease } from '../../support/release.js';
import { green } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const TEST_MS = 300_000;
/** `old0>new0` starts a node, and then stops the one that it replaces. */
const FORTH = ['old0>new3', 'old1>new4', 'old2>new5'];
const BACK = ['new3>old0b', 'new4>old1b', 'new5>old2b'];

for (const engine of ENGINES)
  engine.describe(`a loaded cluster of the last release on ${engine.name}`, () => {
    it(
      `rolls to the current build and back${['PostgreSQL', 'Redis'].includes(engine.name) ? '' : ' (long)'}`,
      async () => {
        const released = programOfRelease(LAST_RELEASE, 'loaded-node.mjs');
        const server = await engine.start();
        const env = { CLUSTER_ENGINE: engine.urlAt(server.port) };
        const nodes = () => [...running.values()];
        const add = async (...runs: string[]): Promise<void> => {
          const added = runs.map((run) =>
            start(run.startsWith('old') ? released : CURRENT, run, Number(run[3]), env),
          );
          await green(nodes());
          for (const node of added) await node.ask('load');
        };
        try {
          await add('old0', 'old1', 'old2');
          const holder = running.get('old2');
          // A new cluster grants no lock until it knows that the server has lost none.
          await until('it holds the lock', () => holder?.ask('tryLock', 'kept'));
          await holder?.ask('create', 'early', 'of the release');
          await holder?.ask('crons', 'pause', 'yearly');
          await holder?.ask('crons', 'schedule', 'seat', { name: '7', cron: '@yearly' });
          await allWork();
          for (const step of [...FORTH, ...BACK]) {
            const [from = '', to = ''] = step.split('>');
            await add(to);
            if (running.has('old2')) expect(await running.get(to)?.ask('tryLock', 'kept')).toBe(false);
            await shutDown(from);
            await allWork();
          }

          await Promise.all(nodes().map((node) => node.ask('rest')));
          await expectNothingLost(nodes());
          const [first] = nodes();
          expect(await first?.ask('read', 'early')).toBe('of the release');
          expect(await first?.ask<CronStatus[]>('crons', 'list')).toMatchObject([
            { name: 'tick', missed: 0, problem: null },
            { name: 'yearly', isPaused: true },
          ]);
          expect(await first?.ask('crons', 'listSchedules', {})).toMatchObject([{ id: 'seat/7' }]);
          expect([...overlaps(notes('led')), ...overlaps(notes('held'))]).toEqual([]);
          expect(notes('log').filter(({ text }) => /invalid data|INVARIANT|INCOMPLETE/.test(text))).toEqual(
            [],
          );
        } finally {
          await Promise.all(nodes().map((node) => node.end()));
          await server.close();
        }
      },
      TEST_MS,
    );
  });
