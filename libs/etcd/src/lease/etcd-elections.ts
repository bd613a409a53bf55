/** The keys of all elections by name. */
import type { ElectionRecords } from '@nest-cluster/core';
import { isRecord } from '@nest-cluster/core/engine';
import type { EtcdAccess } from '../api/gateway.js';
import { keysIn, toBase64 } from '../api/keys.js';

export function electionKeys(gateway: EtcdAccess, folder: string): ElectionRecords {
  return {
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
