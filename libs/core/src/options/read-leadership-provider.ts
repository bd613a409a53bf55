/**
 * Chooses who elects the leader: the nodes by quorum, or another provider. A provider in code overrides one
 * from the environment, whose package is loaded on demand.
 */
import type { LeadershipOption, LeadershipProvider } from '../backend/leadership-provider.js';
import { RegisterLease } from '../leases/register-lease.js';
import type { OptionReader } from './option-reader.js';
import { hasMethod, installationOf, madeFor, SYSTEMS, type SystemName } from '../host/optional-package.js';
import { isObject } from '../support/unknown-value.js';
import { inBackground, type Runtime } from '../support/runtime.js';

const VARIABLES: Readonly<Record<LeadershipOption, string>> = {
  priority: 'CLUSTER_PRIORITY',
  candidate: 'CLUSTER_CANDIDATE',
  leaseMs: 'CLUSTER_LEASE_MS',
  renewMs: 'CLUSTER_RENEW_MS',
  stallMs: 'CLUSTER_STALL_MS',
  stableViewMs: 'CLUSTER_STABLE_VIEW_MS',
};

const PROVIDERS: readonly ('quorum' | SystemName)[] = ['quorum', ...(Object.keys(SYSTEMS) as SystemName[])];

/** Leadership options that code or environment set, with their variables. */
export function givenOfLeadership(reader: OptionReader): ReadonlyMap<LeadershipOption, string> {
  const given = new Map<LeadershipOption, string>();
  for (const [name, variable] of Object.entries(VARIABLES) as [LeadershipOption, string][]) {
    const option = name === 'priority' ? name : `leadership.${name}`;
    if (reader.given(reader.at(option, variable)) !== undefined) given.set(name, variable);
  }
  return given;
}

/** Log lines about given options that this provider does not use. `candidate` works with every provider. */
export function unusedOptions(
  { name, honours = [] }: LeadershipProvider,
  given: ReadonlyMap<LeadershipOption, string>,
): string[] {
  return [...given]
    .filter(([option]) => option !== 'candidate' && !honours.includes(option))
    .map(([option, variable]) => {
      const path = option === 'priority' ? option : `leadership.${option}`;
      return `${path} (${variable}) has no effect: leadership by ${name} does not use it`;
    });
}

/** Undefined for the election by quorum. */
export function readLeadershipProvider(
  reader: OptionReader,
  runtime?: Runtime,
): LeadershipProvider | undefined {
  const setting = reader.at('leadership.provider', 'CLUSTER_LEADERSHIP');
  // The compiler checks providers in code.
  if (isObject(setting.given)) {
    const given = setting.given as LeadershipProvider;
    reader.overrides(setting, (text) => `${text.toLowerCase()}-lease` === given.name);
    return given instanceof RegisterLease ? given.copy(runtime && inBackground(runtime)) : given;
  }
  const name = reader.choice<'quorum' | SystemName, 'quorum'>(setting, PROVIDERS, 'quorum');
  if (name === 'quorum') return undefined;
  const provider = madeFor(name, 'Lease', isProvider);
  if (provider === undefined) reader.problem(setting, installationOf(name, 'Lease'));
  return provider;
}

function isProvider(value: unknown): value is LeadershipProvider {
  return hasMethod(value, 'leadsUntil') && hasMethod(value, 'workEnded');
}
