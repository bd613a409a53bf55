/** One owner for each id: the elections that are open for the whole cluster, and which node leads each. */
import type { Feature } from '../node/node-part.js';
import { ClosedPatterns } from './closed-patterns.js';
import { FailingWork } from './failing-work.js';
import { FormerOwners } from './former-owners.js';
import { Heirs } from './heirs.js';
import { OpenElections } from './open-elections.js';
import { OpenedEntries } from './opened-entries.js';
import { OwnerOffers } from './owner-offers.js';
import { Placement } from './placement.js';

export const OWNERS: Feature = {
  providers: [
    OwnerOffers,
    Heirs,
    FailingWork,
    Placement,
    FormerOwners,
    ClosedPatterns,
    OpenedEntries,
    OpenElections,
  ],
};
