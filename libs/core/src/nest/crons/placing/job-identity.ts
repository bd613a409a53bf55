/** What the offers of two nodes say about the identity of their jobs: one job under two names, or two jobs under one. */
import type { NodeInfo } from '@nest-cluster/protocol';

/** What a node announces about one of its methods. Nodes of version 0.2 announce no optional field. */
export interface Offer {
  /** Class and method. */
  readonly label: string;
  /** Empty for a handler. */
  readonly expression: string;
  readonly timeZone: string;
  /** `closed`: the node starts or shuts down. */
  readonly state: 'open' | 'closed' | 'disabled';
  /** A hash of the method's source. Only a job without the option `name` has one. */
  readonly source?: string | undefined;
  /** The keys of its `formerNames`. */
  readonly formerKeys?: readonly string[] | undefined;
  /** This offer is made under a former name, so that nodes with that name find the job on this node. */
  readonly isFormer?: boolean | undefined;
  /** The node had runs of the method when it closed this offer. */
  readonly hasRuns?: boolean | undefined;
  /** It ran one of those as a stand-in, so that run needs no lease. */
  readonly stoodIn?: boolean | undefined;
  /** A hash of how its process was started. Only the offer of a job has one. */
  readonly launch?: number | undefined;
}

export interface NodeOffer extends Offer {
  readonly node: NodeInfo;
}

/** Nodes that have run side by side for so long are no two versions of one deploy, in milliseconds. */
export const ROLLING_MS = 600_000;
/** Nodes whose starts are closer were started together, in milliseconds. */
const TOGETHER_MS = 1_000;

/** Whether a deploy that is still under way may have started the nodes of `newer` in place of those of `older`. */
export function mayReplace(newer: readonly NodeOffer[], older: readonly NodeOffer[], now: number): boolean {
  const began = firstStartOf(newer);
  return began > now - ROLLING_MS && older.every(({ node }) => node.startedAt < began - TOGETHER_MS);
}

export function firstStartOf(offers: readonly NodeOffer[]): number {
  return Math.min(...offers.map(({ node }) => node.startedAt));
}

/** `isNamed`: one of the jobs has the option `name`. Without it, a job also gets another name when its class does. */
export function looksAlike(one: Offer, other: Offer, isNamed: boolean): boolean {
  if (one.expression !== other.expression || one.timeZone !== other.timeZone) return false;
  const [ones, others] = [one.label.split('.'), other.label.split('.')];
  return ones[0] === others[0] || (!isNamed && ones[1] === others[1]);
}

/** Two offers of different jobs that have the same default name, unless a deploy may be changing that job. */
export function findNamesakes(
  offers: readonly NodeOffer[],
  now: number,
): readonly [NodeOffer, NodeOffer] | undefined {
  const unnamed = offers.filter(({ source, state }) => source !== undefined && state !== 'disabled');
  const [one] = unnamed;
  const isSame = ({ source, expression, timeZone }: Offer): boolean =>
    source === one?.source && expression === one?.expression && timeZone === one?.timeZone;
  const [ones, others] = [unnamed.filter(isSame), unnamed.filter((offer) => !isSame(offer))];
  const [other] = others;
  if (one === undefined || other === undefined) return undefined;
  return mayReplace(ones, others, now) || mayReplace(others, ones, now) ? undefined : [one, other];
}
