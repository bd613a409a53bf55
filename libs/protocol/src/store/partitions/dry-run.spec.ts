/** P4: dry runs and reports of stores whose buckets are ahead of their clock, because a copy has lost its source. */
import { Fleet, type Site } from '../fleet.fixture.js';
import { choose, keep, waitingAt } from './partitions.fixture.js';

/** Two nodes with the same partial copy are separated. One deletes a key of the copy, and the other writes a new key. */
function separated(): { fleet: Fleet; deleter: Site; writer: Site; deleted: string } {
  const fleet = Fleet.ready(2, { size: 3, options: { batchBytesMax: 40, recovery: 'manual' } });
  const [first, second] = [fleet.at(0), fleet.at(1)];
  for (let at = 0; at < 200; at++) fleet.set(first, `k${at}`, 'v', 'local');
  fleet.run(1_000);
  const deleter = fleet.start('deleter', [first], [second]);
  while (deleter.machine.size < 2) fleet.run(1);
  for (const source of [second, first]) fleet.crash(source, true);
  const writer = fleet.start('writer');
  fleet.run(40_000);
  const [deleted = ''] = Object.keys(fleet.content(writer));
  expect(writer.machine.size).toBeGreaterThan(1);
  expect(writer.machine.size).toBeLessThan(200);
  fleet.split([deleter], [writer]);
  fleet.delete(deleter, deleted, 'local');
  fleet.set(writer, 'new', 'v', 'local');
  fleet.run(3_000);
  fleet.heal();
  fleet.run(1_500);
  return { fleet, deleter, writer, deleted };
}

describe('after a partial copy', () => {
  it('a dry run lists only the changes of the sides', () => {
    const { fleet, writer, deleted } = separated();
    const partition = waitingAt(writer)[0]?.id ?? '';
    fleet.ask(writer, (id) => ({ type: 'diff', id, partition }));
    fleet.run(50);
    expect(writer.effects.flatMap((effect) => (effect.type === 'diff' ? effect.diff : []))).toMatchObject([
      { here: { keys: ['new'] }, sides: [{ written: [], deleted: [deleted], conflicts: [], total: 1 }] },
    ]);
  });

  it('a `keep` reports only the changes that it drops', () => {
    const { fleet, deleter, writer } = separated();
    choose(fleet, writer, deleter, keep(deleter));
    fleet.run(5_000);
    expect(
      writer.effects.flatMap((effect) => (effect.type === 'partitionHealed' ? effect.report : [])),
    ).toMatchObject([{ dropped: 1, droppedKeys: ['new'] }]);
  });
});
