/**
 * Where a state of the registers comes from (V5). Positions order only the states of one branch, whose leaders each began with all
 * acknowledged changes. A leader that cannot be sure of that begins a new branch, and so does a merge.
 */
import type { Incarnation } from '../node.js';
import type { Branch, Lineage, Position } from './message.js';
import { isBefore } from './register-table.js';

/** Most earlier branches that a lineage remembers. A state from a forgotten one is merged as a whole. */
const BRANCHES_MAX = 64;

/** A state from before there were lineages. It is older than all others. */
export const ORIGINAL: Lineage = { id: 'original', founding: 0, generation: 0, earlier: [] };

/** A state without its registers. Nodes of protocol 5 have no lineage, and are taken to be on any branch. */
export interface Descent {
  readonly position: Position | null | undefined;
  readonly lineage?: Lineage | undefined;
}

/** A state with a known lineage. */
export interface Traced {
  readonly position: Position;
  readonly lineage: Lineage;
}

export function founded(leader: Incarnation, term: number): Lineage {
  return { id: idOf(leader, term), founding: term, generation: 0, earlier: [] };
}

/** The branch of a leader that may lack acknowledged changes. */
export function forked(from: Traced, leader: Incarnation, term: number): Lineage {
  const { founding, generation } = from.lineage;
  return {
    id: idOf(leader, term),
    founding,
    generation: generation + 1,
    earlier: branchesOf(from).slice(0, BRANCHES_MAX),
  };
}

export function joined(winner: Traced, loser: Traced, leader: Incarnation, version: number): Lineage {
  const all = [...branchesOf(winner), ...branchesOf(loser).map((branch) => ({ ...branch, isMerged: true }))];
  const isRepeated = ({ id, until }: Branch, at: number): boolean =>
    all.slice(0, at).some((other) => other.id === id && other.until >= until);
  const earlier = all
    .filter((branch, at) => !isRepeated(branch, at))
    .sort((one, other) => other.until - one.until);
  return { ...winner.lineage, id: idOf(leader, version), earlier: earlier.slice(0, BRANCHES_MAX) };
}

/** Whether the first one wins conflicts: the older founding, and within a founding the later generation. */
export function outranks(one: Lineage, other: Lineage): boolean {
  return one.founding === other.founding ? one.generation > other.generation : one.founding < other.founding;
}

/** The state is of another branch, and has changes that no state with this lineage has. */
export function isForeign({ position, lineage }: Descent, to: Lineage | undefined): boolean {
  if (!position || !lineage || !to || lineage.id === to.id) return false;
  return !to.earlier.some(({ id, until }) => id === lineage.id && until >= position.version);
}

/** Whether the first state has all acknowledged changes of the second. */
export function includes(one: Descent, other: Descent): boolean {
  if (one.lineage && other.lineage && one.lineage.id !== other.lineage.id)
    return !isForeign(other, one.lineage);
  return !isBefore(one.position ?? undefined, other.position ?? undefined);
}

/** The revision up to which `by` has seen the registers of `state`; 0 if they have no common past. */
export function seenUntil(state: Traced, by: Traced): number {
  const seen = branchesOf(by);
  const common = branchesOf(state).flatMap(({ id, until, isMerged }) =>
    // Registers from a merged branch have new revisions.
    isMerged ? [] : seen.filter((branch) => branch.id === id).map((branch) => Math.min(until, branch.until)),
  );
  return Math.max(0, ...common);
}

function branchesOf({ lineage, position }: Traced): Branch[] {
  return [{ id: lineage.id, until: position.version, isMerged: false }, ...lineage.earlier];
}

function idOf(leader: Incarnation, count: number): string {
  return `${leader.slice(0, 12)}.${count.toString(36)}`;
}
