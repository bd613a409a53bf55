/** The adapters of the last release and of this build understand each other's notifications. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mirrorOf } from '../../system/engines/engine-parts.js';
import { ENGINES } from '../../system/engines/engines.js';
import { Scope } from '../../system/engines/nodes.js';
import { ProcessDriver } from '../../support/process-driver.js';
import { LAST_RELEASE, programOfRelease } from '../../support/release.js';
import { until } from '../../support/until.js';

/** If one side only polled, these would take 300 s or more, and the test would time out. */
const ROUNDS = 300;

const scope = Scope.ofEachTest();

for (const { name, describe, start, urlAt, engineOf } of ENGINES.filter((each) =>
  /Redis|PostgreSQL/.test(each.name),
))
  describe(`${name}`, () => {
    it.each([LAST_RELEASE])('wakes a node of %s, and is woken by it', async (release) => {
      const url = urlAt(scope.own(await start()).port);
      const engine = engineOf({ url });
      const program = programOfRelease(release, 'engine-follower.mjs');
      const released = new ProcessDriver(fork(program, [engine.name, url]));
      scope.defer(() => released.end());
      // As in an update, the release has made its tables.
      await once(released.process, 'message');
      const mirror = await mirrorOf(scope, scope.own(await engine.connect('shop')).space('store'));
      for (let round = 0; round < ROUNDS; round++) {
        await mirror.write('ping', round, 0, 'quorum');
        await until('the release has answered', () => mirror.read('pong')?.copy() === round);
      }
      expect(mirror.size).toBe(2);
    });
  });
