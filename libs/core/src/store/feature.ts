import type { Feature } from '../node/node-part.js';
import { OWN_STORE } from '../node/tokens.js';
import { EntryBackup } from './backup/entry-backup.js';
import { ImportMarks } from './backup/import-marks.js';
import { StoreBackup } from './backup/store-backup.js';
import { TransientKeys } from './backup/transient-keys.js';
import { ChosenWrites } from './chosen-writes.js';
import { ClusterStore } from './cluster-store.js';
import { ConditionalEntries } from './registers/conditional-entries.js';
import { DeleteClaims } from './registers/delete-claims.js';
import { MirrorPeers } from './mirror-peers.js';
import { KeySpace } from './key-space.js';
import { KeyWrites } from './registers/key-writes.js';
import { RequestCounts } from './records/request-counts.js';
import { SessionBackup } from './records/session-backup.js';
import { SessionRecords } from './records/session-records.js';
import { Takeovers } from './registers/takeovers.js';
import { StoreAccess } from './store-access.js';
import { StoreSubscriptions } from './store-subscriptions.js';
import { StoreBudget } from './store-budget.js';
import { ChangeReporter } from './change-reporter.js';
import { StoreReporter } from './store-reporter.js';
import { StoreInternals } from './store-internals.js';

export const STORE: Feature = {
  providers: [
    ConditionalEntries,
    KeySpace,
    DeleteClaims,
    KeyWrites,
    ChosenWrites,
    Takeovers,
    StoreAccess,
    StoreSubscriptions,
    StoreBudget,
    MirrorPeers,
    ChangeReporter,
    StoreReporter,
    SessionRecords,
    RequestCounts,
    SessionBackup,
    EntryBackup,
    ImportMarks,
    TransientKeys,
    StoreBackup,
    StoreInternals,
  ],
  offers: [OWN_STORE, ClusterStore],
};
