/**
 * Decides which node should own an open election (L22). Each node has a balancer, and moves only its own elections. All of them compute
 * the same plan from the same view, so two nodes do not fill one gap. A move only names the node that goes first, and the lease still
 * decides, so a wrong view costs time and never safety.
 *
 *   state     the nodes change   the wait ends, and all is even   the wait ends, and this node has too many
 *   waiting   waiting anew       waiting briefly                  moves, and waits twice as long as before
 */
import { ownerOf } from '../rendezvous.js';

/** An even cluster is looked at this often, because elections are opened and closed. In milliseconds. */
const LOOK_MS = 5_000;
/** The wait between two rounds of moves that do not help grows up to this, in milliseconds. */
const WAIT_MAX_MS = 3_600_000;

/** An open election, as one node sees it. */
export interface OwnedElection {
  /** Name of the election. */
  readonly name: string;
  /** The node that leads it, or that was named as its heir. */
  readonly owner: string | undefined;
  /** What a move would break off on this node: `calls` are waited for, and `work` keeps the election where it is. */
  readonly busyWith?: 'calls' | 'work' | undefined;
  /** The nodes that should not get it, such as those on which its work has failed. */
  readonly avoids?: readonly string[] | undefined;
}

/** Elections with the same handlers and candidates. Only those are compared, or the nodes would hand them back for ever. */
export interface ElectionKind {
  /** The nodes that take further elections of this kind. */
  readonly takers: readonly string[];
  /** All open elections of this kind. */
  readonly elections: readonly OwnedElection[];
}

/** This node should give an election to another one. */
export interface Move {
  /** Name of the election. */
  readonly election: string;
  /** The node that goes first. */
  readonly heir: string;
}

/** Inputs of a balancer. */
export type BalancerInput =
  /** `nodes`: all that take work. `listKinds` is only called when a look is due. */
  | {
      readonly type: 'review';
      readonly nodes: readonly string[];
      readonly listKinds: () => readonly ElectionKind[];
    }
  /** This node shuts down. The lightest nodes get its elections, and in a deploy that is its replacement. */
  | { readonly type: 'leave'; readonly kinds: readonly ElectionKind[] };

/** The balancer of one node. */
export class Balancer {
  private nodes = '';
  private lookAt = Infinity;
  private waitMs: number;

  /** `quietMs`: the time for which the nodes must stay the same, so that a deploy is over before anything moves. */
  constructor(
    private readonly self: string,
    private readonly quietMs: number,
  ) {
    this.waitMs = quietMs;
  }

  /** Returns the moves that this node should make now. `now` is a monotonic time in milliseconds. */
  step(input: BalancerInput, now: number): Move[] {
    if (input.type === 'leave') return input.kinds.flatMap((kind) => this.bequeath(kind));
    const nodes = input.nodes.toSorted().join();
    if (nodes !== this.nodes)
      [this.nodes, this.waitMs, this.lookAt] = [nodes, this.quietMs, now + this.quietMs];
    if (now < this.lookAt) return [];
    const moves = input.listKinds().flatMap((kind) => this.shedSurplus(kind));
    this.lookAt = now + (moves.length > 0 ? this.waitMs : Math.min(LOOK_MS, this.quietMs));
    this.waitMs = moves.length > 0 ? Math.min(2 * this.waitMs, WAIT_MAX_MS) : this.quietMs;
    return moves;
  }

  private bequeath(kind: ElectionKind): Move[] {
    const loads = countLoads(kind);
    loads.delete(this.self);
    return kind.elections.flatMap((election) => {
      const heir = election.owner === this.self ? takeLightest(election, loads) : undefined;
      return heir === undefined ? [] : { election: election.name, heir };
    });
  }

  private shedSurplus(kind: ElectionKind): Move[] {
    const movable = kind.elections
      .filter(({ owner, busyWith }) => owner === this.self && busyWith !== 'work')
      .sort((one, other) => Number(one.busyWith === 'calls') - Number(other.busyWith === 'calls'));
    return listHeirs(countLoads(kind), this.self).flatMap((heir) => {
      const at = movable.findIndex(({ avoids }) => !avoids?.includes(heir));
      return at < 0 ? [] : movable.splice(at, 1).map(({ name }) => ({ election: name, heir }));
    });
  }
}

/** The node that should get this election: the taker with the fewest of its kind, apart from its owner. */
export function chooseOwner(election: OwnedElection, kind: ElectionKind): string | undefined {
  const loads = countLoads(kind);
  loads.delete(election.owner ?? '');
  return takeLightest(election, loads);
}

/** The number of elections of each taker. */
type Loads = Map<string, number>;

function countLoads({ takers, elections }: ElectionKind): Loads {
  const loads: Loads = new Map(takers.map((node) => [node, 0]));
  for (const { owner = '' } of elections) if (loads.has(owner)) loads.set(owner, (loads.get(owner) ?? 0) + 1);
  return loads;
}

function takeLightest({ name, avoids }: OwnedElection, loads: Loads): string | undefined {
  const welcome = [...loads].filter(([node]) => !avoids?.includes(node));
  const able = welcome.length > 0 ? welcome : [...loads];
  const least = Math.min(...able.map(([, load]) => load));
  const lightest = able.flatMap(([node, load]) => (load === least ? node : []));
  const heir = ownerOf(name, lightest);
  if (heir !== undefined) loads.set(heir, least + 1);
  return heir;
}

/** One heir for each election that the donor has too many. A difference of a tenth plus one is not worth a new connection. */
function listHeirs(loads: Loads, donor: string): string[] {
  const counts = [...loads.values()];
  const total = counts.reduce((sum, count) => sum + count, 0);
  const share = Math.floor(total / loads.size);
  if (!loads.has(donor) || Math.max(...counts) - Math.min(...counts) <= Math.floor(share / 10) + 1) return [];
  // The heaviest nodes keep the remainder.
  const surpluses = [...loads]
    .sort(([one, oneLoad], [other, otherLoad]) => otherLoad - oneLoad || (one < other ? -1 : 1))
    .map(([node, load], place) => ({ node, surplus: load - share - Number(place < total % loads.size) }));
  const repeat = (sign: 1 | -1): string[] =>
    surpluses.flatMap(({ node, surplus }) => Array<string>(Math.max(0, sign * surplus)).fill(node));
  const donors = repeat(1);
  return repeat(-1).filter((_, at) => donors[at] === donor);
}
