import { LEADERSHIP_DEFAULTS, MEMBERSHIP_DEFAULTS, STORE_DEFAULTS } from '@nest-cluster/protocol';

/** Values of options without a given value or variable. */
export const DEFAULTS = {
  strategy: 'gossip',
  /** Used if no package has a name. */
  cluster: 'default',
  role: 'member',
  port: 45_893,
  insecure: false,
  priority: 0,
  recovery: 'automatic',
  minority: 'available',
  lostMajority: 'operator',
  waitForQuorum: false,
  /** The `waitForQuorum` of a client. */
  clientWaitMs: 30_000,
  discoveryIntervalMs: 5_000,
  discoveryTimeoutMs: 10_000,
  shutdownTimeoutMs: 10_000,
  rebalanceAfterMs: 30_000,
  thread: 'worker',
  leadership: LEADERSHIP_DEFAULTS,
  membership: MEMBERSHIP_DEFAULTS,
  store: {
    maxValueBytes: STORE_DEFAULTS.valueBytesMax,
    writeTimeoutMs: STORE_DEFAULTS.writeTimeoutMs,
    writesMax: STORE_DEFAULTS.writesMax,
    clockIntervalMs: STORE_DEFAULTS.clockIntervalMs,
    conditional: [],
  },
  bus: { bodyBytesMax: 16 * 1_048_576 },
} as const;

/** The default and the greatest value of `scheduleDataBytesMax`. */
export const SCHEDULE_DATA_BYTES = { usual: 16 * 1024, largest: 256 * 1024 } as const;
