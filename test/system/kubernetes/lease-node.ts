/** A node in this process that is a candidate for the Lease `shop`. Records its events, requests and log lines. */
import { randomBytes } from 'node:crypto';
import type { RequestOptions } from 'node:https';
import type { KubeConfig } from '@kubernetes/client-node';
import { Logger } from '@nestjs/common';
import type { LeadershipProvider } from '@nest-cluster/core';
import { kubernetesLease, type LoadKubeConfig } from '@nest-cluster/kubernetes';
import type { ObjectMetadata, StoredObject } from '@nest-cluster/testing';
import type { FakeApiServer } from './api-server.js';
import { leases } from './objects.js';

export const LEASE_SECONDS = 2;
export const LEASE_MS = LEASE_SECONDS * 1000;

export const monotonicNow = (): number => Number(process.hrtime.bigint()) / 1e6;

export class LeaseNode {
  readonly events: string[] = [];
  /** Method and headers of each request. */
  readonly requests: Pick<RequestOptions, 'method' | 'headers'>[] = [];
  readonly lease: LeadershipProvider;
  /** Its requests fail. */
  isCut = false;

  constructor(
    readonly name: string,
    kubeConfig: LoadKubeConfig,
    /** Default: that of the kubeconfig. */
    namespace?: string,
    leaseSeconds = LEASE_SECONDS,
  ) {
    this.lease = kubernetesLease({
      name: 'shop',
      leaseSeconds,
      kubeConfig: async () => this.observed(await kubeConfig()),
      ...(namespace !== undefined && { namespace }),
    });
  }

  get writes(): number {
    return this.requests.filter(({ method }) => method === 'PUT').length;
  }

  get isLeader(): boolean {
    return this.lease.leadsUntil() > monotonicNow();
  }

  /** Works while it leads. */
  async start(): Promise<void> {
    const self = {
      cluster: 'test',
      name: this.name,
      incarnation: randomBytes(16).toString('hex'),
      candidate: true,
      priority: 0,
      rank: () => 0,
    };
    await this.lease.start(self, {
      acquired: (token) => void this.events.push(`acquired ${token}`),
      lost: (token, reason) => {
        this.events.push(`lost ${reason}`);
        this.lease.workEnded(token);
      },
      leaderChanged: () => undefined,
    });
  }

  private observed(config: KubeConfig): KubeConfig {
    const apply = config.applyToHTTPSOptions.bind(config);
    config.applyToHTTPSOptions = async (options) => {
      const { method, headers } = options as RequestOptions;
      this.requests.push({ method, headers });
      if (this.isCut) throw new Error('cut off');
      await apply(options);
    };
    return config;
  }
}

/** Records all log lines from now on. */
export function loggedLines(): readonly string[] {
  const lines: string[] = [];
  const log = (text: unknown): void => void lines.push(String(text));
  Logger.overrideLogger({ log, warn: log, error: log });
  return lines;
}

export function storedLease({ fake }: FakeApiServer): StoredObject & {
  readonly spec: Readonly<Record<string, unknown>>;
} {
  const object = fake.store.get(leases('shop'), 'shop');
  return { ...object, spec: (object['spec'] ?? {}) as Readonly<Record<string, unknown>> };
}

/** Changes the Lease like an operator. The given annotations or labels replace all existing ones. */
export function editLease(
  server: FakeApiServer,
  { spec, ...metadata }: { readonly spec?: object } & Pick<Partial<ObjectMetadata>, 'annotations' | 'labels'>,
): void {
  const object = storedLease(server);
  server.fake.store.replace(leases('shop'), 'shop', {
    ...object,
    metadata: { ...object.metadata, ...metadata },
    spec: { ...object.spec, ...spec },
  });
}
