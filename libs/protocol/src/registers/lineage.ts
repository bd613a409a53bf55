/**
 * Where a state of the registers comes from (V5). Positions order only the states of one branch, whose leaders each began with all
 * acknowledged changes. A leader that cannot be sure of that begins a new branch, and so does a merge.
 */
import type { Incarnation } from '../node.js';
import type { Branch, Lineage, Position } from './message.js';
import { isBefore } from './register-table.js';

/** Most earlier branches that a lineage remembers. */
const BRANCHES_MAX = 64;

/** A state from before there were lineages. It is older than all others. */
export const ORIGINAL: Lineage = { id: 'original', founding: 0, generation: 0, earlier: [] };

/** A state without its registers. One without a lineage is taken to be on any branch. */
export interface Descent {
  readonly position: Position | null | undefined;
  readonly lineage?: Lineage | undefined;
}

/** A state with a known lineage. */
export interface Traced {
  readonly position: Position;
  readonly lineage: Lineage;
}

/** A state that meets another one. */
export interface Side extends Traced {
  /** The nodes that have it have loaded it from their disks, and have followed no leader since. */
  readonly hasStopped?: boolean;
}

export function founded(leader: Incarnation, term: number): Lineage {
  return { id: idOf(leader, term), founding: term, generation: 0, earlier: [] };
}

/**
 * Why a leader begins a branch. The id of the branch carries the cause, so that it is stored and passed on with it.
 *
 * - `recovered`: an operator or the lease in an engine has decided against the missing voters, or they are too few for a quorum.
 * - `guessed`: the nodes have concluded by themselves that those voters have ended.
 * - `resumed`: no change is missing, unless a disk is an old copy. No node can tell that from its files.
 */
export type ForkCause = 'recovered' | 'guessed' | 'resumed';

/** The branch of a leader that may lack acknowledged changes. */
export function forked(from: Traced, leader: Incarnation, term: number, cause: ForkCause): Lineage {
  const { founding, generation } = from.lineage;
  return {
    id: idOf(leader, term) + (cause === 'recovered' ? '' : `.${cause}`),
    founding,
    generation: generation + Number(cause !== 'resumed'),
    earlier: branchesOf(from).slice(0, BRANCHES_MAX),
  };
}

export function joined(winner: Traced, loser: Traced, leader: Incarnation, version: number): Lineage {
  return { ...winner.lineage, id: idOf(leader, version), earlier: withMerged(branchesOf(winner), loser) };
}

/** The lineage of a state that stays as it is, and from now on counts as including the other one. */
export function absorbed({ lineage }: Traced, other: Traced): Lineage {
  return { ...lineage, earlier: withMerged(lineage.earlier, other) };
}

/** Whether nothing but starts from disks separates the two states. Unless a disk was set back, their positions then order them. */
export function differByRestarts(one: Traced, other: Traced): boolean {
  const apart = [...divide(one, other).own, ...divide(other, one).own];
  return (
    one.lineage.founding === other.lineage.founding && apart.every((branch) => hasCause(branch, 'resumed'))
  );
}

/** The state is from a disk that has missed so many restarts that the other one no longer knows what it has seen of it. */
export function isForgotten(state: Side, by: Traced): boolean {
  return (
    state.hasStopped === true &&
    state.lineage.founding === by.lineage.founding &&
    by.lineage.earlier.length >= BRANCHES_MAX &&
    isBefore(state.position, by.position) &&
    divide(state, by).common.length === 0
  );
}

/** Whether the first state wins conflicts (V5, V11). The first difference in this order decides. */
export function outranks(one: Side, other: Side): boolean {
  if (one.lineage.founding !== other.lineage.founding) return one.lineage.founding < other.lineage.founding;
  if (isForgotten(one, other) || isForgotten(other, one)) return isForgotten(other, one);
  const [ours, theirs] = [rankOf(one, other), rankOf(other, one)];
  const lead =
    ours.recoveries - theirs.recoveries ||
    theirs.wrongGuesses - ours.wrongGuesses ||
    // An old copy has left the common history at an earlier version. If it was taken during a stop, it has left it at a later time.
    ours.commonUntil - theirs.commonUntil ||
    theirs.firstOwnUntil - ours.firstOwnUntil;
  return lead > 0;
}

function rankOf(
  side: Side,
  other: Side,
): Record<'recoveries' | 'wrongGuesses' | 'commonUntil' | 'firstOwnUntil', number> {
  const { own, common } = divide(side, other);
  // A guess was right if the other side has ended, and only its disks return. A side that still runs has kept its quorum.
  const wasRight = other.hasStopped && !side.hasStopped;
  const wrongGuesses = wasRight ? 0 : own.filter((branch) => hasCause(branch, 'guessed')).length;
  // A restart has dropped the last change of one disk. An old copy of that disk still has it, and must not look newer for that.
  const seen = branchesOf(side).filter(({ id }) => id === common[0]?.id);
  return {
    recoveries: side.lineage.generation - wrongGuesses,
    wrongGuesses,
    commonUntil: Math.max(0, ...seen.map(({ until }) => until)),
    firstOwnUntil: own.at(-1)?.until ?? 0,
  };
}

/** The branches from which a state descends, latest first: those since it parted from the other state, and those before. */
function divide(state: Traced, other: Traced): Record<'own' | 'common', Branch[]> {
  const lineOf = (traced: Traced): Branch[] => branchesOf(traced).filter(({ isMerged }) => !isMerged);
  const [line, theirs] = [lineOf(state), new Set(lineOf(other).map(({ id }) => id))];
  const at = line.findIndex(({ id }) => theirs.has(id));
  return at < 0 ? { own: line, common: [] } : { own: line.slice(0, at), common: line.slice(at) };
}

function hasCause({ id }: Branch, cause: Exclude<ForkCause, 'recovered'>): boolean {
  return id.endsWith(`.${cause}`);
}

function withMerged(branches: readonly Branch[], loser: Traced): Branch[] {
  const all = [...branches, ...branchesOf(loser).map((branch) => ({ ...branch, isMerged: true }))];
  const isRepeated = ({ id, until }: Branch, at: number): boolean =>
    all.slice(0, at).some((other) => other.id === id && other.until >= until);
  return all
    .filter((branch, at) => !isRepeated(branch, at))
    .sort((one, other) => other.until - one.until)
    .slice(0, BRANCHES_MAX);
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
