/** A loaded cluster of the last release rolls to the current build and back, in the ways that the system tests leave out. */
import { playOnEngine } from '../../support/engine-days.js';
import { writeUpdate } from '../../support/loaded-stories.js';
import { expectWorkDone } from '../../support/real-days.js';
import { playUpdateOnMesh } from '../../support/update-days.js';
import { describeAllEngines, pickEngines } from '../../system/engines/engines.js';

describeAllEngines('an update under new names', () => {
  it.concurrent('works on a mesh, with its leader first', async () => {
    const story = writeUpdate({ backend: 'disks' }, 'startFirst', 'first');
    expectWorkDone(await playUpdateOnMesh('update under new names', story));
  });

  it.concurrent.each(pickEngines('etcd', 'NATS'))('works on $name, with its leader last', async (engine) => {
    const story = writeUpdate({ backend: 'engine' }, 'startFirst', 'last');
    expectWorkDone(await playOnEngine('update', story, engine));
  });
});
