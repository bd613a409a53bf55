/** Faults of real NATS servers: those that fail, refuse or forget, and streams that others have made. */
import { randomUUID } from 'node:crypto';
import { Logger } from '@nestjs/common';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { monotonicMs } from '@nest-cluster/core/internal';
import type { NatsLeaseOptions } from '@nest-cluster/nats';
import { until } from '../../support/until.js';
import { Candidate, Found } from '../../system/engines/nats-candidate.js';
import {
  addressOf,
  ask,
  describeNats,
  startNats,
  startNatsCluster,
  startNatsWithoutJetStream,
} from '../../system/engines/nats-server.js';
import type { ServerProcess } from '../../system/engines/server-process.js';

describeNats('NATS with faults', () => {
  let server: ServerProcess;
  let operator: NatsConnection;
  let lines: string[];
  let closing: (() => unknown)[];

  beforeAll(async () => {
    server = await startNats();
    operator = await connect({
      servers: addressOf(server),
      maxReconnectAttempts: -1,
      reconnectTimeWait: 100,
    });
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
  afterAll(async () => {
    await operator?.close();
    await server?.close();
  });

  const options = (leaseMs = 4_000) => ({ servers: [addressOf(server)], leaseMs });
  const run = async <Node extends Candidate | Found>(node: Node): Promise<Node> => {
    closing.push(() => node.stop());
    await node.start();
    return node;
  };
  const leads = async (candidate: Candidate): Promise<number> =>
    await until('it leads', () => candidate.leadsUntil);
  /** The first leader has to wait for its whole lease, so it has a short one. The candidate succeeds it at once. */
  const leadsNext = async (cluster: string, own: NatsLeaseOptions): Promise<Candidate> => {
    const first = await run(new Candidate(cluster, { ...own, leaseMs: 2_000 }));
    await leads(first);
    await first.stop();
    const next = await run(new Candidate(cluster, own));
    await leads(next);
    return next;
  };
  /** Resolves after a renewal that was sent after this call. */
  const renews = async (candidate: Candidate): Promise<void> => {
    const before = candidate.leadsUntil;
    await until('the lease is renewed', () => candidate.leadsUntil > before + 500);
  };
  const reports = async (text: RegExp): Promise<void> => {
    await until(`${text} is logged`, () => lines.some((line) => text.test(line)));
    expect(lines.filter((line) => text.test(line))).toHaveLength(1);
  };

  it('keeps the leader when the leader of the stream is killed', async () => {
    const servers = await startNatsCluster(3);
    closing.push(() => Promise.all(servers.map((each) => each.close())));
    const candidate = await leadsNext('shop', { servers: servers.map(addressOf) });
    const connection = await connect({ servers: servers.map(addressOf) });
    const { cluster } = await ask(connection, 'STREAM.INFO.nest-cluster', {});
    await connection.close();
    await servers[Number(cluster?.leader?.replace('server-', ''))]?.kill();
    await renews(candidate);
    expect([candidate.terms.length, candidate.guarantee]).toEqual([1, 'engine']);
    expect(candidate.limits).toEqual([
      'If the power of one NATS server fails, two nodes may lead for up to one lease, unless sync_interval is always.',
    ]);
  });

  it('keeps the leader and all addresses when the server restarts, and hands over before the lease expires', async () => {
    const cluster = randomUUID();
    const own = options(10_000);
    const leader = await leadsNext(cluster, own);
    const other = await run(new Candidate(cluster, own));
    const nodes = [await run(new Found(cluster, 'a', own)), await run(new Found(cluster, 'b', own))];
    await until('they find each other', async () => (await nodes[0]?.all()) === 'a b');
    await server.kill();
    await server.start();
    await renews(leader);
    expect(leader.terms).toHaveLength(1);
    expect(await nodes[0]?.all()).toBe('a b');
    const expiry = leader.leadsUntil;
    await leader.stop();
    await leads(other);
    expect(monotonicMs()).toBeLessThan(expiry);
  });

  it('keeps the leader when the server does not respond for less than a lease', async () => {
    const candidate = await leadsNext(randomUUID(), options());
    server.signal('SIGSTOP');
    await reports(/cannot be updated, which is retried: no response within 1000 ms/);
    server.signal('SIGCONT');
    await renews(candidate);
    expect(candidate.terms).toHaveLength(1);
  });

  it('keeps the leader when the stream is deleted, and several nodes create it again (L1)', async () => {
    const cluster = randomUUID();
    const leader = await leadsNext(cluster, options());
    const others = Array.from({ length: 4 }, () => new Candidate(cluster, options()));
    for (const candidate of others) await run(candidate);
    const node = await run(new Found(cluster, 'a', options()));
    await until('it finds itself', async () => (await node.all()) === 'a');
    await ask(operator, 'STREAM.DELETE.nest-cluster', {});
    await until('it can discover again', async () => (await node.all()) === '');
    await renews(leader);
    expect([leader, ...others].flatMap(({ terms }) => terms)).toHaveLength(1);
    const { state } = await ask(operator, 'STREAM.INFO.nest-cluster', {});
    expect(state?.first_seq).toBeGreaterThan(Date.now() * 1_000 - 60_000_000);
  });

  it('says how an existing stream must be corrected, and then uses it', async () => {
    await ask(operator, 'STREAM.DELETE.nest-cluster', {});
    const stream = {
      name: 'nest-cluster',
      subjects: ['nest-cluster.lease.>', 'nest-cluster.contact.>'],
      storage: 'memory',
      max_msgs_per_subject: 1,
      allow_direct: true,
      republish: { src: 'nest-cluster.>', dest: 'nest-cluster.changed.>' },
    };
    await ask(operator, 'STREAM.CREATE.nest-cluster', stream);
    closing.push(() => ask(operator, 'STREAM.DELETE.nest-cluster', {}));
    const candidate = await run(new Candidate(randomUUID(), options(2_000)));
    await reports(/must have allow_msg_ttl true instead of false: correct its configuration/);
    await ask(operator, 'STREAM.UPDATE.nest-cluster', { ...stream, allow_msg_ttl: true });
    await leads(candidate);
    expect(candidate.guarantee).toBe('best-effort');
    const limit = 'If the NATS server restarts, the leases are deleted, because their stream is in memory.';
    expect(candidate.limits).toEqual([limit]);
    await reports(/the guarantee of nats-lease is best-effort, with a limit: If the NATS server restarts/);
    await candidate.stop();
    await server.kill();
    await server.start();
    await until('the stream is gone', async () => {
      const { error } = await ask(operator, 'STREAM.INFO.nest-cluster', {});
      return error?.description === 'stream not found';
    });
  });

  it('reports wrong credentials, and a server without JetStream', async () => {
    const strict = await startNats('--user', 'shop', '--pass', 'right');
    closing.push(() => strict.close());
    const own = { servers: [addressOf(strict)], user: 'shop', leaseMs: 2_000 };
    await run(new Candidate('shop', { ...own, password: 'wrong' }));
    await reports(/cannot connect to 127\.0\.0\.1:\d+: Authorization Violation/);
    const candidate = await run(new Candidate('shop', { ...own, password: 'right' }));
    expect(await leads(candidate)).toBeGreaterThan(0);
    const plain = await startNatsWithoutJetStream();
    closing.push(() => plain.close());
    await run(new Candidate('shop', { servers: [addressOf(plain)] }));
    await reports(/JetStream is disabled: enable it in the configuration of NATS/);
  });

  it('has one leader for each name of a cluster, whatever characters it contains', async () => {
    const names = ['a.b', 'a b', 'a*', 'a>', '*', '>', 'ä', 'a', 'A'];
    const candidates = await Promise.all(names.map((name) => run(new Candidate(name, options(2_000)))));
    const nodes = await Promise.all(names.map((name) => run(new Found(name, 'node', options()))));
    for (const candidate of candidates) await leads(candidate);
    for (const node of nodes) await until('it finds itself', async () => (await node.all()) === 'node');
  });

  it('needs only the environment, and a server that starts later', async () => {
    const late = await startNats();
    closing.push(() => late.close());
    await late.kill();
    const { env } = process;
    closing.push(() => (process.env = env));
    process.env = { ...env, CLUSTER_NATS_SERVERS: addressOf(late), CLUSTER_NATS_LEASE_MS: '2000' };
    const [candidate, node] = [await run(new Candidate('shop')), await run(new Found('shop', 'a'))];
    await expect(node.all()).rejects.toThrow(`cannot connect to ${addressOf(late)}: connection refused`);
    await late.start();
    await leads(candidate);
    await until('it has published its address', async () => (await node.all()) === 'a');
  });
});
