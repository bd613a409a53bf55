/** One key as the register of an election. */
import { leaseFromText, leaseToText } from '@nest-cluster/core';
import type { LeaseChange, LeaseRecord, LeaseRegister, LeaseState } from '@nest-cluster/core';
import { isRecord } from '@nest-cluster/core/engine';
import type { EtcdAccess } from '../api/gateway.js';
import { toBase64, valuesIn } from '../api/keys.js';
import { watchKeys } from '../api/watch.js';

export class EtcdRegister implements LeaseRegister {
  readonly subject: string;
  readonly tokenPlace = 'key';
  private readonly key: string;

  constructor(
    private readonly gateway: EtcdAccess,
    key: string,
    private readonly leaseMs: number,
  ) {
    this.subject = `the lease ${key} in etcd`;
    this.key = toBase64(key);
  }

  async read(signal: AbortSignal): Promise<LeaseState> {
    const [text] = valuesIn(await this.gateway.call('/v3/kv/range', { key: this.key }, signal));
    return { lease: text === undefined ? null : leaseFromText(text) };
  }

  /**
   * Compares the whole text, because no two records have the same (L1). The gateway may send the request to
   * several servers, so the key may already contain the new record.
   */
  async write(change: LeaseChange, signal: AbortSignal): Promise<LeaseRecord | 'conflict'> {
    const text = leaseToText(change);
    const answer = await this.gateway.call('/v3/kv/txn', replacementOf(this.key, change, text), signal);
    return hasStored(answer, text) ? leaseFromText(text) : 'conflict';
  }

  /** The leader changes the key five times per lease, so a silent watch has probably lost its connection. */
  watch(changed: (lease?: LeaseRecord | null) => void, signal: AbortSignal): Promise<void> {
    const report = (text: string | null): void => changed(text === null ? null : validLease(text));
    return watchKeys(this.gateway, { key: this.key }, this.leaseMs, report, signal);
  }
}

/** The transaction that stores this text if the key still has the base of the change. */
export function replacementOf(key: string, change: LeaseChange, text: string): object {
  const isUnchanged =
    change.base === null
      ? { key, target: 'CREATE', result: 'EQUAL', create_revision: 0 }
      : { key, target: 'VALUE', result: 'EQUAL', value: toBase64(change.base.version) };
  return {
    compare: [isUnchanged],
    success: [{ request_put: { key, value: toBase64(text) } }],
    failure: [{ request_range: { key } }],
  };
}

export function hasStored(answer: unknown, text: string): boolean {
  return isRecord(answer) && (answer['succeeded'] === true || currentText(answer['responses']) === text);
}

export function currentText(responses: unknown): string | undefined {
  const first: unknown = Array.isArray(responses) ? responses[0] : undefined;
  const range = isRecord(first) ? first['response_range'] : undefined;
  return isRecord(range) ? valuesIn(range)[0] : undefined;
}

function validLease(text: string): LeaseRecord | undefined {
  try {
    return leaseFromText(text);
  } catch {
    // The next read reports it.
    return undefined;
  }
}
