/** What only the written stories of a real mesh have. No seed draws any of it. They name processes by the numbers of their hosts. */
import type { WarningCode } from '@nest-cluster/core';

/** Each node gets these settings. Without a `size`, the mesh is not told one. */
export interface MeshSetup {
  /** A file lists the running processes, as a platform does. The list `static` has the first hosts. */
  readonly strategy: 'file' | 'gossip' | 'static';
  readonly size?: number;
  readonly sizeMin?: number;
  readonly lostMajority?: 'discovery';
  readonly recovery?: 'manual';
  readonly minority?: 'read-only';
}

/** Two hosts reach each other if a side has both, so sides that overlap make a bridge or a ring. */
export type Sides = readonly (readonly number[])[];

/** A jot is a write that needs no quorum. The other verbs are those of the operator. */
export type MeshVerb = 'jot' | 'merge' | 'keep' | 'recover';

/** `apart`: the node has declared all those down that it cannot reach. `leading` holds for one of the hosts, while all others step down. */
export type Condition = 'green' | 'red' | 'apart' | 'leading' | 'following' | WarningCode;

export type MeshStep =
  /** It lasts until the next one. No sides heal the network. */
  | { readonly step: 'split'; readonly sides: Sides }
  | { readonly step: 'start'; readonly hosts: readonly number[] }
  /** If that ends the majority, the act's `ms` is the time that the cluster gets to have one again. */
  | { readonly step: 'stop' | 'kill' | 'vanish'; readonly hosts: readonly number[] }
  /** Each of the hosts gets so many calls at once, which may fail. */
  | {
      readonly step: 'call';
      readonly hosts: readonly number[];
      readonly verb: MeshVerb | 'set';
      readonly count: number;
    }
  /** These two end the day with a fault if they take longer than the act's `ms`. They first wait as long for the start. */
  | {
      readonly step: 'insist';
      readonly hosts: readonly number[];
      readonly verbs: readonly (MeshVerb | 'set' | 'count' | 'deposit')[];
    }
  | { readonly step: 'await'; readonly hosts: readonly number[]; readonly condition: Condition };

export type MeshDeed = { readonly type: 'mesh' } & MeshStep;

export type MeshFact =
  /** It is noted when it ends. The sides list processes, and `isNoticed` tells that each had declared the other sides down. */
  | { readonly type: 'split'; readonly sides: Sides; readonly until: number; readonly isNoticed: boolean }
  | { readonly type: 'jotted'; readonly key: string; readonly isThere: boolean }
  | { readonly type: 'parted' }
  | { readonly type: 'mourned'; readonly cause: string };

export function areApart(sides: Sides, one: number, other: number): boolean {
  return (
    [one, other].every((each) => sides.flat().includes(each)) &&
    !sides.some((side) => side.includes(one) && side.includes(other))
  );
}
