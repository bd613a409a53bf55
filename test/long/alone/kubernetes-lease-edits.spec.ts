/**
 * Leadership by a Kubernetes Lease while operators change the object, the Role or the kubeconfig (L1, L3). Uses a
 * real API server if there is one.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { Logger } from '@nestjs/common';
import type { LoadKubeConfig } from '@nest-cluster/kubernetes';
import { loopbackCertificate } from '@nest-cluster/testing/internal';
import { freePort } from '../../support/free-port.js';
import { until } from '../../support/until.js';
import { apiServer, type ApiServer } from '../../system/kubernetes/api-server.js';
import { LEASE_MS, LeaseNode, loggedLines, monotonicNow } from '../../system/kubernetes/lease-node.js';
import { leases } from '../../system/kubernetes/objects.js';

const TOKEN_ANNOTATION = 'nest-cluster/fencing-token';

const nodes: LeaseNode[] = [];
let server: ApiServer;
let allLines: readonly string[];

/** Log lines, except those about late responses on a busy machine. */
const logged = (): readonly string[] =>
  allLines.filter((line) => !/no response within|can be (read|updated) again/.test(line));

async function start(
  name: string,
  kubeConfig: LoadKubeConfig = server.kubeConfig,
  namespace?: string,
  leaseSeconds?: number,
): Promise<LeaseNode> {
  const node = new LeaseNode(name, kubeConfig, namespace, leaseSeconds);
  nodes.push(node);
  await node.start();
  return node;
}

const leads = (node: LeaseNode): Promise<unknown> => until(`${node.name} leads`, () => node.isLeader);
const follows = (node: LeaseNode, leader: LeaseNode): Promise<unknown> =>
  until(`${node.name} follows ${leader.name}`, () => node.lease.leader()?.name === leader.name);

/** Changes the Lease like an operator, even if it is renewed in the meantime. */
async function edit(change: { readonly spec?: object; readonly annotations?: object }): Promise<void> {
  const path = `${leases(server.namespace)}/shop`;
  await until('the Lease is changed', async () => {
    const { object } = await server.send('GET', path);
    const { spec, annotations = object.metadata.annotations } = change;
    const metadata = { ...object.metadata, annotations };
    const { status } = await server.send('PUT', path, {
      ...object,
      metadata,
      spec: { ...object.spec, ...spec },
    });
    return status === 200;
  });
}

beforeEach(async () => {
  allLines = loggedLines();
  server = await apiServer();
});

afterEach(async () => {
  for (const node of nodes.splice(0)) await node.lease.stop();
  await server.close();
  Logger.overrideLogger(false);
});

describe('a Lease that is changed manually', () => {
  it('blocks other nodes for a full lease after its holder was removed, because the leader may not know it (L1)', async () => {
    const first = await start('shop-0');
    await leads(first);
    const second = await start('shop-1');
    await follows(second, first);
    first.isCut = true;
    await edit({ spec: { holderIdentity: '' } });
    const emptiedAt = monotonicNow();
    await leads(second);
    expect(monotonicNow() - emptiedAt).toBeGreaterThan(LEASE_MS * 0.9);
    expect(first.isLeader).toBe(false);
  });

  it('allows another node at once if its leader has released it', async () => {
    const first = await start('shop-0');
    await leads(first);
    const second = await start('shop-1');
    await follows(second, first);
    await first.lease.stop();
    const stoppedAt = monotonicNow();
    await leads(second);
    expect(monotonicNow() - stoppedAt).toBeLessThan(LEASE_MS / 2);
  });

  it.each([String(2 ** 53 - 1), 'none'])(
    'has no leader while its token is "%s", which is logged once, until the annotation is removed (L3)',
    async (token) => {
      const node = await start('shop-0');
      await leads(node);
      await edit({ annotations: { [TOKEN_ANNOTATION]: token } });
      await until('the loss is reported', () => node.events.includes('lost leaseTaken'));
      const { writes, requests } = node;
      const since = requests.length;
      await until('it looked for a while', () => requests.length > since + 5);
      expect([node.writes, node.events.length]).toEqual([writes, 2]);
      const warnings = logged().filter((line) => line.includes(TOKEN_ANNOTATION));
      expect(warnings).toEqual([
        expect.stringMatching(/Lease .*\/shop.*cannot be raised.*remove its annotation/),
      ]);
      await edit({ annotations: {} });
      await leads(node);
      expect(logged().at(-1)).toMatch(/can be raised again/);
    },
  );
});

it('keeps its leader while other programs change the Lease without a pause', async () => {
  // The programs saturate a real server. On a busy machine, it then misses the time limits of a short lease.
  const leaseSeconds = 8;
  const node = await start('shop-0', server.kubeConfig, undefined, leaseSeconds);
  await leads(node);
  const endsAt = monotonicNow() + 2 * leaseSeconds * 1_000;
  let changes = 0;
  const program = async (): Promise<void> => {
    while (monotonicNow() < endsAt) {
      const change = [{ op: 'add', path: '/metadata/labels', value: { change: String(changes++) } }];
      await server.send('PATCH', `${leases(server.namespace)}/shop`, change);
    }
  };
  await Promise.all([program(), program()]);
  expect([node.isLeader, node.events.length]).toEqual([true, 1]);
});

describe('rights that are missing', () => {
  const rights = (...verbs: readonly string[]) => {
    const leases = { apiGroups: ['coordination.k8s.io'], resources: ['leases'], resourceNames: ['shop'] };
    return server.setRules([{ ...leases, verbs }]);
  };
  const ALL = ['get', 'list', 'watch', 'create', 'update', 'patch'];

  it('are not needed if each permission is limited to the name of the Lease, even if several nodes create it at the same time', async () => {
    await rights(...ALL);
    const all = await Promise.all([0, 1, 2, 3].map((index) => start(`shop-${index}`)));
    await until('a node leads', () => all.some(({ isLeader }) => isLeader));
    expect(all.filter(({ isLeader }) => isLeader)).toHaveLength(1);
    expect(logged()).toEqual([]);
    const agents = all.flatMap(({ requests }) => requests.map(({ headers }) => headers));
    const ours = expect.stringMatching(/^nest-cluster\/\d+\.\d+\.\d+/) as string;
    expect(agents).toEqual(agents.map(() => expect.objectContaining({ 'User-Agent': ours }) as object));
  });

  it('are logged once while it may read but not create, and again when it has created the Lease', async () => {
    await rights('get', 'list', 'watch', 'update');
    const node = await start('shop-0');
    await until('it was refused many times', () => node.writes > 5);
    expect(logged()).toEqual([
      expect.stringMatching(/Lease .*\/shop cannot be created.* 403 .*if this persists.*Role/),
    ]);
    await rights(...ALL);
    await leads(node);
    expect(logged().slice(1)).toEqual([expect.stringMatching(/^Lease .*\/shop can be created again$/)]);
  });

  it('are logged once while the namespace is missing', async () => {
    const node = await start('shop-0', server.adminConfig, 'missing');
    await until('it was refused many times', () => node.writes > 5);
    expect(logged()).toEqual([
      expect.stringMatching(/cannot be created.* 404 .*namespaces "missing" not found/),
    ]);
  });

  it('are logged if it must not watch, but it leads anyway', async () => {
    await rights('get', 'list', 'create', 'update');
    const node = await start('shop-0');
    await leads(node);
    await until('it is reported', () => logged().length > 0);
    expect(logged()).toEqual([expect.stringMatching(/cannot be watched.*noticed late.* 403 /)]);
    await rights(...ALL);
    await until('the end is reported', () => logged().length > 1);
    expect(logged()[1]).toMatch(/^Lease .*\/shop can be watched again$/);
  });
});

describe('a wrong kubeconfig that is corrected while the node runs', () => {
  const wrongAuthority = (): string => Buffer.from(loopbackCertificate().cert).toString('base64');

  it.each<[string, RegExp, () => Promise<string> | string]>([
    ['address', /"server":"[^"]+/, async () => `"server":"https://127.0.0.1:${await freePort()}`],
    [
      'certificate authority',
      /"certificate-authority[^"]*":"[^"]+/,
      () => `"certificate-authority-data":"${wrongAuthority()}`,
    ],
  ])('is read again if its %s was wrong', async (_what, place, wrong) => {
    const right = await readFile(server.kubeConfigFile, 'utf8');
    expect(right).toMatch(place);
    await writeFile(server.kubeConfigFile, right.replace(place, await wrong()));
    const node = await start('shop-0');
    await until('it is reported', () => logged().some((line) => line.includes('cannot be read')));
    await writeFile(server.kubeConfigFile, right);
    await leads(node);
  });
});
