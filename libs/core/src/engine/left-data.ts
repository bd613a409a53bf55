/**
 * Warns if this node has the data of a mesh in its directory, and the cluster has started on an empty engine (R11). An application fills
 * its engine within seconds, so a mark there tells later nodes how it began. The import of a whole export removes the mark.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Inject, Injectable } from '@nestjs/common';
import { NOTICE_KEY } from '../jobs/storing/indexed/switched-records.js';
import { attempt } from '../node/attempt.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import { StoreBackup } from '../store/backup/store-backup.js';
import { addMark, removeMark } from '../store/marks.js';
import { MirrorStore } from './store/mirror-store.js';
import { OWN_EVENTS, RESOLVED_OPTIONS } from '../node/tokens.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';

const CODE = 'CLUSTER_DATA_LEFT_BEHIND';
const MARK = 'began-empty';

@Injectable()
export class LeftData {
  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(StoreBackup) private readonly backup: StoreBackup,
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(LocalNode) node: LocalNode,
  ) {
    node.register('left data', {
      bound: ({ store }) => {
        if (store instanceof MirrorStore) this.watchStore(store);
      },
    });
  }

  private watchStore(store: MirrorStore): void {
    this.backup.registerLastStep(() => removeMark(store, MARK));
    const { meshDirectory } = this.options;
    if (meshDirectory !== undefined && hasMeshData(meshDirectory)) this.warnUntilImport(store, meshDirectory);
  }

  private warnUntilImport(store: MirrorStore, directory: string): void {
    const { warnings } = this;
    const remedy = this.options.holdWork
      ? 'Import the export of the mesh now, as in docs/runbooks/move.md'
      : 'Follow docs/runbooks/move.md, or remove store.disk (CLUSTER_STORE_DIRECTORY) if you do not need them';
    const message =
      `${directory} has the data of a mesh, but this cluster has started empty in ${store.name}, without its entries, sessions, ` +
      `schedules and pauses. ${remedy}`;
    let hasRecords = false;
    store.reserved.subscribe((key, entry) => {
      hasRecords ||= /^(cron|schedule):/.test(key) && key !== NOTICE_KEY;
      if (key !== MARK) return;
      if (entry) warnings.raise(CODE, message);
      else warnings.clear(CODE);
    });
    const review = (): void => {
      if (store.size > 0 || hasRecords) return;
      warnings.raise(CODE, message);
      if (this.options.role !== 'observer')
        void attempt('note that its engine was empty', () => addMark(store, MARK));
    };
    this.events.subscribe('storeReady', review, 'the warning about the data of a mesh');
  }
}

/** The package that wrote these files may no longer be installed. */
function hasMeshData(directory: string): boolean {
  return listNames(directory).some((folder) =>
    listNames(join(directory, folder)).some((name) => /^data-\d+\.db$/.test(name)),
  );
}

function listNames(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}
