/** All features at once, with more demand than the cluster can serve. `BUSY_DAY_ROUNDS` sets the number of rounds, each of 7.5 s. */
import { playOnEngine } from '../../support/engine-days.js';
import { writeBusyDay } from '../../support/loaded-stories.js';
import { playOnMesh } from '../../support/mesh-days.js';
import { expectWorkDone } from '../../support/real-days.js';
import { ENGINES } from '../../system/engines/engines.js';

const rounds = Number(process.env['BUSY_DAY_ROUNDS'] ?? 9);

// The load uses two cores up, and a node that gets too little of them loses its lease.
for (const engine of ENGINES.filter(({ name }) => name === 'PostgreSQL' || name === 'Redis'))
  engine.describe(engine.name, () => {
    it('keeps up with a busy day at a latency of 30 ms', async () => {
      expectWorkDone(
        await playOnEngine('busy day', writeBusyDay({ backend: 'engine', latencyMs: 30 }, rounds), engine),
      );
    });
  });

it('a mesh keeps up with a busy day', async () => {
  expectWorkDone(await playOnMesh('busy day on a mesh', writeBusyDay({ backend: 'mesh' }, rounds)));
});
