/**
 * Reports the store to the application: changes to their subscribers, everything else as an event and one log
 * line.
 */
import { Inject, Injectable } from '@nestjs/common';
import type { Address, MergeReport, NodeInfo, Partition, RecoveryMode } from '@nest-cluster/protocol';
import type {
  ApplicationChange,
  DataKind,
  OtherCluster,
  StoreLoss,
  StoreProviderListener,
  StoreReadiness,
} from '../backend/store-provider.js';
import type { DialFailure, RejectReason } from '../backend/transport.js';
import { PartitionDetectedEvent, PartitionHealedEvent } from '../node/events/cluster-event.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import { NodeReporter } from '../membership/node-reporter.js';
import { OWN_EVENTS, OWN_STORE, RUNTIME, STORE_DISK } from '../node/tokens.js';
import type { ClusterStore } from './cluster-store.js';
import { MirrorPeers } from './mirror-peers.js';
import { StoreConnectedEvent, StoreDisconnectedEvent, StoreReadyEvent } from './store-event.js';
import { ChangeReporter } from './change-reporter.js';
import { StoreSubscriptions } from './store-subscriptions.js';
import { ClusterWarnings, HOW_IT_FAILED } from '../node/warnings/warnings.js';
import { messageOf, stackOf } from '../support/unknown-value.js';
import { NODE_RUNTIME, type Runtime } from '../support/runtime.js';
import { TextLogger } from '../telemetry/text-logger.js';
import type { StoreDisk } from './store-disk.js';
import { maskKey } from '../support/secret-keys.js';

/** Duration of the warning after the last error of the resolver, in milliseconds. */
const THREW_MS = 60_000;

/** Minimum time between two log lines about missed values, in milliseconds. */
const MISSED_LOG_MS = 60_000;

/** Duration of the warning about entries that another system lacks, in milliseconds. */
const VANISHED_MS = 3_600_000;

/** Number of lost records that the warning names. */
const NAMED_MAX = 10;

/** Duration of the warning after the last refused write, in milliseconds: if the engine takes writes again, and if nobody tries. */
const REFUSED_MS = { min: 2_000, max: 60_000 };
/** Writes that have only failed for so long count as refused, in milliseconds. */
const FAILING_MS = 10_000;
/** Within this time after a link has opened, missing writes arrive or show as a lag, in milliseconds. */
const CATCH_UP_MS = 30_000;
const STORE_TASK = 'write to the store';

@Injectable()
export class StoreReporter implements StoreProviderListener {
  private readonly logger = new TextLogger('ClusterStore');
  private missedLoggedAt = -Infinity;
  /** The last refusal of each task. */
  private readonly refusals = new Map<string, { readonly at: number; isOver: boolean }>();
  /** For each task, the first and the last failure since its last answer. */
  private readonly failures = new Map<string, { readonly since: number; readonly at: number }>();
  /** Since when this node replicates with each incarnation. */
  private readonly connectedTo = new Map<string, number>();
  private isLagging = false;

  constructor(
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(StoreSubscriptions) private readonly subscriptions: StoreSubscriptions,
    @Inject(ChangeReporter) private readonly changes: ChangeReporter,
    @Inject(OWN_STORE) private readonly store: ClusterStore,
    @Inject(NodeReporter) private readonly nodes: NodeReporter,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(STORE_DISK) private readonly disk: StoreDisk,
    @Inject(MirrorPeers) readonly peers: MirrorPeers,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {}

  handOverFailed(): void {
    this.logger.warn(
      'this node leaves although another one lacks some of its entries; they are lost unless a node that stays has them. Check the links between the nodes before you stop the next one',
    );
  }

  /** Ends every subscription. */
  close(): void {
    this.store.internals.indexes.end();
    this.subscriptions.close();
  }

  /** True while this node replicates with that incarnation. */
  isConnected(incarnation: string): boolean {
    return this.connectedTo.has(incarnation);
  }

  busy(): void {
    this.store.internals.budget.limits.refused('writes');
  }

  refused(cause: string | undefined, system: string, task = STORE_TASK): void {
    const { warnings, runtime } = this;
    const last = this.refusals.get(task);
    if (cause === undefined) return void (last && (last.isOver = true));
    const code = 'CLUSTER_ENGINE_FAILED';
    const start = `this node cannot ${task} in ${system}`;
    // The first task that an outage has failed speaks for the others (N7).
    if (warnings.list().some((each) => each.code === code && !each.message.startsWith(start))) return;
    const refusal = { at: runtime.mono(), isOver: false };
    this.refusals.set(task, refusal);
    warnings.raise(code, `${start}: ${cause}`, {
      about: task,
      holds: () => runtime.mono() - refusal.at < (refusal.isOver ? REFUSED_MS.min : REFUSED_MS.max),
    });
  }

  /** Writes can fail while leases and reads work, as under a lock on their table. An outage has its own warnings (N7). */
  unanswered(cause: string | undefined, system: string, task = STORE_TASK): void {
    const last = this.failures.get(task);
    if (cause === undefined || this.warnings.list().some(({ code }) => code === 'CLUSTER_NOT_GREEN')) {
      if (last && last.at - last.since >= FAILING_MS) this.refused(undefined, system, task);
      return void this.failures.delete(task);
    }
    const at = this.runtime.mono();
    const since = last && at - last.at < REFUSED_MS.max ? last.since : at;
    this.failures.set(task, { since, at });
    if (at - since >= FAILING_MS) this.refused(cause, system, task);
  }

  doubted(): void {
    this.store.internals.access.doubts.next();
  }

  measured(): void {
    this.store.internals.budget.watch();
  }

  kindOf(key: string): DataKind {
    return this.store.internals.budget.kindOf(key);
  }

  get isObserved(): boolean {
    return this.store.internals.indexes.size > 0 || this.changes.hasListeners;
  }

  watches(key: string): boolean {
    return this.store.internals.keySpace.watches(key);
  }

  changed(change: ApplicationChange): void {
    this.store.internals.keySpace.changed('plain', change);
  }

  /** Decorated handlers get no event for this, so it is also logged. */
  missed(count: number): void {
    this.subscriptions.missed(count);
    if (!this.changes.hasListeners || this.runtime.mono() < this.missedLoggedAt + MISSED_LOG_MS) return;
    this.missedLoggedAt = this.runtime.mono();
    this.logger.warn(
      `listeners of the store missed intermediate values (about ${count}), because this node was new, disconnected or too slow; they got the latest ones`,
    );
  }

  ready(readiness: StoreReadiness, unmet?: readonly string[]): void {
    const { store, events, warnings } = this;
    this.disk.ready(readiness !== 'stopped');
    store.internals.indexes.end();
    void store.internals.keySpace.review();
    if (readiness !== 'stopped') {
      const isComplete = readiness === 'complete';
      if (isComplete) this.logger.log(`the store is ready: ${count(store.internals.keySpace.size, 'key')}`);
      else
        warnings.raise(
          'CLUSTER_STORE_INCOMPLETE',
          `the store is ready with ${count(store.internals.keySpace.size, 'key')}, but may be incomplete: the node that it was copied from ` +
            'is gone and no reachable node has the rest, or a voter is up and has not answered for 30 s',
          { holds: () => unmet === undefined || !this.hasCaughtUp(unmet) },
        );
      const announce = (): void => {
        store.internals.access.noticeReady();
        events.emit(new StoreReadyEvent(store.internals.keySpace.size, this.runtime.wall(), isComplete));
      };
      events.afterHold(() => this.changes.replayChanges(announce));
      // After an early join, the store can be used before its listeners exist (N17).
      store.internals.access.noticeReady();
    }
    this.nodes.reviewState();
  }

  private hasCaughtUp(incarnations: readonly string[]): boolean {
    const latest = this.runtime.mono() - CATCH_UP_MS;
    return (
      !this.isLagging && incarnations.every((each) => (this.connectedTo.get(each) ?? Infinity) <= latest)
    );
  }

  lost({ keys, records, isCertain }: StoreLoss, system: string): void {
    const names = records.slice(0, NAMED_MAX).join(', ') + (records.length > NAMED_MAX ? ', …' : '');
    const parts = [
      ...(keys > 0 ? [count(keys, 'key')] : []),
      ...(records.length > 0 ? [`${count(records.length, 'record')} of schedules and jobs (${names})`] : []),
    ];
    const options = { about: `${keys} ${records.length}`, lastsMs: VANISHED_MS };
    if (isCertain)
      this.warnings.raise(
        'CLUSTER_STORE_INCOMPLETE',
        `after an interruption, the store in ${system} lacks the last value of ${parts.join(' and of ')}. Unless other nodes deleted them ` +
          `meanwhile, ${system} has lost data in a restart, a fail-over or a restore: check its persistence, and write them again`,
        options,
      );
    else
      this.warnings.raise(
        'CLUSTER_STORE_UNVERIFIED',
        `this node cannot tell whether ${parts.join(' and ')} from just before an interruption were deleted or lost, because ${system} ` +
          `no longer has the history of that time. Nothing is lost unless ${system} crashed or was restored then; if so, write them again`,
        options,
      );
  }

  diskOutdated(keys: number): void {
    this.warnings.raise(
      'CLUSTER_STORE_INCOMPLETE',
      `the disk of this node has missed thousands of restarts, and is too old to merge. Its ${count(keys, 'key')} are replaced with a ` +
        'copy of the store; writes that only this disk had, and that no quorum acknowledged, are lost',
      { about: 'disk', lastsMs: VANISHED_MS },
    );
  }

  otherCluster(meeting: OtherCluster): void {
    this.disk.met(meeting);
  }

  dropped(total: number, saved: number): void {
    this.logger.log(
      `the choice to keep one side of a partition has dropped ${total} changes; GET /cluster/partitions/dropped has ${saved} of them for 24 hours`,
    );
  }

  lagging(
    isLagging: boolean,
    problem = 'this node or another one lacks writes that are older than 5 s',
  ): void {
    const { warnings } = this;
    this.isLagging = isLagging;
    if (isLagging)
      warnings.raise('CLUSTER_STORE_LAGS', `${problem}; the cluster is not green until this is over`);
    else warnings.clear('CLUSTER_STORE_LAGS', undefined, 'the store is up to date again');
    this.nodes.reviewState();
  }

  connected(node: NodeInfo): void {
    this.connectedTo.set(node.incarnation, this.runtime.mono());
    this.warnings.clear('CLUSTER_DATA_PORT_UNREACHABLE', node.name);
    this.events.emit(new StoreConnectedEvent(node, this.runtime.wall()));
    this.nodes.reviewState();
  }

  disconnected(node: NodeInfo): void {
    if (!this.connectedTo.delete(node.incarnation)) return;
    this.events.emit(new StoreDisconnectedEvent(node, this.runtime.wall()));
    this.nodes.reviewState();
  }

  /** Reports only errors of the resolver, not its results. */
  conflict(key: string, siblings: number, threw: unknown): void {
    if (threw === undefined) return;
    // A cache may have a prefix of its own.
    const subject = this.kindOf(key) === 'cache' ? 'a cached value' : maskKey(key);
    this.events.emitFailure(threw, 'resolver', 'the resolver', subject);
    this.warnings.raise(
      'CLUSTER_RESOLVER_FAILED',
      `the resolver threw on ${subject}, ${siblings} concurrent writes: ${messageOf(threw)}; the latest write won. ` +
        'Further errors are not logged until there was none for a minute; ClusterStore.status.resolverFailures counts them',
      { lastsMs: THREW_MS },
    );
  }

  partitionDetected({ id, sides, state }: Partition): void {
    const isWaiting = state === 'waiting';
    const names = namesOf(sides);
    const apart = `there was a partition: ${shown(names)}`;
    if (isWaiting)
      this.warnings.raise(
        'CLUSTER_PARTITION_WAITS',
        `${apart}; partition ${id} waits for a choice: merge, or keep one side`,
        { about: id },
      );
    else this.logger.warn(`${apart}; the stores are merged`);
    this.events.emit(new PartitionDetectedEvent(id, names, isWaiting, this.runtime.wall()));
    this.nodes.reviewState();
  }

  partitionHealed({ id, sides }: Partition, report: MergeReport): void {
    const { merged, conflicts, deletes, dropped } = report;
    this.warnings.clear('CLUSTER_PARTITION_WAITS', id);
    const names = namesOf(sides);
    this.logger.log(
      `partition ${id} is resolved: ${shown(names)}; ${count(merged, 'key')} taken, ${count(conflicts, 'conflict')} ` +
        `resolved, ${count(deletes, 'delete')}${dropped > 0 ? `, ${count(dropped, 'change')} dropped` : ''}`,
    );
    this.events.emit(new PartitionHealedEvent(id, names, report, this.runtime.wall()));
    this.nodes.reviewState();
  }

  recoveryChanged(mode: RecoveryMode): void {
    this.logger.log(
      mode === 'automatic'
        ? 'recovery is automatic: the stores merge after a partition'
        : 'recovery is manual: after a partition the stores stay separate until an operator chooses',
    );
  }

  unreachable(node: NodeInfo, address: Address, failure: DialFailure): void {
    this.warnings.raise(
      'CLUSTER_DATA_PORT_UNREACHABLE',
      `the store cannot reach ${node.name} at ${address}: ${HOW_IT_FAILED[failure]}. Open that port between the nodes, set ` +
        'CLUSTER_DATA_PORT to an open one, or CLUSTER_ADVERTISE_DATA to the one that other nodes see',
      { about: node.name, holds: () => this.nodes.isUp(node) },
    );
  }

  rejected(reason: RejectReason, detail: string): void {
    this.nodes.rejected(reason, detail);
  }

  failed(error: Error): void {
    const what = `the store of this node stopped; restart the process: ${error.message}`;
    this.warnings.hold('CLUSTER_STORE_FAILED', what);
    this.logger.error(what, stackOf(error));
    this.nodes.reviewState();
  }
}

function namesOf(sides: Partition['sides']): string[][] {
  return sides.map(({ nodes }) => nodes.map(({ name }) => name));
}

function shown(sides: readonly (readonly string[])[]): string {
  return sides
    .map((names) =>
      names.length > 10 ? `${names.slice(0, 10).join(', ')} and ${names.length - 10} more` : names.join(', '),
    )
    .join(' | ');
}

function count(number: number, thing: string): string {
  return `${number} ${thing}${number === 1 ? '' : 's'}`;
}
