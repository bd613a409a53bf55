/** The elections by name of one simulated process: the real state machine and driver on the virtual main thread. */
import { electionRegisters, MachineDriver } from '@nest-cluster/core/internal';
import {
  ELECTIONS,
  SESSIONS,
  type createElections,
  type ElectionEffect,
  type ElectionInput,
  type ElectionMachine,
  type ElectionOutcome,
  type OpenRole,
  type Random,
  type Register,
} from '@nest-cluster/protocol';
import type { RegisterNode } from './register-node.js';

/** Probability that work ends late after the end of its term, and the maximum time for it in milliseconds. */
const LATE_WORK = 0.2;
const LATE_MS = 3_000;
const SOON_MS = 20;
const REBALANCE_MS = 3_000;

export interface ElectionAround {
  readonly createElections: typeof createElections;
  readonly names: readonly string[];
  readonly ttlMs: number;
  readonly random: Random;
  /** Set if elections are opened. */
  readonly rank: ((election: string) => number | undefined) | undefined;
  acquired(node: ElectionNode, election: string, token: number): void;
  violation(rule: string, what: string): void;
}

export class ElectionNode {
  readonly machine: ElectionMachine;
  private readonly driver: MachineDriver<ElectionInput, ElectionEffect>;
  /** Terms whose work has not ended. */
  private readonly working = new Set<string>();
  private isLeaving = false;

  constructor(
    readonly node: RegisterNode,
    private readonly around: ElectionAround,
  ) {
    const { info, process } = node;
    this.machine = around.createElections({
      self: info,
      isCandidate: true,
      ttlMs: around.ttlMs,
      rebalanceAfterMs: REBALANCE_MS,
      isAlone: () => process.view().quorum === 1,
      ...(around.rank && {
        rank: around.rank,
        findTerm: () => {
          const { leader } = process.view();
          return leader ? `${leader.token} ${leader.node.incarnation}` : undefined;
        },
      }),
    });
    this.driver = new MachineDriver(
      this.machine,
      {
        carryOut: (effect) => this.carryOut(effect),
        failed: (error) => around.violation('throws', error.stack ?? error.message),
      },
      process.main.thread,
    );
    node.listeners.push((key, register) => this.changed(key, register));
    for (const election of around.names) this.feed({ type: 'enter', election });
  }

  enter(election: string, role: OpenRole | undefined): void {
    this.feed({ type: 'enter', election, role });
  }

  exit(election: string): void {
    this.feed({ type: 'exit', election });
  }

  stepDown(election: string): void {
    this.feed({ type: 'stepDown', election });
  }

  /** The process shuts down: its work ends, and then its session. */
  leave(): void {
    if (this.isLeaving) return;
    this.isLeaving = true;
    this.feed({ type: 'leave' });
    const led = this.around.rank ? [...this.machine.leaders().keys()] : [];
    for (const election of new Set([...this.around.names, ...led])) this.stepDown(election);
    this.close();
  }

  end(): void {
    this.driver.end();
  }

  private feed(input: ElectionInput): void {
    this.driver.feed(input);
  }

  private close(): void {
    if (this.isLeaving && this.working.size === 0) this.feed({ type: 'close' });
  }

  private changed(key: string, register: Register | undefined): void {
    const [space] = key.split(':');
    if (space === SESSIONS || space === ELECTIONS) this.feed(electionRegisters.inputOf(key, register));
  }

  private carryOut(effect: ElectionEffect): void {
    const { around } = this;
    if (effect.type === 'execute') this.execute(effect);
    else if (effect.type === 'acquired') {
      this.working.add(`${effect.election} ${effect.token}`);
      around.acquired(this, effect.election, effect.token);
    } else if (effect.type === 'lost') this.endWork(effect);
    else if (effect.type === 'handOver') this.stepDown(effect.election);
  }

  private endWork({ election, token }: Extract<ElectionEffect, { readonly type: 'lost' }>): void {
    const { random } = this.around;
    const ms = random() * (random() < LATE_WORK ? LATE_MS : SOON_MS);
    this.node.process.main.thread.after(ms, () => {
      this.working.delete(`${election} ${token}`);
      this.feed({ type: 'workEnded', election, token });
      this.close();
    });
  }

  private execute(effect: Extract<ElectionEffect, { type: 'execute' }>): void {
    const { request, timeoutMs } = effect;
    let isOpen = true;
    const settle = (outcome: ElectionOutcome): void => {
      if (!isOpen) return;
      isOpen = false;
      cancel();
      this.feed({ type: 'answered', request, outcome });
    };
    const cancel = this.node.process.main.thread.after(timeoutMs, () => settle({ type: 'failed' }));
    this.node.call(electionRegisters.operationOf(effect), (outcome) =>
      settle(electionRegisters.outcomeOf(outcome)),
    );
  }
}
