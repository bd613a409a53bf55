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
  type KeptList,
  type Proposal,
  type Register,
  type RegisterMachine,
  type RegisterOperation,
  type RegisterOutcome,
  type SeatWish,
  type Voting,
} from '@nest-cluster/protocol';
import { RegisterDriver, type RegisterNews } from './register-driver.js';
import type { MachineLife, PlaneMachine } from '../data-plane/plane-machine.js';

type Changed = Extract<RegisterNews, { readonly type: 'changed' }>;

/** A call that waits for its outcome. */
interface Call {
  readonly operation: RegisterOperation;
  settle(outcome: RegisterOutcome): void;
  stop(error: ClusterError): void;
}

/** News about the registers as a whole. */
type News = Exclude<RegisterNews, { readonly type: 'changed' | 'answered' | 'prepare' | 'compared' }>;

export class Registers implements PlaneMachine {
  /** Called for each change on this node, by the first part of the key. */
  readonly listeners = new Map<string, (change: Changed) => void>();
  private readonly subscribers: ((news: News) => void)[] = [];
  private readonly calls = new TransientMap<number, Call>();
  private life: { readonly machine: RegisterMachine; readonly driver: RegisterDriver } | undefined;
  private hasEndedWaits = false;
  private isGettingReadyToLeave = false;
  private hasLeader = false;
  private lastId = 0;

  subscribe(subscriber: (news: News) => void): void {
    this.subscribers.push(subscriber);
  }

  start({ self, links, voters, list, leads, runtime, prepareStore, failed }: MachineLife): void {
    const machine = createRegisters({
      self,
      options: REGISTER_DEFAULTS,
      leads,
      ...(voters && { voters }),
      list,
    });
    const driver = new RegisterDriver(
      machine,
      links,
      {
        carryOut: (news) => (news.type === 'prepare' ? prepareStore(news.proposal) : this.carryOut(news)),
        failed,
      },
      runtime,
    );
    this.life = { machine, driver };
    this.hasEndedWaits = false;
    this.isGettingReadyToLeave = false;
  }

  /** This node is in the cluster. */
  get isRunning(): boolean {
    return this.life !== undefined;
  }

  /** This node is about to leave, so it must not get further locks (X3). */
  get isLeaving(): boolean {
    return this.hasEndedWaits;
  }

  /** This node gets ready to leave, so it takes only free locks. */
  get takesOnlyFreeLocks(): boolean {
    return this.isGettingReadyToLeave;
  }

  /**
   * Rejects the calls that wait for a lock with `CLUSTER_STOPPED`, and without a leader all calls. Open requests may be waiting for
   * them, and Nest waits for open requests (N6).
   */
  prepareToLeave(): void {
    this.isGettingReadyToLeave = true;
    const { hasLeader } = this;
    this.reject((operation) => !hasLeader || (waits(operation) && operation.key.startsWith('lock:')));
  }

  /** Rejects all writes that wait for another register to be deleted with `CLUSTER_STOPPED`, because this node leaves. */
  endWaits(): void {
    this.hasEndedWaits = true;
    this.reject(waits);
  }

  private reject(ends: (operation: RegisterOperation) => boolean): void {
    for (const [id, call] of this.calls) {
      if (!ends(call.operation)) continue;
      this.cancel(id);
      call.stop(new ClusterError('CLUSTER_STOPPED', 'this node leaves the cluster'));
    }
  }

  /** Reports the leader and its token; undefined when none is known. */
  leaderKnown(leader: Incarnation | undefined, token: number): void {
    this.hasLeader = leader !== undefined;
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

  storePrepared(proposal: Proposal): void {
    this.life?.driver.feed({ type: 'prepared', proposal });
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
    const error = new ClusterError('CLUSTER_STOPPED', `${why}; the operation may have been executed`);
    for (const [id, call] of this.calls) {
      this.calls.delete(id);
      call.stop(error);
    }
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

  /** Number of writes that wait at this node as the leader, by register. */
  waiting(): ReadonlyMap<string, number> {
    return this.life?.machine.waiting() ?? new Map<string, number>();
  }

  /** Rejects only if the node stops, or if `signal` aborts. */
  call(operation: RegisterOperation, timeoutMs: number, signal?: AbortSignal): Promise<RegisterOutcome> {
    const { life } = this;
    if (life === undefined) throw new ClusterError('CLUSTER_NOT_STARTED', 'this node is not in the cluster');
    signal?.throwIfAborted();
    const id = ++this.lastId;
    return new Promise((resolve, reject) => {
      const aborted = (): void => {
        this.cancel(id);
        reject(signal?.reason as Error);
      };
      const ended = (): void => signal?.removeEventListener('abort', aborted);
      this.calls.set(id, {
        operation,
        settle: (outcome) => {
          ended();
          resolve(outcome);
        },
        stop: (error) => {
          ended();
          reject(error);
        },
      });
      signal?.addEventListener('abort', aborted, { once: true });
      life.driver.feed({ type: 'call', id, operation, timeoutMs });
    });
  }

  /** The operation may have been executed already. */
  private cancel(id: number): void {
    this.calls.delete(id);
    this.life?.driver.feed({ type: 'cancel', id });
  }

  private carryOut(news: Exclude<RegisterNews, { readonly type: 'prepare' }>): void {
    if (news.type === 'changed') {
      const { key } = news.change;
      return this.listeners.get(key.slice(0, key.indexOf(':')))?.(news);
    }
    if (news.type === 'compared') return;
    if (news.type !== 'answered') return this.subscribers.forEach((subscriber) => subscriber(news));
    const call = this.calls.get(news.id);
    this.calls.delete(news.id);
    call?.settle(news.outcome);
  }
}

/** A write that the leader executes when another register has been deleted. */
function waits(operation: RegisterOperation): boolean {
  return operation.type === 'write' && operation.waitMs > 0;
}
