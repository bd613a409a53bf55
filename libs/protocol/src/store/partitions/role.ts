/** What a decree means for this node (P4). */
import type { Incarnation } from '../../node.js';
import type { Core } from '../core.js';
import type { Decree } from '../message.js';
import { sideOf } from './decrees.js';

/** A `merge` keeps both sides. A third side waits for a choice of its own. */
export type Role = 'kept' | 'dropped' | 'third';

/**
 * A node that is not listed has the role of the nodes that it replicates with. After a short cut, these may be on both sides. The
 * node then counts as kept, because it may have acknowledged writes of the kept side (S2).
 */
export function roleIn(decree: Decree, { config, peers }: Core): Role {
  const own = listedRole(decree, config.self.incarnation);
  if (own !== 'third') return own;
  const roles = peers
    .where(({ relation }) => relation === 'together')
    .map(({ node }) => listedRole(decree, node.incarnation));
  if (roles.includes('kept')) return 'kept';
  return roles.includes('dropped') ? 'dropped' : 'third';
}

function listedRole({ choice, sides }: Decree, incarnation: Incarnation): Role {
  const side = sideOf(sides, incarnation);
  if (side === undefined) return 'third';
  return choice.kind === 'merge' || side === sideOf(sides, choice.side) ? 'kept' : 'dropped';
}
