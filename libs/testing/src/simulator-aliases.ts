// The simulator under its released names. It is loaded at the first use, so that an application's tests do not load it.
// oxlint-disable-next-line import/default -- `export =` is the default export of a CommonJS module
import loadSimulator from './load-simulator.cjs';
import type {
  FullImplementation,
  HaltingClock as RealHaltingClock,
  History as RealHistory,
  LeaseElection as RealLeaseElection,
  measureScale as realMeasureScale,
  runSeed as realRunSeed,
} from './simulator/index.js';

/** `shape` decides whether the result can be called. It has no fixed property, so it can stand for any object. */
function onDemand<Export>(name: string, shape: object = Object.bind(null)): Export {
  const real = (): FunctionConstructor => Reflect.get(loadSimulator(), name);
  return new Proxy(shape, {
    apply: (_, self, args) => Reflect.apply(real(), self, args),
    construct: (_, args, target) => Reflect.construct(real(), args, target),
    get: (_, key) => Reflect.get(real(), key),
    has: (_, key) => Reflect.has(real(), key),
    ownKeys: () => Object.keys(real()),
    getOwnPropertyDescriptor: (_, key) => Reflect.getOwnPropertyDescriptor(real(), key),
  }) as Export;
}

/** @deprecated Import it from `@nest-cluster/testing/simulator`. */
export const HaltingClock: typeof RealHaltingClock = onDemand('HaltingClock');
/** @deprecated Import it from `@nest-cluster/testing/simulator`. */
export type HaltingClock = RealHaltingClock;
/** @deprecated Import it from `@nest-cluster/testing/simulator`. */
export const History: typeof RealHistory = onDemand('History');
/** @deprecated Import it from `@nest-cluster/testing/simulator`. */
export type History = RealHistory;
/** @deprecated Import it from `@nest-cluster/testing/simulator`. */
export const LeaseElection: typeof RealLeaseElection = onDemand('LeaseElection');
/** @deprecated Import it from `@nest-cluster/testing/simulator`. */
export type LeaseElection = RealLeaseElection;
/** @deprecated Import it from `@nest-cluster/testing/simulator`. */
export const measureScale: typeof realMeasureScale = onDemand('measureScale');
/** @deprecated Import it from `@nest-cluster/testing/simulator`. */
export const runSeed: typeof realRunSeed = onDemand('runSeed');
/** @deprecated Import it from `@nest-cluster/testing/simulator`. */
export const PRODUCT: FullImplementation = onDemand('PRODUCT', {});

export type {
  FullImplementation,
  HistoryOptions,
  Implementation,
  LeaseCandidate,
  LeaseElectionOptions,
  LeaseEnvironment,
  LeaseFaults,
  Outcome,
  Report,
  RunOptions,
  Scale,
  StoreImplementation,
  Violation,
} from './simulator/index.js';
