/**
 * Leadership that a unit test controls, for classes with leader-only methods. Needs neither a cluster nor
 * Nest.
 */
import { ClusterError, ClusterLeadership, type ElectionStatus } from '@nest-cluster/core';
import {
  bindLeadership,
  MainLeadership,
  unwrapLeadership,
  type LeaderAttempt,
  EventDispatcher,
} from '@nest-cluster/core/internal';

/** Initial state of the fake. */
export interface FakeLeadershipOptions {
  /** Whether it leads initially. Default true. */
  readonly leads?: boolean;
  /** Fencing token of the first term; increases by one with each term. Default 1. */
  readonly token?: number;
  /** Name of the leader while this node does not lead. Default: none. */
  readonly leader?: string;
}

type Leader = ClusterLeadership['leader'];

/** Leader work runs in the terms that the test has set. */
class FakeTerms extends MainLeadership {
  constructor(
    private readonly getFake: () => ClusterLeadership,
    private readonly leads: () => boolean,
  ) {
    super(new EventDispatcher());
  }

  override get leader(): Leader {
    return this.getFake().leader;
  }

  override attempt<Result>(work: (signal: AbortSignal, token: number) => Result): LeaderAttempt<Result> {
    const fake = this.getFake();
    return this.leads() ? { isDone: true, result: work(fake.signal, fake.token) } : { isDone: false };
  }
}

/**
 * Replaces a `ClusterLeadership`: as a constructor argument, as a provider of a testing module, or bound to
 * an instance.
 */
export class FakeLeadership extends ClusterLeadership {
  readonly #other: string | undefined;
  readonly #open = new Set<string>();
  #controller = new AbortController();
  #isLeading: boolean;
  #token: number;

  constructor({ leads = true, token = 1, leader }: FakeLeadershipOptions = {}) {
    super(
      new FakeTerms(
        () => this,
        () => this.#isLeading,
      ),
    );
    this.#isLeading = leads;
    this.#token = leads ? token : token - 1;
    this.#other = leader;
  }

  /** Starts a term with the next token. */
  lead(): void {
    if (this.#isLeading) return;
    this.#isLeading = true;
    this.#token += 1;
    this.#controller = new AbortController();
  }

  /** Ends the term; `signal` aborts. */
  lose(): void {
    this.#isLeading = false;
    this.#controller.abort(new ClusterError('CLUSTER_NOT_LEADER', 'the test took the leadership away'));
  }

  /**
   * Makes leader-only methods of this instance use this leadership, if Nest did not instantiate it. Returns
   * the instance.
   */
  bind<Instance extends object>(instance: Instance): Instance {
    bindLeadership(instance, this);
    return instance;
  }

  /** Every election by name has the same leader. */
  override election(_name: string): this {
    return this;
  }

  /** Only notes the name. No handler is called. */
  override async openElection(name: string): Promise<void> {
    await super.openElection(name);
    this.#open.add(name);
  }

  /** Forgets the name. */
  override async closeElection(name: string): Promise<void> {
    await super.closeElection(name);
    this.#open.delete(name);
  }

  /** The names that were opened, each with the leader of this fake. */
  override listOpenElections(): ElectionStatus[] {
    return [...this.#open].sort().flatMap((name) => this.peekElection(name) ?? []);
  }

  /** Undefined unless the name was opened. */
  override peekElection(name: string): ElectionStatus | undefined {
    return this.#open.has(name) ? { name, leader: this.leader, isLeader: this.#isLeading } : undefined;
  }

  override isLeader(): boolean {
    return this.#isLeading;
  }

  override get leader(): Leader {
    const name = this.#isLeading ? 'this node' : this.#other;
    return name === undefined ? null : { name, incarnation: name, token: this.#token };
  }

  override get token(): number {
    return this.#isLeading ? this.#token : 0;
  }

  override get signal(): AbortSignal {
    return this.#isLeading ? this.#controller.signal : AbortSignal.abort(unwrapLeadership(this).refusal());
  }

  override get providerName(): string {
    return 'fake';
  }

  override stepDown(): void {
    this.lose();
  }
}

/** Creates a fake that leads, unless `{ leads: false }` is given. `lead()` and `lose()` change that later. */
export function fakeLeadership(options?: FakeLeadershipOptions): FakeLeadership {
  return new FakeLeadership(options);
}
