/** The elections by name of one incarnation of this node: drives their state machine, and executes its operations. */
import {
  createElections,
  type ElectionConfig,
  type ElectionEffect,
  type ElectionInput,
  type ElectionMachine,
  type ElectionOutcome,
  type OpenRole,
} from '@nest-cluster/protocol';
import { MachineDriver } from '../support/machine-driver.js';
import type { LeadershipListener } from '../backend/leadership-provider.js';
import type { Decisions } from '../coordination/decisions.js';
import { timeoutSignal } from '../support/abort.js';
import { operationOf, outcomeOf } from './election-registers.js';

export interface ElectionDriverOwner {
  /** Another node should lead this election. */
  handOver(election: string): void;
  failed(error: Error): void;
}

export class ElectionDriver {
  readonly machine: ElectionMachine;
  private readonly driver: MachineDriver<ElectionInput, ElectionEffect>;
  private readonly listeners = new Map<string, LeadershipListener>();
  /** Elections that are lost, and whose work still runs. */
  private readonly working = new Set<string>();
  private closed: () => void = () => undefined;

  constructor(
    config: ElectionConfig,
    private readonly decisions: Decisions,
    private readonly owner: ElectionDriverOwner,
  ) {
    this.machine = createElections(config);
    const failed = (error: Error): void => owner.failed(error);
    const carryOut = (effect: ElectionEffect): void => this.carryOut(effect);
    this.driver = new MachineDriver(this.machine, { carryOut, failed }, decisions.runtime);
  }

  get isWorking(): boolean {
    return this.working.size > 0;
  }

  feed(input: ElectionInput): void {
    if (input.type === 'workEnded') this.working.delete(input.election);
    this.driver.feed(input);
  }

  enter(election: string, listener: LeadershipListener, role?: OpenRole): void {
    this.listeners.set(election, listener);
    this.feed({ type: 'enter', election, role });
  }

  forget(election: string): void {
    this.listeners.delete(election);
    this.feed({ type: 'exit', election });
  }

  /** Ends the session. Resolves when other nodes can take over. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.closed = resolve;
      this.feed({ type: 'close' });
    });
  }

  /** Sends nothing any more. The session ends with its time to live. */
  end(): void {
    this.driver.end();
  }

  private carryOut(effect: ElectionEffect): void {
    switch (effect.type) {
      case 'execute':
        return void this.execute(effect);
      case 'acquired':
        return this.listeners.get(effect.election)?.acquired(effect.token);
      case 'lost':
        this.working.add(effect.election);
        return this.listeners.get(effect.election)?.lost(effect.token, effect.reason);
      case 'leaderChanged':
        return this.listeners.get(effect.election)?.leaderChanged(effect.leader);
      case 'handOver':
        return this.owner.handOver(effect.election);
      case 'closed':
        return this.closed();
    }
  }

  private async execute(effect: Extract<ElectionEffect, { readonly type: 'execute' }>): Promise<void> {
    const { request, timeoutMs } = effect;
    let outcome: ElectionOutcome = { type: 'failed' };
    try {
      outcome = outcomeOf(
        await this.decisions.execute(operationOf(effect), timeoutSignal(timeoutMs, this.decisions.runtime)),
      );
    } catch {
      // The machine tries again.
    }
    this.feed({ type: 'answered', request, outcome });
  }
}
