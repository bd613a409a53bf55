/** Clients that read and write a few registers with conditions. Their histories must be linearizable (K1, K2), with each write once (K5). */
import type { Condition, Random, RegisterOperation, RegisterOutcome } from '@nest-cluster/protocol';
import type { World } from '../world.js';
import { contradictionIn, type Observed } from './linearizability.js';
import type { RegisterImplementation } from './register-implementation.js';
import type { RegisterNode } from './register-node.js';

type Client = Pick<RegisterNode, 'name' | 'process' | 'call' | 'ended'>;

const KEYS = 4;
/** Time limit of a read after all faults have ended, in milliseconds. It may take longer while links still carry late frames. */
const SERVED_MS = 15_000;

interface Seen {
  readonly revision: number;
  readonly text: string;
}

interface Entry {
  observed: Observed;
}

export class RegisterClients {
  private readonly histories = new Map<string, Entry[]>();
  /** The last content that each node saw. */
  private readonly seen = new Map<string, Seen | undefined>();
  /** Values that any replica has had. */
  private readonly written = new Set<string>();
  /** A majority has lost its state since the phase began. */
  private hasLost = false;
  private phase = 0;
  private count = 0;
  private unread = 0;

  constructor(
    private readonly world: World,
    private readonly random: Random,
    private readonly implementation: RegisterImplementation,
    private readonly isLate: () => boolean,
  ) {}

  get isReached(): boolean {
    return this.unread === 0;
  }

  startPhase(): void {
    this.phase++;
    this.histories.clear();
    this.seen.clear();
    this.written.clear();
    this.hasLost = false;
  }

  mayLose(): void {
    this.hasLost = true;
  }

  act(node: Client): void {
    const key = `${this.phase}.${Math.floor(this.random() * KEYS)}`;
    const dice = this.random();
    const last = this.seen.get(`${node.process.info.incarnation} ${key}`);
    const condition: Condition =
      this.random() < 0.3
        ? { type: 'none' }
        : last === undefined
          ? { type: 'absent' }
          : { type: 'revision', revision: last.revision };
    const expected =
      condition.type === 'none' ? undefined : condition.type === 'absent' ? null : (last?.text ?? null);
    if (dice < 0.3) this.call(node, { type: 'read', key });
    else if (dice < 0.45 && condition.type !== 'absent')
      this.call(node, { type: 'delete', key, condition }, expected);
    else {
      const value = this.implementation.valueOf(`v${++this.count}`);
      const operation = {
        type: 'write',
        key,
        value,
        condition,
        ttlMs: 0,
        waitMs: 0,
        isUnique: false,
      } as const;
      this.call(node, operation, expected);
    }
  }

  /** Each value is written by one call, so it must never replace itself, or a value that has replaced it (K5). */
  watch(node: RegisterNode): void {
    const past = new Map<string, Set<string>>();
    node.listeners.push((key, register, receipt) => {
      if (!this.histories.has(key)) return;
      // A copy of the state may have undone changes that no quorum had.
      const values = (receipt && past.get(key)) ?? new Set<string>();
      past.set(key, values);
      if (register === undefined) return values.clear();
      if (values.has(register.value) && !this.hasLost)
        this.world.violate('K5', `${this.implementation.textOf(register.value)} was written to ${key} twice`);
      values.add(register.value);
      this.written.add(register.value);
    });
  }

  /** The process has ended. Its calls get no answer. */
  ended(node: Client): void {
    for (const key of this.seen.keys())
      if (key.startsWith(node.process.info.incarnation)) this.seen.delete(key);
  }

  /** Every node can read soon, and all answers fit together. */
  healed(nodes: readonly Client[]): void {
    const { scheduler } = this.world;
    const { phase } = this;
    for (const node of nodes) {
      for (let key = 0; key < KEYS; key++) this.readAfterHeal(node, `${phase}.${key}`, scheduler.now);
    }
  }

  private readAfterHeal(node: Client, key: string, since: number): void {
    this.unread++;
    const attempt = (): void => {
      if (node.ended) return this.wasRead();
      const done = this.call(node, { type: 'read', key }, undefined, (outcome) => {
        if (outcome.type === 'done') return this.wasRead();
        if (this.world.scheduler.now - since > SERVED_MS && !this.isLate())
          return this.world.violate(
            'K1',
            `${node.name} cannot read ${SERVED_MS} ms after all faults have ended`,
          );
        this.world.scheduler.in(100, attempt);
      });
      // Its process ended without an answer.
      this.world.scheduler.in(SERVED_MS, () => {
        if (!done.isDone && node.ended) this.wasRead();
        done.isDone = true;
      });
    };
    attempt();
  }

  private wasRead(): void {
    if (--this.unread > 0 || this.hasLost) return;
    for (const [key, entries] of this.histories) {
      const contradiction = contradictionIn(entries.map(({ observed }) => observed));
      if (contradiction !== undefined)
        this.world.violate('K1', `${key} is not linearizable: ${contradiction}`);
    }
  }

  private call(
    node: Client,
    operation: RegisterOperation,
    expected?: string | null,
    settled?: (outcome: RegisterOutcome) => void,
  ): { isDone: boolean } {
    const { key } = operation;
    const { scheduler } = this.world;
    const history = this.histories.get(key) ?? [];
    this.histories.set(key, history);
    const kind = operation.type === 'renew' ? 'read' : operation.type;
    const value = operation.type === 'write' ? this.implementation.textOf(operation.value) : undefined;
    const called: Observed = {
      calledAt: scheduler.now,
      kind,
      ...(value !== undefined && { value }),
      ...(expected !== undefined && { expected }),
    };
    const entry: Entry = { observed: called };
    history.push(entry);
    const state = { isDone: false };
    node.call(operation, (outcome) => {
      if (state.isDone) return;
      state.isDone = true;
      if (outcome.type === 'refused') history.splice(history.indexOf(entry), 1);
      if (outcome.type === 'refused' && operation.type === 'write' && this.written.has(operation.value))
        this.world.violate('K2', `${value} was written to ${key}, and its call was refused`);
      if (outcome.type === 'done' || outcome.type === 'conflict') {
        const found = outcome.register && this.implementation.textOf(outcome.register.value);
        const { type, version, register } = outcome;
        const answer = {
          at: scheduler.now,
          version,
          isConflict: type === 'conflict',
          found: found ?? null,
          revision: register?.revision ?? 0,
        };
        entry.observed = { ...called, answer };
        const seen = outcome.register && { revision: outcome.register.revision, text: found ?? '' };
        this.seen.set(`${node.process.info.incarnation} ${key}`, seen);
      }
      settled?.(outcome);
    });
    return state;
  }
}
