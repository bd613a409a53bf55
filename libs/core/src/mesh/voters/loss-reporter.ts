/** Reports decisions that are blocked or lost, and remembers the last losses for operators (V5). */
import { Inject, Injectable } from '@nestjs/common';
import type { Conflict, Loss } from '@nest-cluster/protocol';
import { StoreValue } from '../../codecs/store-value.js';
import { Registers } from '../registers/registers.js';
import type { Runtime } from '../../support/runtime.js';
import type { EventDispatcher } from '../../node/events/event-dispatcher.js';
import { OWN_EVENTS, RESOLVED_OPTIONS, RUNTIME } from '../../node/tokens.js';
import { ClusterWarnings } from '../../node/warnings/warnings.js';
import { DecisionsLostEvent, type LostDecision } from '../../coordination/decisions-lost-event.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { TextLogger } from '../../telemetry/text-logger.js';

/** Duration of the warning after the last report, in milliseconds. */
const WARNING_MS = 3_600_000;
const REPORTS_MAX = 32;

const KINDS: ReadonlyMap<string, LostDecision['kind']> = new Map([
  ['store', 'entry'],
  ['lock', 'lock'],
  ['cron', 'job'],
  ['election', 'election'],
]);

const MESSAGES: Readonly<Record<Loss['cause'], string>> = {
  merged:
    'two clusters, or the old and new disks of one, had separate conditional writes, locks and jobs, and are merged now. Where both wrote a key, ' +
    'one value was dropped: GET /cluster/losses and @OnDecisionsLost() have both',
  votersLost:
    'the cluster continues without a majority of its former voters. Writes that they acknowledged just before may be lost: ' +
    'check the last conditional writes and job runs',
  restarted:
    'no node has the state of the cluster that ran before. What only the nodes held is lost: entries, locks and job records',
};

const RESTARTED_BESIDE_ENGINE =
  'no node has the state of the cluster that ran before, so its locks are lost. The entries are in the engine, and are not affected';

@Injectable()
export class LossReporter {
  /** Oldest first. */
  reports: readonly DecisionsLostEvent[] = [];

  constructor(
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(Registers) registers: Registers,
  ) {
    const logger = new TextLogger('Cluster');
    registers.subscribe((news) => {
      if (news.type === 'resumed') logger.log('conditional writes, locks and elections continue');
      if (news.type !== 'blocked') return;
      if (news.isBlocked)
        warnings.raise(
          'CLUSTER_DECISIONS_BLOCKED',
          'conditional writes, locks, elections by name and scheduled jobs wait: a node that may have their latest state does not ' +
            'respond. If it still runs, restore the connection to it. If it has ended, a node must run in its place; once one does, ' +
            'the cluster continues by itself, or CLUSTER_MAJORITY_LOST names the remedy',
        );
      else warnings.clear('CLUSTER_DECISIONS_BLOCKED');
    });
  }

  report({ cause, conflicts }: Loss): void {
    const event = new DecisionsLostEvent(cause, conflicts.flatMap(describe), this.runtime.wall());
    this.reports = [...this.reports, event].slice(-REPORTS_MAX);
    const message =
      cause === 'restarted' && this.options.storeEngine ? RESTARTED_BESIDE_ENGINE : MESSAGES[cause];
    this.warnings.raise('CLUSTER_DECISIONS_LOST', message, { about: cause, lastsMs: WARNING_MS });
    this.events.emit(event);
  }
}

function describe({ key, kept, dropped }: Conflict): LostDecision[] {
  const colon = key.indexOf(':');
  const kind = KINDS.get(key.slice(0, colon));
  if (kind === undefined) return [];
  return [
    {
      kind,
      key: key.slice(colon + 1),
      kept: kept && new StoreValue(kept.value).peek(),
      dropped: new StoreValue(dropped.value).peek(),
    },
  ];
}
