/** Replicas that can reach only their engine (G1). `test/long/engines/one-url.spec.ts` has more of them, and more faults. */
import { ENGINES, type Engine } from '../engines/engines.js';
import { ETCD } from '../engines/etcd-server.js';
import { NATS } from '../engines/nats-server.js';
import { Scope } from '../engines/nodes.js';
import { isInstalled } from '../engines/postgres-server.js';
import { REDIS_PROGRAM } from '../engines/redis-server.js';
import { describeWith } from '../engines/server-process.js';
import { BLOCK_MS, ReplicaFleet } from '../../support/replica-fleet.js';

// A kill in the middle of a run holds up the job on etcd for as long as a block may last.
jest.setTimeout(BLOCK_MS + 120_000);

// Most of the time is spent waiting for leases and sessions, so the engines run at once.
describeWith('the four engines', [ETCD, NATS, REDIS_PROGRAM, isInstalled].every(Boolean))('one URL', () => {
  it.concurrent.each(ENGINES)(
    '$name works with two replicas, and with the one that is left after a kill',
    async ({ name, start, urlAt }: Engine) => {
      const scope = new Scope();
      try {
        const { port } = scope.own(await start());
        const fleet = scope.own(new ReplicaFleet(urlAt(port)));
        for (const count of [2, 1]) await fleet.scaleTo(count, 'SIGKILL');
        expect(fleet.facts('down')).toMatchObject([{ value: 'failed' }]);
        // Only etcd cannot show that the connection of a killed replica has closed.
        if (name !== 'etcd') expect(fleet.listWaits()).toEqual([]);
      } finally {
        await scope.close();
      }
    },
  );
});
