/** The keys of all elections by name. */
import { leaseToText, type ElectionRecords, type LeaseRequest, type LeaseState } from '@nest-cluster/core';
import { isRecord, leaseStateFromText } from '@nest-cluster/core/engine';
import type { EtcdAccess } from '../api/gateway.js';
import { keysIn, toBase64 } from '../api/keys.js';
import { currentText, hasStored, replacementOf } from './etcd-register.js';

/** By default, etcd allows 128 operations in a transaction and those inside it. */
const OPERATIONS_MAX = 101;

type Answer = LeaseState | 'conflict' | Error;

export function electionKeys(gateway: EtcdAccess, folder: string): ElectionRecords {
  const send = async (requests: readonly LeaseRequest[], signal: AbortSignal): Promise<Answer[]> => {
    const texts = requests.map(({ change }) => (change ? leaseToText(change) : ''));
    const success = requests.map(({ election, change }, at) => {
      const key = toBase64(folder + election);
      return change
        ? { request_txn: replacementOf(key, change, texts[at] ?? '') }
        : { request_range: { key } };
    });
    const { responses } = await gateway.call('/v3/kv/txn', { success }, signal);
    if (!Array.isArray(responses) || responses.length !== requests.length)
      throw new Error('etcd sent an invalid response');
    return responses.map((response: unknown, at) => {
      const text = texts[at];
      if (!text) return leaseStateFromText(currentText([response]));
      return isRecord(response) && hasStored(response['response_txn'], text)
        ? leaseStateFromText(text)
        : 'conflict';
    });
  };
  return {
    async exchange(requests, signal) {
      const answers: Answer[] = [];
      for (let at = 0; at < requests.length; at += OPERATIONS_MAX)
        answers.push(...(await send(requests.slice(at, at + OPERATIONS_MAX), signal)));
      return answers;
    },
    async list(limit, signal) {
      const { kvs } = await gateway.call(
        '/v3/kv/range',
        { ...keysIn(folder), keys_only: true, limit },
        signal,
      );
      const found = Array.isArray(kvs) ? kvs.filter(isRecord) : [];
      return found.map(({ key }) => Buffer.from(String(key), 'base64').toString().slice(folder.length));
    },
    async remove(election, { version }, signal) {
      const key = toBase64(folder + election);
      const compare = [{ key, target: 'VALUE', result: 'EQUAL', value: toBase64(version) }];
      await gateway.call('/v3/kv/txn', { compare, success: [{ request_delete_range: { key } }] }, signal);
    },
  };
}
