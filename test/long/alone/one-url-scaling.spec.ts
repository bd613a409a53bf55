/** Replicas under load that can reach only their engine come and go (G1, G2, G5, G6). `ReplicaFleet` checks the history after each step. */
import { describeEngines } from '../../system/engines/engines.js';
import { Scope } from '../../system/engines/nodes.js';
import { scaleCampaign } from '../../support/campaign-size.js';
import { ReplicaFleet } from '../../support/replica-fleet.js';

jest.setTimeout(600_000);
const scope = Scope.ofEachTest();

describeEngines(({ name, start, urlAt }) => {
  const most = name === 'PostgreSQL' ? 12 : Math.max(5, scaleCampaign(12));
  // Twelve replicas use two cores up. With less, their queue for one lock is longer than a caller waits.
  it.each(['SIGTERM', 'SIGKILL'] as const)(
    `scales to 1, ${most}, 1, 0 and 3 replicas by %s`,
    async (signal) => {
      const { port } = scope.own(await start());
      const fleet = scope.own(new ReplicaFleet(urlAt(port)));
      for (const count of [1, most, 1, 0, 3]) await fleet.scaleTo(count, signal);
      const reasons = new Set(fleet.facts('down').map(({ value }) => value));
      expect([...reasons]).toEqual([signal === 'SIGTERM' ? 'left' : 'failed']);
    },
  );
});
