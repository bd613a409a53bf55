/** Command line arguments of the simulator. */
import { parseArgs } from 'node:util';
import { cpus } from 'node:os';

export interface Arguments {
  /** Replays this seed and prints its trace. */
  readonly seed: number | undefined;
  readonly from: number;
  readonly seeds: number;
  readonly minutes: number;
  /** Names of the allowed scenarios. */
  readonly scenarios: readonly string[] | undefined;
  readonly nodes: number | undefined;
  readonly size: number | undefined;
  readonly leaseMs: number | undefined;
  /** Number of processes. */
  readonly jobs: number;
  /** Stops at the first violation. */
  readonly first: boolean;
  readonly messages: boolean;
  readonly scale: boolean;
  /** Adds a store and clients to every node. */
  readonly store: boolean;
  /** Adds combined faults, and checkers without exceptions. */
  readonly strict: boolean;
  /** Gives every node a disk. */
  readonly disk: boolean;
  /** Adds ephemeral entries and clients to every node. */
  readonly ephemeral: boolean;
  /** Adds registers and clients to every node. */
  readonly registers: boolean;
  /** Adds the bus and clients to every node. */
  readonly bus: boolean;
  /** The nodes talk only to an engine. */
  readonly engine: boolean;
  /** Keeps a list of voters, as an application with a `size` does. */
  readonly listed: boolean;
  /** Opens, closes and moves elections. */
  readonly owners: boolean;
  /** Plays deploys and changes of the number of nodes. */
  readonly deploys: boolean;
  /** Folder of another build of the protocol, which replaces the current one. */
  readonly protocol: string | undefined;
}

export const USAGE = `npm run sim -- [options]
  --seeds N      how many seeds to run (default 200)
  --from K       the first of them (default 1)
  --seed S       replay one seed and print what happens
  --messages     ... with every message
  --store        with a store on every node, clients that use it, and checkers of its promises
  --strict       ... with scenarios that combine faults, and checkers without exceptions
  --disk         ... with disks that fail, and stops of all nodes
  --ephemeral    with ephemeral entries on every node, in place of a store
  --registers    with registers, locks, elections and a job on every node, in place of a store
  --owners       ... with elections that are opened, closed and moved
  --listed       with --registers or --store: the voters are a list, as with the option size
  --bus          with messages and requests on every node, in place of a store
  --deploys      deploys and scaling, with a store and registers, by own votes or a lease in an engine
  --engine       nodes that talk only to an engine, with members, entries, messages and locks
  --minutes M    virtual minutes per seed (default 10, with entries 3)
  --scenarios A,B     run only these scenarios
  --nodes N      this many nodes
  --size N       tell them that they are N, and not who votes
  --lease L      leases of L milliseconds
  --jobs J       processes (default: one per core)
  --first        stop at the first violation
  --protocol D   run the build of the protocol in folder D
  --scale        load and detection times of 10, 100 and 300 nodes, or of --nodes N (1,000 take four minutes, and 3 GB)`;

/**
 * Default duration of a run, in virtual minutes. Runs with entries are shorter, because they do more per
 * minute.
 */
export function minutesOf(withEntries: boolean): number {
  return withEntries ? 3 : 10;
}

/** Throws a `TypeError` for an invalid argument. */
export function readArguments(args: readonly string[]): Arguments {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      seed: text,
      seeds: text,
      from: text,
      minutes: text,
      scenarios: text,
      jobs: text,
      nodes: text,
      size: text,
      lease: text,
      protocol: text,
      first: flag,
      messages: flag,
      scale: flag,
      store: flag,
      strict: flag,
      disk: flag,
      ephemeral: flag,
      registers: flag,
      deploys: flag,
      bus: flag,
      engine: flag,
      listed: flag,
      owners: flag,
    },
  });
  const maybe = (name: keyof typeof values): number | undefined => {
    if (values[name] === undefined) return undefined;
    const value = Number(values[name]);
    if (!(value >= 0) || (name !== 'minutes' && !Number.isSafeInteger(value)))
      throw new TypeError(`--${name} is no count: ${values[name]}`);
    return value;
  };
  return {
    seed: maybe('seed'),
    from: maybe('from') ?? 1,
    seeds: maybe('seeds') ?? 200,
    minutes:
      maybe('minutes') ??
      minutesOf(values.store || values.ephemeral || values.registers || values.deploys || values.bus),
    nodes: maybe('nodes'),
    size: maybe('size'),
    leaseMs: maybe('lease'),
    jobs: Math.max(1, maybe('jobs') ?? cpus().length),
    scenarios: values.scenarios?.split(','),
    protocol: values.protocol,
    first: values.first,
    messages: values.messages,
    scale: values.scale,
    store: values.store,
    strict: values.strict,
    disk: values.disk,
    ephemeral: values.ephemeral,
    registers: values.registers,
    deploys: values.deploys,
    bus: values.bus,
    engine: values.engine,
    listed: values.listed,
    owners: values.owners,
  };
}
