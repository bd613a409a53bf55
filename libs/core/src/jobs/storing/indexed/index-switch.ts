/** When this node begins the switch to the index (Q12), and how its start and its calls wait for that. */
import { ClusterError } from '@nest-cluster/protocol';
import type { Cluster } from '../../../membership/cluster.js';
import type { StartGate } from '../../../node/start-gate.js';
import type { ResolvedOptions } from '../../../options/resolve-options.js';
import { Preparation } from '../../../support/preparation.js';
import type { IndexRequests } from './index-requests.js';
import type { IndexRollout } from './index-rollout.js';
import type { SwitchedRecords } from './switched-records.js';
import type { ReservedStore } from '../../../backend/mirrored-store.js';

export const OPTION = "schedules: 'indexed' (CLUSTER_SCHEDULES)";
/** Longest wait for a switch that only lacks a leader, in milliseconds. */
const SWITCH_MS = 30_000;
/** Longest wait of a start for the engine, and of a plain call for the copy of the store, in milliseconds. */
const START_MS = 3_000;
const COPY_MS = 1_000;

export interface IndexSwitchParts {
  readonly engine: ReservedStore;
  readonly requests: IndexRequests;
  readonly records: SwitchedRecords;
  readonly rollout: IndexRollout;
  readonly cluster: Cluster;
  readonly gate: StartGate;
  readonly options: ResolvedOptions;
  /** Whether this node asks for the index; undefined until it knows. */
  readonly isWanted: () => boolean | undefined;
  readonly hasLeft: () => boolean;
}

export class IndexSwitch {
  /** `new`: the store had no schedule when this node received it, and no node has stayed without the option since. */
  private origin: 'unknown' | 'new' | 'used' = 'unknown';
  /** A call in a transaction needs no request on the connections of this node. */
  private isPrepared = false;
  private readonly preparation: Preparation;
  private hasWaitedInVain = false;

  constructor(private readonly parts: IndexSwitchParts) {
    this.preparation = new Preparation(() => this.prepare(), parts.requests.settings.runtime);
  }

  /** This node has work for the switch. A leader has waited for a lease, so it knows the nodes that an outage has hidden. */
  get isDue(): boolean {
    const { records, rollout } = this.parts;
    return records.isSwitched || this.mayFound || (this.leads && rollout.findLacking().length === 0);
  }

  updateOrigin(): void {
    const { engine, records, rollout } = this.parts;
    if (rollout.lasting.length > 0) this.origin = 'used';
    else if (this.origin === 'unknown' && engine.isReady) this.origin = records.hasEntries ? 'used' : 'new';
    this.parts.gate.review();
  }

  async advance(): Promise<void> {
    const { records, requests, options } = this.parts;
    const { leads } = this;
    const begins = !records.isSwitched;
    // A role that may not use the index must keep its entries.
    if (begins) await requests.ask((index, signal) => index.counts(1, signal));
    if (begins || options.role === 'member') await records.writeMarker();
    if (!this.isPrepared && options.role !== 'observer') await this.preparation.start();
    if (leads) await records.migrateAll();
  }

  /** Prepares for transactions as soon as the marker has arrived. The regular task repeats this, and reports a failure. */
  prepareAhead(): void {
    // The copy of the store is still taking the marker in.
    if (this.parts.options.role !== 'observer')
      queueMicrotask(() => void this.preparation.start().catch(() => undefined));
  }

  /** Behind a pooler, the first transactions of the application could take all connections before this node has prepared for them. */
  async delayStart(): Promise<void> {
    const { requests, options, records, cluster, isWanted } = this.parts;
    if (!requests.index.prepare || isWanted() === false || options.role === 'observer') return;
    let [hasRead, hasFailed] = [false, false];
    // The regular task repeats the preparation, and reports the failure.
    void this.preparation
      .start()
      .then(
        () => (hasRead = true),
        () => (hasFailed = true),
      )
      .then(() => this.parts.gate.review());
    const staysOff = (): boolean =>
      (this.origin === 'used' || (hasRead && isWanted() === false)) && !records.isSwitched;
    await this.waitFor(START_MS, () => hasFailed || staysOff() || (this.isPrepared && cluster.hasJoined));
  }

  /** An entry that came before the copy of the store would make a new cluster look used. */
  awaitOrigin(): Promise<unknown> | undefined {
    const isKnown = (): boolean =>
      this.origin !== 'unknown' || this.parts.records.isSwitched || this.parts.isWanted() === false;
    return isKnown() ? undefined : this.waitFor(COPY_MS, isKnown);
  }

  /** Waits for a switch that all nodes have agreed to. Resolves with true if the schedules are in the index. */
  async awaitSwitch(): Promise<boolean> {
    const { records, rollout, isWanted, cluster } = this.parts;
    if (await records.readMarker()) return true;
    const isHindered = (): boolean =>
      isWanted() === false ||
      rollout.lasting.length > 0 ||
      (this.hasWaitedInVain && !cluster.leader && !this.mayFound);
    if (!(await this.waitFor(SWITCH_MS, () => records.isSwitched || isHindered())))
      this.hasWaitedInVain = true;
    return records.isSwitched;
  }

  /** Says why large data may not be written now; undefined if it may. */
  async findObstacleToLargeData(): Promise<string | undefined> {
    if (this.parts.records.isSwitched || (await this.awaitSwitch())) return undefined;
    const lacking = this.nameLacking();
    if (lacking === '') throw this.explainNoSwitch();
    return `the index is not on yet; set ${OPTION} on ${lacking}`;
  }

  /** Resolves when a transaction can change these schedules; undefined if it can already. */
  awaitIndex(keys: readonly string[]): Promise<void> | undefined {
    return this.isPrepared && !this.parts.records.hasEntries ? undefined : this.prepareFor(keys);
  }

  private async prepareFor(keys: readonly string[]): Promise<void> {
    if (!this.isPrepared) await this.preparation.wait();
    if (!this.isPrepared && !(await this.awaitSwitch())) throw this.explainNoSwitch();
    if (!this.isPrepared) await this.preparation.wait();
    await Promise.all(keys.map((key) => this.parts.records.migrateEntry(key)));
  }

  private get leads(): boolean {
    const { cluster } = this.parts;
    return cluster.self.leader && cluster.hasJoined && cluster.state !== 'red';
  }

  /** A new cluster has no schedule that a hidden node could miss. What such a node writes later migrates like any late entry. */
  private get mayFound(): boolean {
    const { cluster, options, rollout } = this.parts;
    return (
      this.origin === 'new' &&
      options.role !== 'observer' &&
      cluster.hasJoined &&
      rollout.findLacking().length === 0
    );
  }

  private async prepare(): Promise<void> {
    const { records, requests } = this.parts;
    if (!(await records.readMarker())) return;
    await Promise.all([requests.ask(async (index, signal) => index.prepare?.(signal)), records.catchUp()]);
    this.isPrepared = true;
    this.parts.gate.review();
  }

  private waitFor(ms: number, holds: () => boolean): Promise<boolean> {
    return this.parts.gate.until(() => this.parts.hasLeft() || holds(), { ms, outlastsShutdown: true });
  }

  private nameLacking(): string {
    return this.parts.isWanted() === false ? 'all nodes' : this.parts.rollout.findLacking().join(', ');
  }

  private explainNoSwitch(): ClusterError {
    const lacking = this.nameLacking();
    return lacking === ''
      ? new ClusterError(
          'CLUSTER_NO_LEADER',
          'no leader has moved the schedules to the index yet, so nothing was written; see the warnings of the cluster',
        )
      : new ClusterError(
          'CLUSTER_OPTIONS_INVALID',
          `a schedule can take part in a transaction only after ${OPTION} is set on ${lacking}`,
        );
  }
}
