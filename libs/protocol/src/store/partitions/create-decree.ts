/**
 * Creates the decree for a choice (P4). For `keep`, it determines the void dots: all dots that the other side knows and the kept
 * side does not, and all future dots of the replicas on the other side.
 */
import type { Core } from '../core.js';
import type { Decree } from '../message.js';
import type { Replica } from '../state/entry.js';
import { counterIn, union, type VersionVector } from '../state/version-vector.js';
import type { ChoiceRequest } from './decree-records.js';
import { sideOf } from './decrees.js';

/** Undefined if no node of the kept side is reachable. */
export function createDecree(core: Core, id: string, request: ChoiceRequest): Decree | undefined {
  const { partition, choice, sides } = request;
  const decree = { id, partition, choice, sides };
  if (choice.kind === 'merge') return { ...decree, voided: [] };
  const kept = sideOf(sides, choice.side) ?? [];
  const clock = clockOf(core, kept);
  if (clock === undefined) return undefined;
  const keptClock = withAhead(core, kept, clock);
  const losers = sides.filter((side) => side !== kept).flat();
  const lostClock = clockOf(core, losers) ?? [];
  const { origins } = core.state;
  const ofLosers = new Set(losers.map((replica) => origins.of(core.current(replica)).index));
  const ofKept = new Set(kept.map((replica) => origins.of(core.current(replica)).index));
  // Writes of a third side stay valid, even if the other side has merged them.
  const others = core.peers.where(({ origin }) => origin >= 0).map(({ origin }) => origin);
  const keptOrigins = new Set(
    [origins.self.index, ...others, ...ofKept].filter((index) => !ofLosers.has(index)),
  );
  const voided = origins.list
    .filter(({ index }) => !keptOrigins.has(index))
    .filter(({ index }) => ofLosers.has(index) || counterIn(lostClock, index) > counterIn(keptClock, index))
    .map(({ index, replica }) => ({ replica, counter: counterIn(keptClock, index) }));
  return { ...decree, voided };
}

/** The union of the known clocks of these replicas. Undefined if none is known. */
export function clockOf(core: Core, replicas: readonly Replica[]): VersionVector | undefined {
  let clock: VersionVector | undefined;
  for (const { incarnation } of replicas) {
    const peer = core.peers.get(incarnation);
    const known =
      incarnation === core.config.self.incarnation
        ? core.state.knowledge.highest()
        : peer?.replica === undefined
          ? undefined
          : peer.clock;
    if (known !== undefined) clock = union(clock ?? [], known);
  }
  return clock;
}

/**
 * Adds what these replicas may know in buckets that are ahead of their clocks: at most as much as this node. Otherwise the decree
 * would void old dots of the kept side, and all nodes would replace their stores.
 */
function withAhead(core: Core, replicas: readonly Replica[], clock: VersionVector): VersionVector {
  const isAhead = replicas.some(({ incarnation }) => (core.peers.get(incarnation)?.ahead ?? 0) !== 0);
  return isAhead ? union(clock, core.state.knowledge.highest()) : clock;
}
