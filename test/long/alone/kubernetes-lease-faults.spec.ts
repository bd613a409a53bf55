/**
 * Leadership by a Kubernetes Lease while the API fails (L1, L3). Uses a fake, because a real server does not
 * fail on demand.
 */
import { Logger } from '@nestjs/common';
import { kubernetesLease } from '@nest-cluster/kubernetes';
import { until } from '../../support/until.js';
import { fakeApiServer, type FakeApiServer } from '../../system/kubernetes/api-server.js';
import {
  editLease,
  LEASE_MS,
  LeaseNode,
  loggedLines,
  monotonicNow,
  storedLease,
} from '../../system/kubernetes/lease-node.js';

describe('a Lease on an API that fails', () => {
  let server: FakeApiServer;
  let node: LeaseNode;
  let logged: readonly string[];
  const begin = async (kubeConfig = server.kubeConfig): Promise<void> => {
    node = new LeaseNode('shop-0', kubeConfig);
    await node.start();
    await until('it leads', () => node.isLeader);
  };

  beforeEach(async () => {
    logged = loggedLines();
    server = await fakeApiServer();
  });

  afterEach(async () => {
    server.fake.fault = () => undefined;
    await node.lease.stop();
    await server.close();
    Logger.overrideLogger(false);
  });

  it.each([401, 403, 409, 410, 429, 500, 503])('survives a short period of %d', async (status) => {
    await begin();
    let count = 0;
    server.fake.fault = ({ method, isWatch }) =>
      method === 'PUT' && !isWatch && count++ < 3 ? { status } : undefined;
    await until('it was refused and renewed after it', () => count > 4);
    expect(node.isLeader).toBe(true);
    expect(node.events).toHaveLength(1);
  });

  it('renews with a rotated token, without a log line (401)', async () => {
    await begin();
    const { renewTime } = storedLease(server).spec;
    await server.rotateToken();
    await until('it renewed', () => storedLease(server).spec['renewTime'] !== renewTime);
    expect(logged).toEqual([]);
    expect(node.events).toHaveLength(1);
  });

  it('limits the wait for credentials like the wait for a response, and leads again once they arrive', async () => {
    let hangs = false;
    await begin(async () => {
      const config = await server.kubeConfig();
      const apply = config.applyToHTTPSOptions.bind(config);
      config.applyToHTTPSOptions = (options) => (hangs ? new Promise(() => undefined) : apply(options));
      return config;
    });
    hangs = true;
    await until('the loss is reported', () => node.events.includes('lost providerFailed'));
    hangs = false;
    await until('it leads again', () => node.isLeader);
    expect(logged[0]).toMatch(/cannot be updated.*no response within/);
  });

  it('continues if only the response of a successful write was lost', async () => {
    await begin();
    let drops = 0;
    server.fake.fault = ({ method }) => (method === 'PUT' && drops++ < 2 ? { drop: true } : undefined);
    await until('answers were lost and it renewed after it', () => drops > 3);
    expect(node.isLeader).toBe(true);
    expect(node.events).toHaveLength(1);
  });

  it.each([
    ['refuses', () => server.fake.close()],
    ['hangs', () => (server.fake.fault = () => ({ hang: true }))],
    ['fails', () => (server.fake.fault = () => ({ status: 500 }))],
  ])(
    'leads until its lease expires, and no longer, while the server %s, and logs it once',
    async (_, outage) => {
      await begin();
      await outage();
      const until0 = node.lease.leadsUntil();
      await until('it leads no more', () => !node.isLeader);
      expect(monotonicNow()).toBeLessThan(Math.max(until0, node.lease.leadsUntil()) + LEASE_MS);
      await until('the loss is reported', () => node.events.includes('lost providerFailed'));
      server.fake.fault = () => undefined;
      await server.fake.close();
      await server.fake.listen();
      await until('it leads again', () => node.isLeader);
      const [first = '', , second = ''] = node.events;
      expect(Number(second.split(' ')[1])).toBeGreaterThan(Number(first.split(' ')[1]));
      expect(new Set(logged).size).toBe(logged.length);
      expect(logged[0]).toMatch(/cannot be updated/);
      expect(logged.at(-1)).toBe('Lease shop/shop can be updated again');
    },
  );

  const changeBeforeEachPut = (): void => {
    let changes = 0;
    server.fake.fault = ({ method }) => {
      if (method === 'PUT') editLease(server, { labels: { changes: String(changes++) } });
      return undefined;
    };
  };

  it('continues if another program changes it before each renewal', async () => {
    await begin();
    changeBeforeEachPut();
    const { renewTime } = storedLease(server).spec;
    const endsAt = monotonicNow() + LEASE_MS * 1.5;
    await until('a lease has passed', () => monotonicNow() > endsAt);
    expect([node.isLeader, node.events.length, logged]).toEqual([true, 1, []]);
    expect(storedLease(server).spec['renewTime']).not.toBe(renewTime);
  });

  it('logs once that another program changes it all the time if it must not patch, and leads again after it', async () => {
    server.fake.rights.rules = [
      { resources: ['leases'], verbs: ['get', 'list', 'watch', 'create', 'update'] },
    ];
    await begin();
    changeBeforeEachPut();
    await until('the loss is reported', () => node.events.includes('lost expired'));
    // The line follows a number of conflicts, which a slow server may not reach within one lease.
    await until('the cause is logged', () => logged.length > 0);
    server.fake.fault = () => undefined;
    await until('it leads again', () => node.isLeader);
    expect(logged).toEqual([
      'Lease shop/shop cannot be updated, which is retried: another program changes it all the time',
      'Lease shop/shop can be updated again',
    ]);
  });

  it('ends its term at the next renewal if an operator has taken the lease', async () => {
    await begin();
    editLease(server, { spec: { holderIdentity: 'an operator' } });
    await until('the loss is reported', () => node.events.includes('lost leaseTaken'));
    expect(node.lease.leader()?.name).toBe('an operator');
  });

  it('releases the lease when it stops, and closes its watch', async () => {
    await begin();
    await node.lease.stop();
    expect(storedLease(server).spec['holderIdentity']).toBe('');
    await until('the watch is closed', () => server.fake.watchCount === 0);
  });

  it('stops in time even if the server does not respond', async () => {
    await begin();
    server.fake.fault = () => ({ hang: true });
    const before = Date.now();
    await node.lease.stop();
    expect(Date.now() - before).toBeLessThan(LEASE_MS * 1.5);
  });

  it('rejects invalid settings', async () => {
    await begin();
    const wrong = kubernetesLease({ name: 'Not_Allowed', leaseSeconds: 1 });
    const listener = { acquired: () => undefined, lost: () => undefined, leaderChanged: () => undefined };
    const started = wrong.start(
      { cluster: 'test', name: 'x', incarnation: 'y', candidate: true, priority: 0, rank: () => 0 },
      listener,
    );
    await expect(started).rejects.toThrow(/kubernetesLease.name.*kubernetesLease.leaseSeconds.*2 to 3600/s);
  });
});
