/**
 * Adapts the application's conflict resolver to the replica (S3): decodes the values and encodes the result.
 * When the result equals one of the writes, that write is reused, so nodes that already show it emit no
 * change.
 */
import { textOf, wallOf, type Resolver } from '@nest-cluster/protocol';
import type { ConflictingWrite, ResolveConflict } from '../../backend/store-provider.js';
import { synchronous } from '../../support/unknown-value.js';
import { encodeValue } from '../../codecs/value-encoder.js';
import { applicationValue } from './application-values.js';
import { inCleanContext } from '../../support/clean-context.js';

export function machineResolver(resolve: ResolveConflict, valueBytesMax: number): Resolver {
  return (key, concurrent) => {
    const writes = concurrent.map(({ value, node, time }): ConflictingWrite => {
      return {
        value: applicationValue(value).peek(),
        node: node.name,
        at: wallOf(time),
      };
    });
    const text = encodeValue(
      synchronous(
        inCleanContext(() => resolve(key, writes)),
        'the conflict resolver',
      ),
      valueBytesMax,
    );
    return concurrent.find(({ value }) => textOf(value) === text)?.value ?? text;
  };
}
