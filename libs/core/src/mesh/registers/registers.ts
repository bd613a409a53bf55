/**
 * Linearizable registers of the cluster, as promises. They outlive an incarnation of the node: a new one takes over the state from
 * the leader.
 */
import {
  ClusterError,
  createRegisters,
  REGISTER_DEFAULTS,
  TransientMap,
  type Incarnation,
  type Comparison,
  type ComparisonGoal,
  type KeptList,
  type NodeName,
  type Proposal,
  type Register,
  type RegisterMachine,
  type RegisterOperation,
  type RegisterOutcome,
  type SeatWish,
  type Voting,
} from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import { RegisterDriver, type RegisterNews } from './register-driver.js';
import { surveySlots } from './slot-survey.js';
import type { MachineLife } from '../../channels/plane-machine.js';
import {
  callRegister,
  type Call,
  type ListedRegister,
  type RegisterListener,
  type RegisterTable,
  type SlotQuestion,
  type SlotSurvey,
} from '../../backend/membership-and-registers.js';
import type { EmbeddedRegisters } from '../../channels/embedded-registers.js';

/** News about the registers as a whole. */
type News = Exclude<
  RegisterNews,
  { readonly type: 'changed' | 'answered' | 'prepare' | 'holders' | 'compared' | 'copied' }
>;

export class Registers implements EmbeddedRegisters, RegisterTable {
  /** Called for each change on this node, by the first part of the key. */
  readonly listeners = new Map<string, RegisterListener>();
  readonly overloadCause =
    'the leader has too many conditional keys and locks, or too many calls wait; nothing was written';
  private readonly subscribers: ((news: News) => void)[] = [];
  private readonly calls = new TransientMap<number, Call>();
  private life:
    | { readonly machine: RegisterMachine; readonly driver: RegisterDriver; readonly runtime: Runtime }
    | undefined;
  private readonly comparisons = new TransientMap<number, Call<Comparison>>();
  private copied: (() => void) | undefined;
  private lastId = 0;

  subscribe(subscriber: (news: News) => void): void {
    this.subscribers.push(subscriber);
  }

  start(life: MachineLife): void {
    const { self, links, voters, list, leads, plainTime, plainCount, runtime, prepareStore, failed } = life;
    const machine = createRegisters({
      self,
      options: REGISTER_DEFAULTS,
      leads,
      ...(plainTime && { plainTime }),
      ...(plainCount && { plainCount }),
      ...(voters && { voters }),
      list,
      isClient: life.isClient,
      isUncounted: life.isUncounted === true,
    });
    const driver = new RegisterDriver(
      machine,
      links,
      {
        carryOut: (news) => {
          if (news.type === 'evidence') life.awaitHolders?.(news);
          if (news.type === 'prepare') prepareStore(news.proposal);
          else if (news.type === 'holders') life.awaitHolders?.(news);
          else this.carryOut(news);
        },
        failed,
      },
      life.time?.runtime ?? runtime,
    );
    this.life = { machine, driver, runtime };
    if (life.disk) driver.load(life.disk, life.time);
  }

  /** This node is in the cluster. */
  get isRunning(): boolean {
    return this.life !== undefined;
  }

  get version(): number {
    return this.life?.machine.position?.version ?? 0;
  }

  hasCopied(token: number): boolean {
    return this.version >= token;
  }

  /** A grant says nothing about the plain entries of the store. */
  hasEarlierWrites(): boolean {
    return false;
  }

  get gaps(): number | undefined {
    return this.life?.machine.gaps;
  }

  /** Ends all pending calls with `CLUSTER_STOPPED`. */
  abandon(why: string): void {
    const error = new ClusterError('CLUSTER_STOPPED', `${why}; the operation may have been executed`);
    for (const [id, call] of [...this.calls, ...this.comparisons]) {
      this.comparisons.delete(id);
      this.cancel(id);
      call.stop(error);
    }
  }

  /** Reports the leader and its token; undefined when none is known. */
  leaderKnown(leader: Incarnation | undefined, token: number): void {
    this.life?.driver.leads(leader, token);
  }

  counted(needed: number, voters: number, voting?: Voting): void {
    this.life?.driver.counted(needed, voters, voting);
  }

  /** Reports the list of voters that another system keeps. */
  listed(kept: KeptList): void {
    this.life?.driver.feed({ type: 'listed', kept });
  }

  storeReady(): void {
    this.wishSeat('now');
  }

  /** Calls back when this incarnation has the conditional entries of the store (S7). */
  awaitCopy(copied: () => void): void {
    this.copied = copied;
    this.life?.driver.feed({ type: 'awaitCopy' });
  }

  storePrepared(proposal: Proposal): void {
    this.life?.driver.feed({ type: 'prepared', proposal });
  }

  /** The directories of these voters are lost (V8). */
  waive(names: readonly string[]): void {
    this.life?.driver.feed({ type: 'waive', names: names as readonly NodeName[] });
  }

  wishSeat(wish: SeatWish): void {
    this.life?.driver.feed({ type: 'seat', wish });
  }

  /** Rejects all pending calls with `CLUSTER_STOPPED`. */
  stop(why: string): void {
    const { life } = this;
    this.life = undefined;
    life?.driver.end();
    if (life)
      this.carryOut({ type: 'status', status: { isReady: false, isStalled: false, isNeeded: false } });
    for (const [key, previous] of life?.machine.registers ?? [])
      this.carryOut({ type: 'changed', change: { key, register: undefined }, previous });
    this.abandon(why);
  }

  /** Ends all reports, because the application closes. */
  close(): void {
    this.listeners.clear();
  }

  /** The register on this node. It may be older than that of the leader. */
  peek(key: string): Register | undefined {
    return this.life?.machine.registers.get(key);
  }

  /** The registers on this node whose key has this first part. */
  *entries(space: string): IterableIterator<readonly [string, Register]> {
    const start = `${space}:`;
    for (const [key, register] of this.life?.machine.registers ?? [])
      if (key.startsWith(start)) yield [key.slice(start.length), register];
  }

  /** The result may be read over several turns. */
  async listAll(space: string): Promise<Iterable<ListedRegister>> {
    return this.describeAll(space);
  }

  /** Number of writes that wait at this node as the leader, by register. */
  waiting(): ReadonlyMap<string, number> {
    return this.life?.machine.waiting() ?? new Map<string, number>();
  }

  /** Monotonic time of the last write of an entry or a lock. It may be too late, but never too early. */
  writtenAt(key: string): number | undefined {
    return this.life?.machine.writtenAt(key);
  }

  isMoving(key: string): boolean {
    return this.life?.machine.isMoving(key) === true;
  }

  announceMove(key: string): void {
    this.life?.driver.feed({ type: 'announceMove', key });
  }

  nameOf(node: Incarnation): string | undefined {
    return this.life?.machine.nameOf(node);
  }

  /** Rejects only if the node stops, or if `signal` aborts. */
  call(operation: RegisterOperation, timeoutMs: number, signal?: AbortSignal): Promise<RegisterOutcome> {
    return callRegister(this, operation, timeoutMs, signal);
  }

  /** Returns the id of the call, which may have been settled already. */
  begin(operation: RegisterOperation, timeoutMs: number, call: Call): number {
    const id = ++this.lastId;
    if (this.life === undefined)
      throw new ClusterError('CLUSTER_NOT_STARTED', 'this node is not in the cluster');
    this.calls.set(id, call);
    this.life.driver.feed({ type: 'call', id, operation, timeoutMs });
    return id;
  }

  compare(key: string, goal: ComparisonGoal, timeoutMs: number): Promise<Comparison> {
    const id = ++this.lastId;
    return new Promise((settle, stop) => {
      if (this.life === undefined)
        return stop(new ClusterError('CLUSTER_STOPPED', 'this node has left the cluster'));
      this.comparisons.set(id, { settle, stop });
      this.life.driver.feed({ type: 'compare', id, key, goal, timeoutMs });
    });
  }

  /** The operation may have been executed already. */
  cancel(id: number): void {
    if (this.calls.get(id) === undefined) return;
    this.calls.delete(id);
    this.life?.driver.feed({ type: 'cancel', id });
  }

  surveySlots(question: SlotQuestion): Promise<SlotSurvey> {
    return surveySlots(this, question);
  }

  /** Only the leader knows that. */
  isUnexecuted(): boolean {
    return false;
  }

  private *describeAll(space: string): IterableIterator<ListedRegister> {
    for (const [key, register] of this.entries(space)) {
      const now = this.life?.runtime.mono() ?? 0;
      yield { key, register, ageMs: Math.round(now - (this.writtenAt(`${space}:${key}`) ?? now)) };
    }
  }

  private carryOut(news: Exclude<RegisterNews, { readonly type: 'prepare' | 'holders' }>): void {
    if (news.type === 'changed') {
      const { key } = news.change;
      return this.listeners.get(key.slice(0, key.indexOf(':')))?.(news);
    }
    if (news.type === 'copied') return this.copied?.();
    if (news.type === 'compared') {
      this.comparisons.get(news.id)?.settle(news);
      return this.comparisons.delete(news.id);
    }
    if (news.type !== 'answered') return this.subscribers.forEach((subscriber) => subscriber(news));
    const call = this.calls.get(news.id);
    this.calls.delete(news.id);
    call?.settle(news.outcome);
  }
}
