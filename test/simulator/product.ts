/** The tested code: the current build of the protocol, or another one. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { StoreValue, busParts } from '@nest-cluster/core/internal';
import {
  createElections,
  createHolder,
  createEphemeral,
  createJob,
  createRegisters,
  createReplica,
  isDiscoveryComplete,
  LeaseMachine,
  NodeMachine,
} from '@nest-cluster/protocol';
import type { EphemeralImplementation } from './ephemeral/ephemeral-implementation.js';
import type { RegisterImplementation } from './registers/register-implementation.js';
import type { StoreImplementation } from './store/store-implementation.js';
import type { Implementation } from './world.js';
import type { EngineBuild } from './engine/engine-stage.js';

/** Control plane and store of one build. */
export interface FullImplementation extends Implementation {
  /** A candidate for a lease in an engine. Default: that of the current build. */
  readonly LeaseMachine?: typeof LeaseMachine;
  /** The store. */
  readonly store: StoreImplementation;
  /** Ephemeral entries. */
  readonly ephemeral: EphemeralImplementation;
  /** Registers. */
  readonly registers: RegisterImplementation;
}

type Build = Pick<
  typeof import('@nest-cluster/protocol'),
  | 'NodeMachine'
  | 'LeaseMachine'
  | 'createReplica'
  | 'isDiscoveryComplete'
  | 'createEphemeral'
  | 'createRegisters'
  | 'createElections'
  | 'createHolder'
  | 'createJob'
  | 'createScheduler'
  | 'renewedRecord'
  | 'mayStandIn'
  | 'mayStartTicks'
>;

const VALUE_BYTES_MAX = 1024 * 1024;

const values = {
  valueOf: (text: string) => StoreValue.of(text, VALUE_BYTES_MAX),
  textOf: (value: unknown) => {
    const read = typeof value === 'string' ? new StoreValue(value) : value;
    return read instanceof StoreValue ? String(read.peek()) : '';
  },
};

/** Registers contain encoded texts. */
const texts = {
  valueOf: (text: string) => values.valueOf(text).text,
  textOf: values.textOf,
};

/** The current build. */
export const PRODUCT: FullImplementation = {
  createMachine: (config, now) => new NodeMachine(config, now),
  LeaseMachine,
  store: { createReplica, isDiscoveryComplete: isDiscoveryComplete, ...values },
  ephemeral: { createEphemeral, ...values },
  registers: { createRegisters, createElections, createHolder, createJob, ...texts },
};

/** Loads the protocol from this folder. It must have the same interface. */
export async function implementationFrom(folder: string | undefined): Promise<FullImplementation> {
  if (folder === undefined) return PRODUCT;
  const build: Build = await import(pathToFileURL(join(folder, 'index.js')).href);
  return {
    createMachine: (config, now) => new build.NodeMachine(config, now),
    LeaseMachine: build.LeaseMachine,
    store: { createReplica: build.createReplica, isDiscoveryComplete: build.isDiscoveryComplete, ...values },
    ephemeral: { createEphemeral: build.createEphemeral, ...values },
    registers: {
      createRegisters: build.createRegisters,
      createElections: build.createElections,
      createHolder: build.createHolder,
      createJob: build.createJob,
      createScheduler: build.createScheduler,
      renewedRecord: build.renewedRecord,
      mayStandIn: build.mayStandIn,
      mayStartTicks: build.mayStartTicks,
      ...texts,
    },
  };
}

/** The bus of the current build, or `bus.js` in this folder. */
export async function busFrom(folder: string | undefined): Promise<typeof busParts> {
  return folder === undefined ? busParts : import(pathToFileURL(join(folder, 'bus.js')).href);
}

/** The machines for an engine of the current build, or of the one in this folder. */
export function engineFrom(folder: string | undefined): Promise<EngineBuild> {
  return import(
    folder === undefined ? '@nest-cluster/protocol' : pathToFileURL(join(folder, 'index.js')).href
  );
}
