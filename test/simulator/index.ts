// Clusters in virtual time, with random faults from a seed or a written history. Checkers observe them from
// outside.
export { History } from './history/history.js';
export type { HistoryOptions } from './history/history-settings.js';
export type { Outcome } from './history/history-stores.js';
export { PRODUCT } from './product.js';
export * from './leases/index.js';
export { runSeed } from './run.js';
export { measureScale } from './scale.js';
export type { Scale } from './scale.js';
export type { Report, RunOptions } from './run.js';
export type { Violation } from './checker.js';
export type { Implementation } from './world.js';
export type { FullImplementation } from './product.js';
export type { StoreImplementation } from './store/store-implementation.js';
