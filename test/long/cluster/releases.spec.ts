/** A loaded cluster of the last release rolls to the current build and back, in the ways that the system tests leave out. */
import { playOnEngine } from '../../support/engine-days.js';
import { writeUpdate } from '../../support/loaded-stories.js';
import { expectWorkDone } from '../../support/real-days.js';
import { playUpdateOnMesh } from '../../support/update-days.js';
import { ENGINES } from '../../system/engines/engines.js';

it.concurrent('a mesh rolls under new names, with its leader first', async () => {
  const story = writeUpdate({ backend: 'disks' }, 'startFirst', 'first');
  expectWorkDone(await playUpdateOnMesh('update under new names', story));
});

for (const engine of ENGINES.filter(({ name }) => name === 'etcd' || name === 'NATS'))
  engine.describe(`a cluster on ${engine.name}`, () => {
    it.concurrent('rolls under new names, with its leader last', async () => {
      expectWorkDone(
        await playOnEngine('update', writeUpdate({ backend: 'engine' }, 'startFirst', 'last'), engine),
      );
    });
  });
