/** Faults of a real etcd: servers that fail, refuse or forget, and keys of others. */
import { randomUUID } from 'node:crypto';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { Logger } from '@nestjs/common';
import type { EtcdFetch } from '@nest-cluster/etcd';
import { until } from '../../support/until.js';
import { Candidate, createLease, Found } from '../../system/engines/etcd-candidate.js';
import {
  ask,
  base64,
  describeEtcd,
  startEtcd,
  startEtcdCluster,
  urlOf,
} from '../../system/engines/etcd-server.js';
import type { ServerProcess } from '../../system/engines/server-process.js';

describeEtcd('etcd with faults', () => {
  let server: ServerProcess;
  let url: string;
  let lines: string[];
  let closing: (() => unknown)[];

  beforeAll(async () => {
    // The lowest cost of checking a password.
    server = await startEtcd('--bcrypt-cost=4');
    url = urlOf(server);
  });
  beforeEach(() => {
    [lines, closing] = [[], []];
    const record = (line: unknown) => void lines.push(String(line));
    jest.spyOn(Logger.prototype, 'warn').mockImplementation(record);
    jest.spyOn(Logger.prototype, 'log').mockImplementation(record);
  });
  afterEach(async () => {
    for (const close of closing.reverse()) await close();
    jest.restoreAllMocks();
  });
  afterAll(() => server?.close());

  /** Options for a test that shares no key with others. */
  const options = () => ({ endpoints: [url], prefix: `/${randomUUID()}` });
  const run = async <Node extends Candidate | Found>(node: Node, cluster?: string): Promise<Node> => {
    closing.push(() => node.stop());
    await node.start(cluster);
    return node;
  };
  const leads = async (candidate: Candidate): Promise<number> =>
    await until('it leads', () => candidate.leadsUntil);
  /** Resolves after a renewal that was sent after this call. */
  const renews = async (candidate: Candidate): Promise<void> => {
    const before = candidate.leadsUntil;
    await until('the lease is renewed', () => candidate.leadsUntil > before + 1_000);
  };

  it('keeps the leader when the leader of three etcd servers is killed', async () => {
    const members = await startEtcdCluster(3);
    closing.push(() => Promise.all(members.map((member) => member.close())));
    const own = { endpoints: members.map(urlOf) };
    await createLease(own);
    const candidate = await run(new Candidate(own));
    await leads(candidate);
    for (const member of members) {
      const { header, leader } = await ask(urlOf(member), '/v3/maintenance/status', {});
      if (header.member_id === leader) await member.kill();
    }
    await renews(candidate);
    expect(candidate.terms).toHaveLength(1);
    expect(candidate.limits).toEqual([]);
  });

  it('keeps the leader and all addresses when the server restarts with its data', async () => {
    const own = options();
    await createLease(own);
    const [candidate, a, b] = [new Candidate(own), new Found('a', own), new Found('b', own)];
    for (const node of [candidate, a, b]) await run(node);
    await leads(candidate);
    await server.kill();
    await server.start();
    await renews(candidate);
    expect(candidate.terms).toHaveLength(1);
    expect(await a.others()).toBe('a b');
  });

  it('uses the next server if the first ones refuse connections or do not answer', async () => {
    const sockets: Socket[] = [];
    const silent = createServer((socket) => void sockets.push(socket)).listen(0, '127.0.0.1');
    closing.push(() => (sockets.forEach((socket) => socket.destroy()), silent.close()));
    await until('it listens', () => silent.listening);
    const endpoints = ['http://127.0.0.1:1', urlOf(silent.address() as AddressInfo), url];
    const candidate = await run(new Candidate({ ...options(), endpoints, leaseMs: 3_000 }));
    await leads(candidate);
    const before = sockets.length;
    await renews(candidate);
    expect(sockets).toHaveLength(before);
  });

  it('reports a wrong password and missing rights, and leads once both are corrected', async () => {
    const root = { name: 'root', password: 'root' };
    for (const { name, password } of [root, { name: 'shop', password: 'right' }]) {
      await ask(url, '/v3/auth/user/add', { name, password });
      await ask(url, '/v3/auth/role/add', { name });
      await ask(url, '/v3/auth/user/grant', { user: name, role: name });
    }
    await ask(url, '/v3/auth/enable', {});
    const { token } = await ask(url, '/v3/auth/authenticate', root);
    closing.push(() => ask(url, '/v3/auth/disable', {}, token));
    const own = options();
    const login = { username: 'shop', password: 'wrong' };
    const candidate = await run(new Candidate({ ...own, ...login, leaseMs: 2_000 }));
    await until('the password is reported', () => lines.some((line) => /check username and pass/.test(line)));
    await ask(url, '/v3/auth/user/changepw', { name: 'shop', password: 'wrong' }, token);
    await until('the rights are reported', () => lines.some((line) => /grant the user's role/.test(line)));
    const [key, range_end] = [base64(`${own.prefix}/shop/`), base64(`${own.prefix}/shop0`)];
    const perm = { permType: 'READWRITE', key, range_end };
    await ask(url, '/v3/auth/role/grant', { name: 'shop', perm }, token);
    await leads(candidate);
    for (const text of ['check username and password', "grant the user's role", 'can be read again'])
      expect(lines.filter((line) => line.includes(text))).toHaveLength(1);
  });

  it('notices new nodes after the revision that it watches was compacted', async () => {
    const own = options();
    let compactions = 0;
    const compacting: EtcdFetch = async (address, request) => {
      if (address.endsWith('/v3/watch') && compactions++ === 0) {
        const put = { key: base64(randomUUID()), value: '' };
        for (let count = 0; count < 2; count++) await ask(url, '/v3/kv/put', put);
        const { revision } = (await ask(url, '/v3/kv/range', put)).header;
        await ask(url, '/v3/kv/compaction', { revision });
      }
      return await fetch(address, request);
    };
    const first = await run(new Found('a', { ...own, fetch: compacting }));
    await until('it watches again', () => compactions > 1);
    const { wakes } = first;
    await run(new Found('b', own));
    await until('the new node is noticed', () => first.wakes > wakes);
    expect(await first.others()).toBe('a b');
  });

  it('ignores the keys of other clusters and programs with the same prefix', async () => {
    const own = { ...options(), leaseMs: 2_000 };
    const clusters = ['shop', 'shop/elections', 'shop/nodes'];
    const candidates = await Promise.all(clusters.map((cluster) => run(new Candidate(own), cluster)));
    const nodes = await Promise.all(clusters.map((cluster) => run(new Found('a', own), cluster)));
    await ask(url, '/v3/kv/put', { key: base64(`${own.prefix}/shop/nodes/x`), value: base64('garbage') });
    for (const candidate of candidates) await leads(candidate);
    for (const node of nodes) expect(await node.others()).toBe('a');
    expect(nodes.map(({ rejected }) => rejected.length)).toEqual([1, 0, 0]);
  });

  it('says what to do when the quota of the database is used up', async () => {
    const candidate = await run(new Candidate({ ...options(), leaseMs: 2_000 }));
    await leads(candidate);
    const { member_id } = (await ask(url, '/v3/maintenance/status', {})).header;
    const alarm = { memberID: member_id, alarm: 'NOSPACE' };
    await ask(url, '/v3/maintenance/alarm', { ...alarm, action: 'ACTIVATE' });
    await until('it is reported', () => lines.some((line) => /disarm the alarm/.test(line)));
    await until('the lease expires', () => candidate.leadsUntil === 0);
    await ask(url, '/v3/maintenance/alarm', { ...alarm, action: 'DEACTIVATE' });
    await leads(candidate);
  });

  it('needs only the environment, and a server that starts later', async () => {
    const late = await startEtcd();
    closing.push(() => late.close());
    await late.kill();
    const { env } = process;
    closing.push(() => (process.env = env));
    process.env = { ...env, CLUSTER_ETCD_ENDPOINTS: urlOf(late), CLUSTER_ETCD_LEASE_MS: '2000' };
    const [candidate, node] = [await run(new Candidate()), await run(new Found('a'))];
    await expect(node.others()).rejects.toThrow(`${urlOf(late)} did not answer: connect ECONNREFUSED`);
    await late.start();
    await leads(candidate);
    await until('it has published its address', async () => (await node.others()) === 'a');
  });
});
