/** W3: a mesh of 0.8.0 rolls to this version and back, however its secret is written. */
import {
  allWork,
  CURRENT,
  expectNothingLost,
  notes,
  running,
  secret,
  shutDown,
  start,
} from '../support/loaded-cluster.js';
import { programOfRelease } from '../support/release.js';
import { green } from '../support/store-driver.js';

it.each([
  ['in quotes', `"${secret}"`, `"${secret}"`],
  ['with a comma, which becomes a JSON array', `${secret},h5Jd0sYe1`, `["${secret},h5Jd0sYe1"]`],
])(
  'nodes of both versions work together with a secret %s',
  async (_, before, after) => {
    const released = programOfRelease('0.8.0', 'loaded-node.mjs');
    const join = async (program: string, run: string, slot: number, text: string): Promise<void> => {
      const node = start(program, run, slot, { CLUSTER_SECRET: text });
      await green([node]);
      await node.ask('load');
    };
    await Promise.all([0, 1, 2].map((slot) => join(released, `old-${slot}`, slot, before)));
    for (const slot of [0, 1]) {
      await shutDown(`old-${slot}`);
      await join(CURRENT, `new-${slot}`, slot, after);
      await allWork();
    }
    await shutDown('new-0');
    await join(released, 'back-0', 0, after);
    await allWork();
    await Promise.all([...running.values()].map((node) => node.ask('rest')));
    await expectNothingLost([...running.values()]);
    expect(notes('log').filter(({ text }) => text.includes(secret))).toEqual([]);
  },
  600_000,
);
