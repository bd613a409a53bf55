/**
 * Leadership by a Kubernetes Lease (L1–L4, L6), with a real API server if there is one. Real processes are
 * stopped, killed and restarted.
 */
import { Logger } from '@nestjs/common';
import type { LeadershipProvider } from '@nest-cluster/core';
import { kubernetesLease } from '@nest-cluster/kubernetes';
import { leadershipConformance, type FakeKubernetes } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { apiServer, type ApiServer } from './api-server.js';
import { LEASE_MS, LEASE_SECONDS } from './lease-node.js';
import { leases } from './objects.js';
import { Candidate, expectOneAtATime, killCandidates } from './candidate.js';

const TOKEN_ANNOTATION = 'nest-cluster/fencing-token';

beforeAll(() => Logger.overrideLogger(false));
afterAll(() => Logger.overrideLogger(['log', 'warn', 'error']));

describe('candidates for a Lease in separate processes', () => {
  let server: ApiServer;
  const now = (): number => Number(process.hrtime.bigint()) / 1e6;
  const works = (candidate: Candidate, since = 0): Promise<unknown> =>
    until(`${candidate.name} works`, () => candidate.works.some(({ at }) => at > since));

  beforeEach(async () => {
    server = await apiServer();
  });

  afterEach(async () => {
    killCandidates();
    await server.close();
  });

  it('a leader that was stopped past its deadline does no work when it resumes, and another one has a greater token (L1, L3)', async () => {
    const first = new Candidate(server, 'shop-0');
    await works(first);
    const second = new Candidate(server, 'shop-1');
    await until('the second has started', () => second.reports.some(({ started }) => started));
    first.signal('SIGSTOP');
    const frozenAt = now();
    await works(second);
    first.signal('SIGCONT');
    const wokeAt = now();
    await until('the first knows that it lost', () => first.reports.some(({ lost }) => lost !== undefined));
    await works(second, now() + 200);
    expect(first.works.filter(({ at }) => at > frozenAt + 100 && at < wokeAt)).toEqual([]);
    expect(first.works.filter(({ at }) => at > wokeAt)).toEqual([]);
    expect(second.token).toBeGreaterThan(first.token);
    expectOneAtATime([first, second]);
  });

  it('a restarted pod with the same name counts as another node: it waits, and has a greater token (L3, L4)', async () => {
    const first = new Candidate(server, 'shop-0');
    await works(first);
    first.signal('SIGKILL');
    const killedAt = now();
    const second = new Candidate(server, 'shop-0');
    await works(second);
    const { at = 0 } = second.reports.find(({ acquired }) => acquired !== undefined) ?? {};
    expect(at - killedAt).toBeGreaterThan(LEASE_MS * 0.75);
    expect(second.token).toBeGreaterThan(first.token);
    expectOneAtATime([first, second]);
  });

  it('a deleted Lease does not allow a second leader, and the next one has a greater token (L1, L3)', async () => {
    const path = `${leases(server.namespace)}/shop`;
    const first = new Candidate(server, 'shop-0');
    await works(first);
    const second = new Candidate(server, 'shop-1');
    await until('the second has started', () => second.reports.some(({ started }) => started));
    expect((await server.send('DELETE', path)).status).toBe(200);
    await until('the leader puts it back', async () => (await server.send('GET', path)).status === 200);
    await works(first, now());
    first.signal('SIGKILL');
    await server.send('DELETE', path);
    await works(second);
    expect(second.token).toBeGreaterThan(first.token);
    const { object } = await server.send('GET', path);
    expect(object.metadata.annotations?.[TOKEN_ANNOTATION]).toBe(String(second.token));
    expectOneAtATime([first, second]);
  });
});

const outageOf = (fake: FakeKubernetes) => ({
  begin: () => void (fake.fault = () => ({ status: 503 })),
  end: () => void (fake.fault = () => undefined),
});

leadershipConformance(
  'kubernetesLease',
  async () => {
    const server = await apiServer();
    const cut = new WeakSet<LeadershipProvider>();
    const created: LeadershipProvider[] = [];
    return {
      leaseMs: LEASE_MS,
      candidate: () => {
        const candidate: LeadershipProvider = kubernetesLease({
          name: 'shop',
          namespace: server.namespace,
          leaseSeconds: LEASE_SECONDS,
          kubeConfig: async () => {
            const config = await server.kubeConfig();
            const apply = config.applyToHTTPSOptions.bind(config);
            config.applyToHTTPSOptions = async (options) => {
              if (cut.has(candidate)) throw new Error('cut off');
              await apply(options);
            };
            return config;
          },
        });
        created.push(candidate);
        return candidate;
      },
      cut: (candidate) => void cut.add(candidate),
      ...('fake' in server && { outage: outageOf(server.fake as FakeKubernetes) }),
      close: () => server.close(),
    };
  },
  { patienceMs: 10_000 },
);
