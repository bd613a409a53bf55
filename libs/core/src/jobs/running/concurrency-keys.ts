/** Calls the `concurrencyKey` of a handler. A function that fails must not keep a schedule from running (Q15). */
import { definitionOfRun, KeyTurns } from '@nest-cluster/protocol';
import { Once } from '../../support/once.js';
import { messageOf } from '../../support/unknown-value.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import type { JobSettings } from '../declaring/job-options.js';
import { dataOf, idOf } from '../storing/keys-and-encoding.js';

const COMMON_KEY = '';

export function createKeyTurns({
  key: method,
  concurrency,
  concurrencyKey,
  concurrencyPerKey,
}: JobSettings): KeyTurns | undefined {
  if (concurrencyKey === undefined) return undefined;
  const report = new Once();
  return new KeyTurns(Math.min(concurrencyPerKey ?? concurrency, concurrency), (name, record) => {
    const definition = record && definitionOfRun(record);
    if (definition === undefined) return COMMON_KEY;
    try {
      const key: unknown = concurrencyKey({
        name: name.slice(method.length + 1),
        data: dataOf({ definition }),
      });
      if (typeof key === 'string') return key;
      if (key instanceof Promise) key.catch(() => undefined);
      throw new TypeError(
        `it returned ${key instanceof Promise ? 'a promise' : `a value of the type ${key === null ? 'null' : typeof key}`}`,
      );
    } catch (error) {
      if (report.isFirst())
        new TextLogger('ClusterCrons').error(
          `concurrencyKey failed for the schedule ${idOf(name)}: ${messageOf(error)}. All such schedules run under one common key; let the function return a text for each`,
        );
      return COMMON_KEY;
    }
  });
}
