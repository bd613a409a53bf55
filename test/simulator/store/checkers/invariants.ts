/**
 * I3: replicas that know the same dots have the same siblings, including those that a conflict hides. `StoreNode` checks I1 in
 * each step.
 */
import type { StoreFleet } from '../fleet.js';
import type { StoreChecker } from '../store-checker.js';

export function invariants(fleet: StoreFleet): StoreChecker {
  return {
    converged() {
      const byKnown = new Map<string, { readonly name: string; readonly held: string }>();
      for (const { name, machine } of fleet.living) {
        const { known, held } = machine.dots();
        const other = byKnown.get(known) ?? { name, held };
        byKnown.set(known, other);
        if (other.held !== held)
          fleet.violate('I3', `${other.name} and ${name} know the same dots and hold different siblings`);
      }
    },
  };
}
