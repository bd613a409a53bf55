/**
 * The provider of `kubernetesLease()` with its requests and watches, over HTTPS, with simulated time. The API
 * server uses the clock of the simulation.
 */
import { KubeConfig } from '@kubernetes/client-node';
import { FakeKubernetes, type ApiRequest, type Fault } from '@nest-cluster/testing';
import {
  type HaltingClock,
  type LeaseElection,
  type LeaseEnvironment,
  type LeaseCandidate,
} from '../../../../../test/simulator/leases/index.js';
import { ProviderCandidate, type Outside } from './provider-candidate.fixture.js';

const LEASES = '/apis/coordination.k8s.io/v1/namespaces/shop/leases';
const LEASE = { namespace: 'shop', name: 'shop' };
/** Number of turns of the event loop without network activity after which all local data has arrived. */
const QUIET_TURNS = 6;
/** Error responses of a server that is overloaded or has lost its roles or keys. */
const REFUSALS: readonly Fault[] = [
  { status: 500 },
  { status: 503 },
  { status: 429, retryAfterSeconds: 1 },
  { status: 401 },
  { status: 403 },
  { hang: true },
];

export class HttpsEnvironment implements LeaseEnvironment, Outside {
  readonly lease = LEASE;
  readonly server: FakeKubernetes;
  readonly faults: LeaseEnvironment['faults'];
  private movements = 0;
  private outages = 0;
  private readonly opening = new Set<Promise<unknown>>();
  private readonly lives: ProviderCandidate[] = [];

  constructor(readonly election: LeaseElection) {
    this.server = new FakeKubernetes({
      now: () => 1.7e12 + election.now,
      after: (ms, act) => election.in(ms, act),
    });
    this.server.bookmarkMs = 20_000;
    this.server.fault = (request) => this.faultOf(request);
    this.faults = [
      () => {
        // Like etcd: watches restart, and their version has expired (410).
        this.server.store.compact();
        this.server.endWatches();
      },
      () => this.server.revokeTokens(),
      (ms) => {
        this.outage(true);
        election.in(ms, () => this.outage(false));
      },
    ];
  }

  async open(): Promise<void> {
    await this.server.listen();
  }

  start(name: string, clock: HaltingClock): LeaseCandidate {
    const candidate = new ProviderCandidate(this, name, clock);
    this.lives.push(candidate);
    this.wait(candidate.begin());
    return candidate;
  }

  remove(): void {
    if (this.server.store.list(LEASES).length > 0) this.server.store.remove(LEASES, LEASE.name);
  }

  touch(): void {
    const [lease] = this.server.store.list(LEASES);
    if (!lease) return;
    const labels = { touched: lease.metadata.resourceVersion };
    this.server.store.replace(LEASES, LEASE.name, { ...lease, metadata: { ...lease.metadata, labels } });
  }

  empty(): void {
    const [lease] = this.server.store.list(LEASES);
    if (!lease) return;
    const spec = { ...(lease['spec'] as object), holderIdentity: '' };
    this.server.store.replace(LEASES, LEASE.name, { ...lease, spec });
  }

  readonly settle = async (): Promise<void> => {
    this.server.isSilent = this.election.faults.isSilent;
    for (let quiet = 0; quiet < QUIET_TURNS; quiet++) {
      while (this.opening.size > 0) await Promise.all(this.opening);
      const before = this.movements;
      await new Promise((resolve) => setImmediate(resolve));
      if (this.movements !== before) quiet = 0;
    }
  };

  readonly wait = (work: Promise<unknown>): void => {
    this.opening.add(work);
    void work.finally(() => this.opening.delete(work));
  };

  get serverPort(): number {
    return Number(new URL(this.server.url).port);
  }

  get isOut(): boolean {
    return this.outages > 0;
  }

  readonly moved = (): void => void this.movements++;

  /** The token is read again when the server rejects it. */
  readonly kubeConfig = (port: number): KubeConfig => {
    const config = new KubeConfig();
    config.loadFromClusterAndUser(
      {
        name: 'environment',
        server: `https://127.0.0.1:${port}`,
        caData: Buffer.from(this.server.certificate.cert).toString('base64'),
        skipTLSVerify: false,
      },
      { name: 'pod', token: this.server.issueToken() },
    );
    return config;
  };

  async close(): Promise<void> {
    for (const life of this.lives) life.crash();
    await Promise.all([...this.opening, this.server.close()]);
  }

  private outage(isOut: boolean): void {
    this.outages += isOut ? 1 : -1;
    for (const life of this.lives) life.refuse();
  }

  private faultOf({ isWatch }: ApiRequest): Fault {
    const { random, faults } = this.election;
    const delay = (): number => 1 + random() * 20 + random() * faults.slowMs;
    const isRefused = random() < faults.failing;
    const refusal = isRefused ? REFUSALS[Math.floor(random() * REFUSALS.length)] : undefined;
    return {
      delayMs: delay(),
      lateMs: isWatch ? 0 : delay(),
      drop: random() < faults.failing / 2,
      ...refusal,
    };
  }
}
