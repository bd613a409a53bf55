/** The current build next to the last release, which is built from the history. */
import { randomBytes } from 'node:crypto';
import type { ClusterWarning, NodeInfo } from '@nest-cluster/core';
import { createTcpTransport } from '@nest-cluster/core/internal';
import { freePorts } from '../../support/free-port.js';
import { writeUpdate } from '../../support/loaded-stories.js';
import { playUpdateOnMesh } from '../../support/update-days.js';
import { expectWorkDone } from '../../support/real-days.js';
import { LAST_RELEASE } from '../../support/release.js';
import { green, StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

it.concurrent(
  `a loaded mesh of the release ${LAST_RELEASE} rolls to the current build and back in place, with its leader last`,
  async () => {
    const story = writeUpdate({ backend: 'disks', keepsNames: true }, 'stopFirst', 'last');
    expectWorkDone(await playUpdateOnMesh('update in place', story));
  },
);

it.concurrent(
  'a node of a protocol that the current build does not speak keeps new nodes from founding a cluster',
  async () => {
    const [cluster, host, secret] = ['releases', '127.0.0.1', randomBytes(32).toString('hex')];
    const firstPort = await freePorts(6, host);
    const foreign = createTcpTransport({
      cluster,
      host,
      port: firstPort + 4,
      security: { kind: 'psk', secrets: [secret] },
      versions: { min: 5, max: 6 },
    });
    const nodes: StoreDriver[] = [];
    const start = (slot: number): StoreDriver =>
      StoreDriver.start(`n${slot}`, {
        CLUSTER_NAME: cluster,
        CLUSTER_SECRET: secret,
        CLUSTER_SIZE: '3',
        CLUSTER_BIND: host,
        CLUSTER_PORT: String(firstPort + 2 * slot),
        CLUSTER_STRATEGY: 'static',
        CLUSTER_HOSTS: [0, 2, 4].map((offset) => `${host}:${firstPort + offset}`).join(),
        CLUSTER_MEMBERSHIP_REDIAL_MAX_MS: '1000',
      });
    const hasLed = async (): Promise<boolean> => {
      const events = await Promise.all(nodes.map((node) => node.ask<{ type: string }[]>('heard')));
      return events.flat().some(({ type }) => type === 'leadershipAcquired');
    };
    try {
      await foreign.listen();
      let refusals = 0;
      const ignore = (): void => undefined;
      foreign.start({ incarnation: 'f'.repeat(32) } as NodeInfo, {
        opened: ignore,
        closed: ignore,
        dialFailed: ignore,
        frame: ignore,
        rejected: () => void refusals++,
      });
      nodes.push(start(0), start(1));
      await until('they have tried for longer than a founding takes', () => refusals >= 20);
      for (const node of nodes) {
        expect(await node.state()).toMatchObject({ state: 'red', ready: false });
        expect(await node.ask<ClusterWarning[]>('warnings')).toContainEqual(
          expect.objectContaining({
            code: 'CLUSTER_OTHER_VERSION',
            message: expect.stringMatching(/to nest-cluster 0\.8\.0 first.*stop all of them/),
          }),
        );
      }
      expect(await hasLed()).toBe(false);

      await foreign.close();
      nodes.push(start(2));
      await green(nodes);
      await until('a node leads', hasLed);
    } finally {
      await Promise.all([foreign.close(), ...nodes.map((node) => node.end())]);
    }
  },
);
