/**
 * Reads the wall clocks of other nodes for the times of jobs and of the store, and warns when one differs from this node's (N7).
 * Assumes that a quick reply took half of the round trip (Cristian 1989).
 */
import { Inject, Injectable } from '@nestjs/common';
import { bySeniority, isUp, type Instant, type NodeInfo } from '@nest-cluster/protocol';
import type { Subscription } from 'rxjs';
import type { TopicHandler } from '../channels/bus/topic-handlers.js';
import { untilAborted } from '../support/abort.js';
import type { ControlPlane } from '../backend/control-plane.js';
import { inBackground, NODE_RUNTIME, onGrid, type Cancel, type Runtime } from '../support/runtime.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import { ClusterClock } from './cluster-clock.js';
import { PEERS_MAX, StoreClock } from './store-clock.js';
import { OWN_BUS, RUNTIME } from '../node/tokens.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';

/** Answers the clock queries of other nodes. */
const CLOCK_QUERY: Omit<TopicHandler, 'handle'> = {
  topic: 'nest-cluster:clock',
  concurrency: 1,
  failed: () => undefined,
  overflowed: () => undefined,
};
/** Interval of the queries, in milliseconds. */
const ASK_MS = 10_000;
/** The same while this node does not know the clocks of all others. Scheduled jobs need them. */
const FIRST_ASK_MS = 1_000;
/** Further clocks are learned at the slow interval, so a large cluster does not start with a query between each two nodes. */
const CLOCKS_ENOUGH = 4;

/** The same while calls wait for the time of the store. */
const URGENT_MS = 50;

/** Stands for the engine among the incarnations. */
const ENGINE = 'engine';

/** Differences at which the warning starts and ends, in milliseconds. */
const PARTED_MS = 1_000;
const EQUAL_MS = 500;

/** Resolves with the clock of the engine in milliseconds since 1970, or with undefined if it has none. */
type ReadClock = (signal: AbortSignal) => Promise<number | undefined>;

/** The parts of `ClusterBus` that the watch uses. */
interface AskingBus {
  readonly internals: { readonly handlers: Pick<ClusterBus['internals']['handlers'], 'add'> };
  request(target: string, topic: string, withStoreTime: true): Promise<unknown>;
}

@Injectable()
export class ClockWatch {
  private cancel: Cancel | undefined;
  private questions: Subscription | undefined;
  private cancelUrgent: Cancel | undefined;
  /** The nodes whose answers the store waits for. */
  private readonly awaited = new Set<string>();
  private asked = 0;
  private readEngine: ReadClock | undefined;
  /** Monotonic time of the next query if all clocks are known. */
  private nextAt = 0;

  constructor(
    @Inject(OWN_BUS) private readonly bus: AskingBus,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(StoreClock) private readonly storeClock: StoreClock,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    bus.internals.handlers.add({ ...CLOCK_QUERY, handle: () => [runtime.wall(), storeClock.runtime.wall()] });
  }

  start(plane: Pick<ControlPlane, 'view'>, readEngine?: ReadClock): void {
    this.stop();
    this.readEngine = readEngine;
    this.cancel = onGrid(FIRST_ASK_MS, () => this.askDue(plane), inBackground(this.runtime));
    this.questions = this.storeClock.questions.subscribe(() => this.askUrgently(plane));
    this.askUrgently(plane);
  }

  stop(): void {
    this.cancel?.();
    this.cancelUrgent?.();
    this.questions?.unsubscribe();
    this.warnings.clearAll('CLUSTER_CLOCKS_DIFFER');
  }

  private askDue(plane: Pick<ControlPlane, 'view'>): void {
    this.storeClock.checkForStep();
    // Other checks report a node that does not answer.
    for (const other of this.due(plane)) this.ask(other, plane).catch(() => undefined);
  }

  private askUrgently(plane: Pick<ControlPlane, 'view'>): void {
    const { storeClock, awaited } = this;
    this.cancelUrgent?.();
    if (!storeClock.isAsking || storeClock.followsEngine) return;
    const others = othersOf(plane);
    const { self, members, state } = plane.view();
    // On an engine, a step of the clock makes all nodes suspect for a moment.
    const mayReturn =
      storeClock.isKnown && members.some((each) => each.node.incarnation !== self.incarnation && isUp(each));
    // A node that has not joined yet does not know whether it is alone.
    if (others.length === 0 && !mayReturn && state !== 'red') return storeClock.settle();
    for (const other of others) {
      const { incarnation } = other;
      if (awaited.size >= PEERS_MAX || awaited.has(incarnation) || storeClock.hasRead(incarnation)) continue;
      awaited.add(incarnation);
      void this.ask(other, plane)
        .catch(() => undefined)
        .then(() => awaited.delete(incarnation));
    }
    this.cancelUrgent = this.runtime.background(URGENT_MS, () => this.askUrgently(plane));
  }

  /** The nodes to ask now: two, because one wrong clock is noticed among three. */
  private due(plane: Pick<ControlPlane, 'view'>): readonly NodeInfo[] {
    const others = othersOf(plane);
    const unknown = others.filter(({ incarnation }) => !this.clock.knows(incarnation));
    const now = this.runtime.mono();
    const knowsEnough = unknown.length === 0 || others.length - unknown.length >= CLOCKS_ENOUGH;
    if (knowsEnough && now < this.nextAt) return [];
    this.nextAt = now + ASK_MS;
    const candidates = unknown.length === 0 ? others : unknown;
    const from = candidates.length > 0 ? this.asked % candidates.length : 0;
    this.asked += 2;
    return [...candidates.slice(from), ...candidates.slice(0, from)].slice(0, 2);
  }

  private async ask(node: NodeInfo, plane: Pick<ControlPlane, 'view'>): Promise<void> {
    const { name, incarnation } = node;
    const sentAt = this.runtime.mono();
    this.clock.noteQuestion(sentAt);
    // A node of 0.9.0 answers with both times only if the body is true.
    const [theirs, storeTime] = [await this.bus.request(name, CLOCK_QUERY.topic, true)].flat();
    const answered = this.runtime.clocks();
    const wayMs = (answered.mono - sentAt) / 2;
    if (!isTime(theirs) || !isTime(storeTime)) return;
    const aheadMs = theirs + wayMs - answered.wall;
    const others = othersOf(plane).map((other): string => other.incarnation);
    const present = new Set(others);
    const seniorTime = bySeniority(node, plane.view().self) < 0 ? storeTime : undefined;
    this.storeClock.learnPeer(
      incarnation,
      { wall: theirs, sentAt, answeredAt: answered.mono },
      seniorTime,
      present,
    );
    // Two clocks cannot outvote a wrong one. The engine is asked only then, so that idle nodes cost it nothing.
    if (others.length === 1 && Math.abs(aheadMs) >= EQUAL_MS && (await this.learnEngine(present)))
      present.add(ENGINE);
    this.learn(incarnation, theirs, wayMs, answered, present);
    const isThere = (): boolean =>
      plane.view().members.some((member) => member.node.incarnation === incarnation && isUp(member));
    this.compare(name, aheadMs, wayMs, isThere);
  }

  private async learnEngine(present: ReadonlySet<string>): Promise<boolean> {
    const sentAt = this.runtime.mono();
    const request = new AbortController();
    const cancel = this.runtime.background(FIRST_ASK_MS, () => request.abort());
    const reading = this.readEngine?.(request.signal);
    const wall = reading && (await untilAborted(reading, request.signal).catch(() => undefined));
    cancel();
    const answered = this.runtime.clocks();
    if (wall !== undefined) this.learn(ENGINE, wall, (answered.mono - sentAt) / 2, answered, present);
    return this.clock.knows(ENGINE);
  }

  private learn(
    who: string,
    wall: number,
    wayMs: number,
    answered: Instant,
    present: ReadonlySet<string>,
  ): void {
    // A stall may have held back only one direction. The answer then proves just that their clock is within these bounds.
    const nearest = Math.min(Math.max(this.clock.now(answered), wall), wall + 2 * wayMs);
    this.clock.learn(who, wayMs < EQUAL_MS ? wall + wayMs : nearest, present, answered);
  }

  private compare(name: string, aheadMs: number, uncertaintyMs: number, isThere: () => boolean): void {
    const apartMs = Math.abs(aheadMs) - uncertaintyMs;
    if (apartMs < EQUAL_MS) return this.warnings.clear('CLUSTER_CLOCKS_DIFFER', name);
    if (apartMs < PARTED_MS) return;
    const side = aheadMs > 0 ? 'ahead of' : 'behind';
    this.warnings.raise(
      'CLUSTER_CLOCKS_DIFFER',
      `the clock of ${name} is ${Math.round(Math.abs(aheadMs) / 1_000)} s ${side} this node's. ` +
        'The cluster can outvote one wrong clock, but the application reads it too. Synchronize both machines by NTP',
      { about: name, holds: isThere },
    );
  }
}

function isTime(value: unknown): value is number {
  return Number.isFinite(value);
}

function othersOf(plane: Pick<ControlPlane, 'view'>): readonly NodeInfo[] {
  const { self, members } = plane.view();
  return members
    .filter(({ node, status, seen }) => node.incarnation !== self.incarnation && status === 'up' && seen)
    .map(({ node }) => node);
}
