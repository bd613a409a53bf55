/** The options of npm run chaos. */
import { parseArgs } from 'node:util';

export const USAGE = `npm run chaos -- [options]
  --minutes M      play histories for this long (default: one history)
  --seed S         seed of the first history (default: random)
  --nodes N        this many nodes
  --phases N       this many faults in a history
  --faults A,B     only these faults
  --profile A=B    settings of the cluster, such as recovery=manual
  --disk           nodes have directories, all are killed, and nothing may be lost
  --scenario A,B   play these scenarios, or all
  --deploys A,B    play these acts of an operator in each history, or all
  --mutant A,B     check that these faulty builds are detected, or all
  --out FOLDER     where histories with violations are kept (default: test-results/chaos)
  --list           names of faults, scenarios, acts and mutants
  --help           this text`;

export interface Options {
  readonly seed?: string;
  readonly minutes?: string;
  readonly nodes?: string;
  readonly phases?: string;
  readonly profile?: string;
  readonly faults?: string;
  readonly out?: string;
  readonly mutant?: string;
  readonly scenario?: string;
  readonly deploys?: string;
  readonly disk: boolean;
  readonly list: boolean;
  readonly help: boolean;
}

/** An option that does not exist, or has an invalid value. */
export class OptionError extends Error {}

export function readOptions(): Options {
  try {
    return parse();
  } catch (cause) {
    throw new OptionError(cause instanceof Error ? cause.message : String(cause), { cause });
  }
}

function parse(): Options {
  return parseArgs({
    options: {
      seed: { type: 'string' },
      minutes: { type: 'string' },
      nodes: { type: 'string' },
      phases: { type: 'string' },
      profile: { type: 'string' },
      faults: { type: 'string' },
      out: { type: 'string' },
      mutant: { type: 'string' },
      scenario: { type: 'string' },
      deploys: { type: 'string' },
      disk: { type: 'boolean', default: false },
      list: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  }).values;
}
