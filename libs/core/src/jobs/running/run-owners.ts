/**
 * How long the runs of one method are left to an owner that is not up (C10). A process that blocks its event loop sends an engine no
 * heartbeat. Its run would block the next node too, so it is awaited while its connection may be open. An open connection does not prove
 * that the process lives, so the wait has a limit.
 */
import { isUp, mayStandIn, type StoredRun, type JobOffer } from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import type { Cluster } from '../../membership/cluster.js';
import type { LocalNode } from '../../node/local-node.js';

/** Longest wait for an owner that may be blocked, from when it is missed, in milliseconds. It outlasts a block of a minute. */
export const BLOCK_MS = 70_000;
/** Minimum interval of the questions about one owner, in milliseconds. */
const ASK_MS = 2_000;
/** A wait is announced for so long, in milliseconds. The runner may change just when the wait ends. */
const SHARE_MS = BLOCK_MS + 20_000;
/** Time for a mesh to open its broken links again, in milliseconds. Its members suspect each other sooner if their dials fail. */
const RELINK_MS = 1_000;
const MISSING_MAX = 1_024;

export interface OwnerParts {
  readonly cluster: Cluster;
  readonly node: Pick<LocalNode, 'running'>;
  readonly runtime: Runtime;
}

export interface OwnerListener {
  /** Called once when the wait for this node begins. */
  awaited(node: string): void;
  /** The process of an owner has ended. */
  gone(): void;
}

interface Absence {
  since: number;
  askAt: number;
  /** With `adopted`, another node has begun the wait, and this one has not asked the engine yet. */
  state: 'unknown' | 'adopted' | 'awaited' | 'gone';
}

interface NodeCounts {
  /** The view of the cluster from which the counts come. */
  readonly view: object | undefined;
  readonly up: number;
  readonly trusted: number;
}

export class RunOwners {
  private readonly missing = new Map<string, Absence>();
  private counted: NodeCounts | undefined;

  constructor(
    private readonly parts: OwnerParts,
    private readonly listener: OwnerListener,
  ) {}

  /** Only an engine takes a blocked node for down, so a mesh has no such waits to share. */
  get awaitsBlocks(): boolean {
    return this.parts.node.running?.plane.mayBeBlocked !== undefined;
  }

  /** Whether the owner may still work on its run. A missing owner is awaited for at least `leastMs`. */
  mayWork(owner: string, run: StoredRun, leastMs: number): boolean {
    const { nodes } = this.parts.cluster;
    const known = nodes.find(({ incarnation }) => incarnation === owner);
    const plane = this.parts.node.running?.plane;
    if ((known !== undefined && isUp(known)) || plane?.isReportedEarly?.(owner)) {
      this.missing.delete(owner);
      return true;
    }
    const now = this.parts.runtime.mono();
    const absence = this.missing.get(owner) ?? this.noteAbsence(owner, now, 'unknown');
    // A view that lacks the owner may be outdated, and still show the process that had its name before.
    const hasStopped =
      known?.status === 'left' ||
      plane?.hasEnded?.(owner) === true ||
      run.leavingOwner === owner ||
      nodes.some(
        (node) =>
          node.name === run.node && isUp(node) && (known !== undefined || node.startedAt >= run.startedAt),
      );
    const isAwaited = !hasStopped && now < absence.since + BLOCK_MS && this.mayBeBlocked(owner, run, absence);
    return isAwaited || now < absence.since + leastMs;
  }

  /** Adopts the waits that other nodes announce, and returns those that this node must announce. Durations need no common clock. */
  shareWaits(offers: readonly JobOffer[]): JobOffer['awaitedMs'] {
    const now = this.parts.runtime.mono();
    // The shortest wait counts, because a node with a longer one may have missed a return of the owner.
    const announced = offers
      .flatMap(({ awaitedMs }) => Object.entries(awaitedMs ?? {}))
      .filter(([, ms]) => ms >= 0)
      .sort(([, one], [, other]) => one - other);
    if (announced.length === 0 && this.missing.size === 0) return undefined;
    const { nodes } = this.parts.cluster;
    for (const [owner, ms] of announced) {
      const absence = this.missing.get(owner) ?? this.noteAbsence(owner, now - ms, 'adopted');
      // A node that has joined after the owner's end may find the run before the offers.
      if (!nodes.some(({ incarnation }) => incarnation === owner))
        absence.since = Math.min(absence.since, now - ms);
    }
    for (const node of nodes) if (isUp(node)) this.missing.delete(node.incarnation);
    const waits = [...this.missing]
      .filter(
        ([, { state, since }]) => (state === 'adopted' || state === 'awaited') && now < since + SHARE_MS,
      )
      .map(([owner, { since }]) => [owner, Math.floor((now - since) / ASK_MS) * ASK_MS] as const);
    return waits.length > 0 ? Object.fromEntries(waits) : undefined;
  }

  /** Whether this node may own runs without a lease. It may not if it is cut off, because the majority would repeat them (C9). */
  reachesQuorum(): boolean {
    return mayStandIn(this.parts.cluster, this.countNodes().trusted);
  }

  /**
   * Returns a function that judges the quorum of a current run. With disks, a node lacks its quorum as soon as its links close. The others
   * take a run over only from a member that is down, so the quorum is merely `doubted` until membership misses a node here (C20).
   */
  watchQuorum(): () => 'reached' | 'doubted' | 'lost' {
    const { cluster, runtime } = this.parts;
    let reached = this.countNodes();
    let reachedAt = runtime.mono();
    return () => {
      const counts = this.countNodes();
      if (this.reachesQuorum()) {
        reached = counts;
        reachedAt = runtime.mono();
        return 'reached';
      }
      const missesNode = !cluster.hasJoined || counts.up < reached.up || counts.trusted < reached.trusted;
      return missesNode || runtime.mono() >= reachedAt + RELINK_MS ? 'lost' : 'doubted';
    };
  }

  countUp(): number {
    return this.countNodes().up;
  }

  private noteAbsence(owner: string, since: number, state: Absence['state']): Absence {
    if (this.missing.size > MISSING_MAX) this.missing.clear();
    const absence = { since, askAt: since, state };
    this.missing.set(owner, absence);
    return absence;
  }

  /** Each run asks several times, and its cost must not grow with the cluster. */
  private countNodes(): NodeCounts {
    const { cluster, node } = this.parts;
    const view = cluster.hasJoined ? node.running?.plane.view() : undefined;
    if (view !== undefined && view === this.counted?.view) return this.counted;
    const up = cluster.nodes.filter(isUp);
    const trusted = up.filter(({ role, status }) => role === 'member' && status !== 'suspect');
    return (this.counted = { view, up: up.length, trusted: trusted.length });
  }

  private mayBeBlocked(owner: string, run: StoredRun, absence: Absence): boolean {
    const { node, runtime } = this.parts;
    const plane = node.running?.plane;
    if (plane?.mayBeBlocked === undefined || absence.state === 'gone') return false;
    if (runtime.mono() < absence.askAt) return true;
    absence.askAt = runtime.mono() + ASK_MS;
    void plane.mayBeBlocked(owner).then((mayBe) => {
      if (absence.state === 'gone') return;
      if (mayBe && absence.state !== 'awaited') this.listener.awaited(run.node);
      absence.state = mayBe ? 'awaited' : 'gone';
      if (!mayBe) this.listener.gone();
    });
    return true;
  }
}
