/**
 * Reads facts about the deployment from the strategy, once at start (D3). An invalid name or host is ignored.
 * Invalid voters are not: a node with other voters than its peers could elect a second leader (L1, L5). Such
 * a node gets no vote.
 */
import { lookup } from 'node:dns/promises';
import type { ClusterStrategy, Identity } from '../backend/cluster-strategy.js';
import { isHost, isLoopback } from '../support/contact-point.js';
import { isName } from './node-address.js';
import { messageOf } from '../support/unknown-value.js';
import { within } from '../support/with-timeout.js';
import type { Runtime } from '../support/runtime.js';

/** A strategy, and what it knows about this node. */
export interface LoadedStrategy {
  readonly strategy: ClusterStrategy;
  readonly facts: StrategyFacts;
}

export interface StrategyFacts {
  readonly name?: string;
  readonly host?: string;
  /** Loopback address of `host`. Peers that dial the name arrive there. */
  readonly loopback?: string;
  readonly voters?: readonly string[];
  readonly carriesPort: boolean;
  /** The port of the members, if this node takes any free ports instead. */
  readonly membersPort?: number;
  readonly listsAll?: boolean;
  readonly listenMs?: number;
  /** Problems with the facts. */
  readonly problems: readonly string[];
}

/** Maximum number of voters, and maximum length of a voter's name or address. */
const VOTERS_MAX = 4_096;
const VOTER_LENGTH_MAX = 300;
/** No node has an empty name, so this list never reaches a quorum. */
const NO_VOTERS: readonly string[] = [''];

export async function readFacts(
  strategy: ClusterStrategy,
  timeoutMs: number,
  runtime: Runtime,
): Promise<StrategyFacts> {
  const problems: string[] = [];
  const orElse = async <Value>(
    read: () => Value | Promise<Value>,
    fallback: Value,
    consequence: string,
  ): Promise<Value> => {
    try {
      return await read();
    } catch (error) {
      problems.push(`${consequence}: ${messageOf(error)}`);
      return fallback;
    }
  };
  const identity = await orElse(
    () => identityOf(strategy, timeoutMs, runtime),
    {},
    'the name and host from the strategy are ignored',
  );
  const voters = await orElse(() => votersOf(strategy), NO_VOTERS, 'this node does not vote and never leads');
  return {
    ...identity,
    ...(voters === undefined ? {} : { voters }),
    carriesPort: strategy.carriesPort === true,
    ...(strategy.listsAll === true && { listsAll: true }),
    ...(Number.isFinite(strategy.listenMs) && { listenMs: Number(strategy.listenMs) }),
    problems,
  };
}

/**
 * The loopback address that a name has on this machine; undefined if it has none. On Debian, the name of the
 * machine is 127.0.1.1.
 */
export async function loopbackOf(
  host: string,
  timeoutMs: number,
  runtime: Runtime,
): Promise<string | undefined> {
  const late = (): Error => new Error(`${host} was not resolved within ${timeoutMs} ms`);
  const found = await within(timeoutMs, lookup(host, { family: 4 }), late, runtime).catch(() => undefined);
  return found !== undefined && isLoopback(found.address) ? found.address : undefined;
}

async function identityOf(strategy: ClusterStrategy, timeoutMs: number, runtime: Runtime): Promise<Identity> {
  const identity = Promise.resolve(strategy.identity?.());
  const late = (): Error => new Error(`identity() did not resolve within ${timeoutMs} ms`);
  const { name, host }: { readonly name?: unknown; readonly host?: unknown } =
    (await within(timeoutMs, identity, late, runtime)) ?? {};
  if (name !== undefined && !isName(name)) throw new Error('identity() returned an invalid name');
  if (host !== undefined && !isHost(host)) throw new Error('identity() returned an invalid host');
  return { ...(name === undefined ? {} : { name }), ...(host === undefined ? {} : { host }) };
}

/** Undefined when the deployment does not fix the voters. */
function votersOf(strategy: ClusterStrategy): readonly string[] | undefined {
  const voters: unknown = strategy.voters?.();
  if (voters === undefined) return undefined;
  if (!isListOfVoters(voters))
    throw new Error(`voters() must return at most ${VOTERS_MAX} names or addresses`);
  return [...new Set(voters)];
}

function isListOfVoters(value: unknown): value is readonly string[] {
  if (!Array.isArray(value) || value.length > VOTERS_MAX) return false;
  const voters: readonly unknown[] = value;
  return voters.every(
    (voter) => typeof voter === 'string' && voter !== '' && voter.length <= VOTER_LENGTH_MAX,
  );
}
