/**
 * How nodes with a `size` elect until the leader has written the first list of voters, and always if the `size` is too large for a list.
 *
 * The electorate if only the number of nodes is known. Any node may vote (L5). More nodes than that raise the
 * quorum at once. It shrinks one node at a time. A node that left stops counting when all leases that it
 * voted for have expired. The leader removes a dead node with a majority of the previous voters. The
 * leader also adds nodes back that return after a partition, one at a time.
 *
 * Two quorums that are in use have a common voter (L1; docs/internals/counted-voters.md). Consecutive quorums differ by at most
 * one voter. Each step needs a quorum that accepted the previous one.
 */
import type { VoterConfiguration } from '../../message.js';
import { isObserver, isUp, type Incarnation, type NodeInfo, type NodeName } from '../../node.js';
import { hasSeat, type Seat } from '../../voter-list.js';
import { arrivals, type View } from '../live-members.js';
import type { Electorate } from '../electorate/electorate.js';
import { KnownNodes } from './known-nodes.js';
import { majority } from '../../quorum.js';
import { NEXT_PHASE, type ConfigurationEvent, type Phase } from './configuration-phase.js';
import { BLANK, isNewer, isSameVersion, FIRST_VERSION, type Version } from './voter-configuration.js';
import { VoterReports } from './voter-reports.js';

/** Maximum number of nodes that a voter reports as missing (W5). */
const ABSENT_MAX = 16;
/** A node that was added back counts for this time without contact, in milliseconds. */
const ADDED_BACK_MS = 5_000;

export class SizedElectorate implements Electorate {
  readonly guarantee = 'quorum';
  readonly contactMs = 500;
  private phase: Phase = { is: 'plain' };
  private version: Version = FIRST_VERSION;
  /** A quorum has accepted the current configuration in the term that set its version. */
  private isGranted = false;
  private readonly nodes: KnownNodes;
  private readonly reports: VoterReports;
  private isLeaderless = false;
  private seats: readonly Seat[] = [];
  private lastAt = 0;

  constructor(
    private readonly size: number,
    private readonly outlastLeaseMs: number,
  ) {
    this.nodes = new KnownNodes(outlastLeaseMs);
    this.reports = new VoterReports(outlastLeaseMs);
  }

  get expected(): number {
    return Math.max(this.counted, this.reports.findLargestCount());
  }

  get quorum(): number {
    const { phase } = this;
    if (this.isUnanimous) return Math.max(this.nodes.upCount, majority(this.size));
    if (phase.is === 'unanimous') return Infinity;
    return majority(phase.is === 'lowering' ? Math.max(phase.from, this.expected) : this.expected);
  }

  get met(): NonNullable<Electorate['met']> {
    return { count: this.nodes.voters, lost: this.nodes.lostNames };
  }

  get votersMax(): number {
    // If there are more nodes than the size, their number is unknown.
    return this.configuration === undefined ? this.size : Infinity;
  }

  get configuration(): VoterConfiguration | undefined {
    // A request for a unanimous vote contains no statement about the voters until they receive it.
    if (this.isUnanimous && this.phase.is !== 'unanimous')
      return { ...BLANK, nodes: this.nodes.voters, unanimous: true };
    return this.held;
  }

  private get held(): VoterConfiguration | undefined {
    const { version, expected } = this;
    const removed = this.nodes.removed;
    const unanimous = this.phase.is === 'unanimous';
    if (version.token === 0 && removed.length === 0 && expected === this.size) return undefined;
    return { ...BLANK, ...version, nodes: unanimous ? this.nodes.voters : expected, removed, unanimous };
  }

  configurationForRejection(): VoterConfiguration | undefined {
    const configuration = this.held;
    // Only what this node knows itself. Forwarded numbers would circulate forever (W7).
    return (
      configuration && {
        ...configuration,
        nodes: configuration.unanimous ? configuration.nodes : this.counted,
        absent: this.nodes.absent.listLost(ABSENT_MAX),
      }
    );
  }

  voterId(node: NodeInfo): string | undefined {
    if (isObserver(node)) return undefined;
    return this.nodes.isRemoved(node.incarnation) && !this.isUnanimous ? undefined : node.name;
  }

  observe(view: View, now: number): void {
    this.lastAt = now;
    // For a restart, the old incarnation is removed before the new one is added.
    for (const { is } of view.changes) {
      if (isUp(is)) continue;
      this.nodes.wentDown(is.node, is.status === 'left', now);
      this.reports.forget(is.node.incarnation);
    }
    for (const { node } of arrivals(view)) this.cameUp(node.incarnation);
    for (const { is } of view.changes) if (is.seen) this.nodes.noteLink(is.node);
    this.nodes.absent.expire(now);
    this.reports.expire(now);
    this.review();
  }

  nextDeadline(): number {
    return Math.min(this.nodes.absent.nextDeadline(), this.reports.nextDeadline());
  }

  processEnded(node: NodeInfo, now: number): void {
    this.nodes.processEnded(node, now);
  }

  missing(): readonly NodeName[] {
    return this.nodes.upCount < majority(this.size) ? [] : this.nodes.lostNames;
  }

  restartSteps(): void {
    this.reports.clear();
    this.change('replaced');
  }

  setLeaderless(isLong: boolean, seats: readonly Seat[] = []): void {
    this.seats = seats;
    this.isLeaderless = isLong;
  }

  isOutdated(token: number): boolean {
    return this.version.token > token;
  }

  amend(token: number, now: number): void {
    if (this.configuration === undefined || this.version.token > token) return;
    if (this.isUnanimous) this.addBackReturned();
    if (this.version.token < token) return this.setVersion({ token, step: 0 });
    if (!this.isGranted || this.phase.is === 'unanimous') return;
    const [back] = this.nodes.returned;
    const gone = this.nextToRemove(now);
    if (back !== undefined) this.nodes.addBack(back);
    else if (gone !== undefined) this.removeNode(gone);
    else return;
    this.setVersion({ token, step: this.version.step + 1 });
    this.review();
  }

  onGranted(accepted: VoterConfiguration | undefined): void {
    if (!accepted || !isSameVersion(accepted, this.version)) return;
    // The next step ends the unanimous vote on other nodes.
    if (this.phase.is === 'unanimous') this.setVersion({ token: accepted.token, step: accepted.step + 1 });
    else this.isGranted = true;
    this.change('granted');
    this.review();
  }

  allows(configuration: VoterConfiguration | undefined): boolean {
    const theirs = configuration ?? BLANK;
    const { nodes, unanimous } = theirs;
    if (unanimous && !(this.allowsUnanimous && nodes >= this.nodes.voters)) return false;
    this.adopt(theirs);
    if (unanimous) return true;
    const isAllowed = !isNewer(this.version, theirs) && Math.max(nodes, this.size) >= this.counted;
    // Earlier reports are obsolete, because their senders have agreed on this configuration.
    if (isAllowed) this.reports.clear();
    return isAllowed;
  }

  onRejected(theirs: VoterConfiguration, by: Incarnation, now: number): void {
    this.adopt(theirs);
    const { nodes, absent } = theirs;
    if (nodes > this.counted) this.reports.add(by, nodes, absent.slice(0, ABSENT_MAX), now);
    else this.reports.forget(by);
  }

  /**
   * There is no leader, and removed nodes are up, which only a leader could add back. The configuration was forged, or
   * the nodes that accepted it have died (W7). If the missing nodes are too few for a quorum, the votes of
   * all nodes in contact are sufficient without a configuration. Not necessary if the others are a quorum.
   */
  private get isUnanimous(): boolean {
    return this.allowsUnanimous && (this.phase.is === 'unanimous' || this.isBlocked);
  }

  private get isBlocked(): boolean {
    const { upConfigured, upCount } = this.nodes;
    // A first list needs a majority of its own, for which the votes of other nodes are of no use.
    if (this.nodes.returned.some((incarnation) => hasSeat(this.seats, incarnation))) return true;
    return upConfigured < upCount && upConfigured < majority(this.expected);
  }

  private get allowsUnanimous(): boolean {
    return this.isLeaderless && this.nodes.behindPartition < majority(this.size);
  }

  /** Number of nodes that this node knows itself. */
  private get counted(): number {
    return Math.max(this.size, this.nodes.configured);
  }

  private cameUp(incarnation: Incarnation): void {
    this.nodes.cameUp(incarnation);
    // While the number of nodes does not exceed the size, a new node replaces one that is gone.
    if (this.phase.is === 'plain' && !this.nodes.isRemoved(incarnation))
      this.nodes.absent.keepLast(Math.max(0, this.size - this.nodes.upConfigured));
  }

  private nextToRemove(now: number): Incarnation | undefined {
    const { nodes } = this;
    const lost = nodes.absent.longLost(this.outlastLeaseMs, now);
    // A voter may miss a node that is removed already. It adopts that again only with a new version.
    return lost ?? this.reports.listAbsentNodes().find((absent) => !nodes.isUp(absent));
  }

  private removeNode(incarnation: Incarnation): void {
    this.change('removed');
    this.nodes.remove(incarnation);
    this.reports.noteRemoval(incarnation);
  }

  private adopt({ token, step, nodes, unanimous, ...configuration }: VoterConfiguration): void {
    if (!isNewer({ token, step }, this.version)) return;
    // A unanimous vote includes all nodes in contact.
    const removed = configuration.removed.filter(
      (incarnation) => !(unanimous && this.nodes.isUp(incarnation)),
    );
    const addedBack = this.nodes.removed.filter((incarnation) => !removed.includes(incarnation));
    for (const incarnation of addedBack) this.nodes.addBack(incarnation);
    for (const incarnation of removed) this.nodes.remove(incarnation);
    for (const incarnation of addedBack) {
      // Nodes in contact with these have added them back. The configuration contains their number. They
      // must connect here, too, or the configuration was forged (W7).
      const isMissing = this.nodes.configured < nodes;
      if (isMissing && !this.nodes.isUp(incarnation))
        this.nodes.absent.addedBack(incarnation, this.lastAt, this.lastAt + ADDED_BACK_MS);
    }
    this.setVersion({ token, step });
    this.change(unanimous ? 'unanimous' : 'replaced');
    this.review();
  }

  /** Puts nodes that have returned back into the configuration. */
  private addBackReturned(): void {
    for (const incarnation of this.nodes.returned) this.nodes.addBack(incarnation);
    this.change('unanimous');
  }

  private setVersion(version: Version): void {
    this.version = version;
    this.isGranted = false;
  }

  private review(): void {
    this.change(this.counted > this.size ? 'exceeds' : 'fits');
  }

  private change(what: ConfigurationEvent): void {
    const next = NEXT_PHASE[this.phase.is][what];
    if (next === this.phase.is) return;
    this.phase = next === 'lowering' ? { is: next, from: this.expected } : { is: next };
  }
}
