/** Settings of the stores in one run, and of the clients that use them. */
import { STORE_DEFAULTS, type Random, type StoreOptions } from '@nest-cluster/protocol';

export interface FleetSettings {
  readonly options: StoreOptions;
  /** The resolver combines the words of concurrent writes. Otherwise the latest write wins. */
  readonly union: boolean;
  /** Clients may also clear everything. */
  readonly clears: boolean;
  /** Mean time between two client calls in the cluster, in milliseconds. */
  readonly callIntervalMs: number;
}

export function drawSettings(random: Random, loses: boolean, isStrict: boolean): FleetSettings {
  // With frame loss, a copy in a hundred parts would never complete. Real links lose no frames.
  const isTight = random() < 0.4 && !loses;
  random();
  const options: StoreOptions = {
    ...STORE_DEFAULTS,
    writeTimeoutMs: random() < 0.5 ? 1_000 : 5_000,
    minority: random() < 0.1 ? 'read-only' : 'available',
    ...(isTight && { batchBytesMax: 64, logMax: 16, recentMax: 8, inboxMax: 64, stepWritesMax: 1 }),
  };
  const union = random() < 0.8;
  return {
    // A short log forces repairs by digests.
    options: isStrict && random() < 0.5 ? { ...options, logMax: 4 } : options,
    union,
    clears: random() < 0.15,
    callIntervalMs: random() < 0.5 ? 40 : 250,
  };
}
