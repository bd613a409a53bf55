/** A Lease object of the Kubernetes API as the register of an election. */
import type { LeaseChange, LeaseRecord, LeaseRegister, LeaseState } from '@nest-cluster/core';
import { POLLED_ONLY, RequestLog, TextLogger } from '@nest-cluster/core/internal';
import { errorOf, isRefused, type KubernetesApiError } from '../api/api-error.js';
import type { KubernetesApi } from '../api/kubernetes-api.js';
import { Reflector, type ApiObject } from '../api/reflector.js';
import { patchLease, type PatchStep } from './lease-patch.js';
import { hasKnownFormat, readLease, TOKEN_ANNOTATION, writeLease } from './lease-record.js';

const NOT_FOUND = 404;
const CONFLICT = 409;
const INVALID = 422;
/** A Role may not allow patches (403). */
const PATCH_REFUSED: ReadonlySet<number> = new Set([403, NOT_FOUND, CONFLICT, INVALID]);

export interface LeaseAddress {
  readonly namespace: string;
  /** Name of the Lease. */
  readonly name: string;
  /** Maximum duration of a request, in milliseconds. */
  readonly timeoutMs: number;
}

export class KubernetesRegister implements LeaseRegister {
  readonly subject: string;
  readonly tokenPlace = `annotation ${TOKEN_ANNOTATION}`;
  private readonly collection: string;
  private readonly watchLog: RequestLog<'watch'>;

  constructor(
    private readonly api: KubernetesApi,
    private readonly address: LeaseAddress,
  ) {
    const { namespace, name } = address;
    this.subject = `Lease ${namespace}/${name}`;
    this.collection = `/apis/coordination.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}/leases`;
    this.watchLog = new RequestLog(new TextLogger('ClusterLeadership'), this.subject, {
      watch: 'be watched',
    });
  }

  async read(): Promise<LeaseState> {
    const { name, timeoutMs } = this.address;
    const path = `${this.collection}/${name}`;
    try {
      return { lease: asLease(await this.api.call({ method: 'GET', path, timeoutMs })) };
    } catch (thrown) {
      if (errorOf(thrown).status === NOT_FOUND) return { lease: null };
      throw thrown;
    }
  }

  /** Creates with a PUT to the Lease's own address, so a Role can limit the permission to this name. */
  async write(change: LeaseChange): Promise<LeaseRecord | 'conflict'> {
    const { name, timeoutMs } = this.address;
    const path = `${this.collection}/${name}`;
    const body = writeLease(name, change, this.api.runtime.clocks().wall);
    try {
      return asLease(await this.api.call({ method: 'PUT', path, body, timeoutMs }));
    } catch (thrown) {
      const error = errorOf(thrown);
      if (!isConflict(error, change)) throw thrown;
      const patch = error.status === CONFLICT && patchLease(change.base?.source, body);
      return patch ? this.patch(path, patch) : 'conflict';
    }
  }

  /** Other programs may change labels or annotations all the time. The patch only fails if the election has changed. */
  private async patch(path: string, body: readonly PatchStep[]): Promise<LeaseRecord | 'conflict'> {
    const { timeoutMs } = this.address;
    try {
      return asLease(await this.api.call({ method: 'PATCH', path, body, timeoutMs }));
    } catch (thrown) {
      if (PATCH_REFUSED.has(errorOf(thrown).status)) return 'conflict';
      throw thrown;
    }
  }

  watch(changed: (lease?: LeaseRecord | null) => void, signal: AbortSignal): Promise<void> {
    const { name } = this.address;
    const reflector = new Reflector<LeaseRecord | undefined>(this.api, {
      path: this.collection,
      fieldSelector: `metadata.name=${name}`,
      // An event without a record causes a read, which reports the format.
      read: (object) => (hasKnownFormat(object) ? readLease(object) : undefined),
      changed: (kept) => changed(kept.has(name) ? kept.get(name) : null),
      watched: () => this.watchLog.succeeded('watch'),
      // Problems of the server are reported by the requests for the Lease.
      failed: (error) => {
        if (isRefused(error)) this.watchLog.failed('watch', error, POLLED_ONLY);
      },
    });
    return reflector.run(signal);
  }
}

/**
 * The Lease differs from what this node knew: it was changed (409), deleted (404), or created by another node
 * (422, because this node sent no version).
 */
function isConflict({ status, message }: KubernetesApiError, { base }: LeaseChange): boolean {
  if (base) return status === CONFLICT || status === NOT_FOUND;
  return status === CONFLICT || (status === INVALID && message.includes('metadata.resourceVersion'));
}

function asLease(answer: unknown): LeaseRecord {
  if (typeof answer !== 'object' || answer === null)
    throw new Error('the Kubernetes API did not return a Lease');
  return readLease(answer as ApiObject);
}
