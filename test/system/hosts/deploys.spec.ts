/** A deploy on separate hosts under load. `test/long/cluster/deploys.spec.ts` has further ones. */
import {
  heal,
  playOnMesh,
  reach,
  split,
  start,
  stop,
  work,
  writeMeshStory,
} from '../../support/mesh-days.js';
import { expectWorkDone } from '../../support/real-days.js';

it('V2, V4, V6: without a size, new nodes wait for old ones that they cannot reach, and the last of them has everything', async () => {
  const story = writeMeshStory(
    { size: 2, mesh: { strategy: 'file' } },
    work(1, 2),
    split([1, 2], [3, 4]),
    start(3, 4),
    reach('CLUSTER_FOUNDING_WAITS', 3),
    heal(),
    work(3, 4),
    stop(1, 2, 3),
  );
  expectWorkDone(await playOnMesh('late-meeting', story));
});
