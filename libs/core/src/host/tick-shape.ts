/**
 * A full garbage collection while no callback of `process.nextTick()` waits makes V8 forget the shape of their objects. From then on, each
 * call is several times slower, and a request makes many. The start of a node causes such collections, so one of those objects is kept.
 */
import { executionAsyncResource } from 'node:async_hooks';

const kept: object[] = [];

export function keepTickShape(): void {
  process.nextTick(() => (kept[0] ??= executionAsyncResource()));
}
