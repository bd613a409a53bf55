/**
 * S7: a node becomes ready with the whole store of a ready peer, and of all peers that it has been connected to for some time.
 * If no peer is ready, it needs a quorum. It never becomes ready alone, with a partial store, or after a timeout.
 */
import type { StoreFleet } from '../fleet.js';
import type { Losses } from '../losses.js';
import type { StoreChecker } from '../store-checker.js';
import type { StoreNode } from '../store-node.js';

/** Minimum age of a write at the start of a node. The copy must contain it. */
const OLD_MS = 1_000;
/** Time after which the store of a connected ready peer must be merged. */
const MERGED_MS = 1_000;
/** Time after which all nodes know that a peer is ready. */
const KNOWN_MS = 50;

export function whole(fleet: StoreFleet, losses: Losses): StoreChecker {
  /** Sources that became ready behind a cut, and the last time of that cut. The joining node cannot know of them earlier. */
  let hidden: { readonly node: StoreNode; readonly source: StoreNode; at: number; isCut: boolean }[] = [];

  /** An old word that the other node has and this one lacks. */
  function lacking(node: StoreNode, other: StoreNode): string | undefined {
    const { held } = fleet.memoryOf(node);
    const { heldSince } = fleet.memoryOf(other);
    // The other node may have received an old word just now, after it was copied.
    const before = Math.max(node.process.startedAt, fleet.world.scheduler.now - MERGED_MS);
    for (const { word, key, at } of fleet.operations.writes.values())
      if (
        at < node.process.startedAt - OLD_MS &&
        fleet.phase.isWhole(key) &&
        (heldSince.get(word) ?? Infinity) < before &&
        !held.has(word)
      )
        return `${word} of ${key}`;
    return undefined;
  }

  /** A node that has loaded one side of a partition may meet its quorum on the other side (P4). */
  function opposite({ disk, machine }: StoreNode): StoreNode[] {
    if (disk === undefined) return [];
    const there = machine
      .status()
      .partitions.flatMap(({ state, sides }) => (state === 'waiting' ? (sides[1]?.nodes ?? []) : []));
    return [...fleet.allNodes].filter(({ info }) =>
      there.some(({ incarnation }) => incarnation === info.incarnation),
    );
  }

  function isCut({ process }: StoreNode, source: StoreNode): boolean {
    const [here, there] = [process.host.index, source.process.host.index];
    const { conditions } = fleet.world;
    return conditions.isCut(here, there) || conditions.isCut(there, here);
  }

  function readyFor(node: StoreNode, source: StoreNode): number {
    return hidden.find((one) => one.node === node && one.source === source)?.at ?? source.readyAt ?? Infinity;
  }

  return {
    observed() {
      hidden = hidden.filter(({ node }) => !node.ready && !node.ended);
      for (const one of hidden) {
        one.isCut &&= isCut(one.node, one.source);
        if (one.isCut) one.at = fleet.world.scheduler.now;
      }
    },
    effect(node, news) {
      if (news.type !== 'ready') return;
      for (const other of fleet.living.filter((one) => !one.ready && isCut(one, node)))
        hidden.push({ node: other, source: node, at: fleet.world.scheduler.now, isCut: true });
      // The node may not know yet that some of them have ended.
      const spoken = [...fleet.allNodes].filter(
        ({ info }) => node.connected.has(info.incarnation) || node.decidedAmong?.has(info.incarnation),
      );
      const near = spoken.filter(({ ended }) => !ended);
      const sources = near.filter(({ ready }) => ready);
      if (
        !spoken.some(({ ready }) => ready) &&
        !losses.isQuorum([node, ...new Set([...spoken, ...opposite(node)])])
      )
        fleet.violate('S7', `${node.name} is ready without a quorum or another ready node`);
      // After a pause, the node has not read yet what its sources received meanwhile.
      if (fleet.world.scheduler.now - node.process.haltedAt < KNOWN_MS) return;
      // A quorum may start a store before it knows that another node has just become ready. Since a cut, a source may have received
      // old writes from the other side of an earlier partition.
      const known = sources.filter(
        (source) =>
          fleet.world.scheduler.now - (source.readyAt ?? Infinity) > KNOWN_MS && !isCut(node, source),
      );
      const missing = known.map((source) => lacking(node, source));
      if (missing.length > 0 && missing.every((word) => word !== undefined))
        fleet.violate('S7', `${node.name} is ready with an incomplete store; missing: ${missing.join(', ')}`);
      for (const source of sources) {
        // Neither node may have noticed a partition yet.
        if (isCut(node, source)) continue;
        const since = Math.max(
          node.connected.get(source.info.incarnation) ?? Infinity,
          readyFor(node, source),
        );
        const word = fleet.world.scheduler.now - since > MERGED_MS ? lacking(node, source) : undefined;
        if (word !== undefined)
          fleet.violate('S7', `${node.name} is ready without ${word}, which ${source.name} has`);
      }
    },
  };
}
