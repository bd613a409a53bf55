/** For tests: elections by name in virtual time. */
import { createElections } from './elections.js';
import type {
  ElectionContent,
  ElectionEffect,
  ElectionInput,
  ElectionMachine,
  ElectionRecord,
  SessionContent,
} from './machine.js';
import { isHeld } from '../machine.js';

export const TTL_MS = 6_000;
const START = { mono: 1_000, wall: 1_000_000 };

type Content = ElectionContent | SessionContent;

/** Registers that answer at once, and the machines of several nodes. */
export class ElectionCluster {
  mono = START.mono;
  /** Nodes whose operations fail. */
  readonly silent = new Set<string>();
  readonly events: string[] = [];
  /** The term of the cluster's leader. */
  term = 'first';
  /** Number of operations on the registers. */
  operations = 0;
  /** False: leader work goes on until `endWork`. */
  endsWork = true;
  private readonly unfinished: { readonly name: string; readonly input: ElectionInput }[] = [];
  private readonly registers = new Map<string, ElectionRecord<Content> & { readonly until: number }>();
  private readonly nodes = new Map<string, ElectionMachine>();
  private revision = 0;

  join(name: string, ...elections: string[]): void {
    const machine = createElections({
      self: { name, incarnation: `${name}1` },
      isCandidate: true,
      ttlMs: TTL_MS,
      rebalanceAfterMs: 30_000,
      isAlone: () => false,
      findTerm: () => this.term,
    });
    this.nodes.set(name, machine);
    for (const key of this.registers.keys()) this.feed(name, this.inputOf(key));
    for (const election of elections) this.feed(name, { type: 'enter', election });
  }

  /** All nodes forget the sessions, and learn of each election before its leader's session. */
  copyAgain(): void {
    for (const name of this.nodes.keys()) {
      const inputs = [...this.registers.keys()].sort().map((key) => this.inputOf(key));
      for (const input of inputs)
        if (input.type === 'session') this.feed(name, { ...input, content: undefined });
      for (const input of inputs) this.feed(name, input);
    }
  }

  /** A majority of the nodes has restarted. */
  loseRegisters(): void {
    const keys = [...this.registers.keys()];
    this.registers.clear();
    for (const key of keys) this.reportToAll(key);
  }

  /** A leader has begun with a copy that has all sessions, but lacks this election. */
  loseElection(election: string): void {
    this.registers.delete(`election:${election}`);
    this.reportToAll(`election:${election}`);
  }

  /** The leader work that goes on ends now. */
  endWork(): void {
    for (const { name, input } of this.unfinished.splice(0)) this.feed(name, input);
  }

  crash(name: string): void {
    this.nodes.delete(name);
  }

  feed(name: string, input: ElectionInput): void {
    const effects = this.nodes.get(name)?.step(input, this.now) ?? [];
    for (const effect of effects) this.carryOut(name, effect);
  }

  pass(ms: number): void {
    for (const end = this.mono + ms; this.mono < end;) {
      this.mono += 10;
      for (const [key, { until }] of this.registers)
        if (until <= this.mono) {
          this.registers.delete(key);
          this.reportToAll(key);
        }
      for (const [name, machine] of this.nodes)
        if (machine.nextDeadline() <= this.mono)
          this.feed(name, { type: machine.nextDeadline() === -Infinity ? 'flush' : 'tick' });
    }
  }

  leaders(election: string): string[] {
    return [...this.nodes].flatMap(([name, machine]) =>
      isHeld(machine.lease(election), this.now) ? name : [],
    );
  }

  /** The elections that this node leads. */
  ledBy(name: string): string[] {
    const elections = [...this.registers.keys()].flatMap((key) =>
      key.startsWith('election:') ? key.slice('election:'.length) : [],
    );
    return elections.filter((election) => this.leaders(election).includes(name));
  }

  private get now() {
    return { mono: this.mono, wall: START.wall + this.mono };
  }

  private carryOut(name: string, effect: ElectionEffect): void {
    if (effect.type === 'acquired') this.events.push(`${name} leads ${effect.election}`);
    if (effect.type === 'lost') {
      this.events.push(`${name} lost ${effect.election}: ${effect.reason}`);
      const input = { type: 'workEnded', election: effect.election, token: effect.token } as const;
      if (this.endsWork) this.feed(name, input);
      else this.unfinished.push({ name, input });
    }
    if (effect.type === 'handOver') this.feed(name, { type: 'stepDown', election: effect.election });
    if (effect.type !== 'execute') return;
    this.operations++;
    const outcome = this.silent.has(name) ? ({ type: 'failed' } as const) : this.execute(effect);
    this.feed(name, { type: 'answered', request: effect.request, outcome });
  }

  private execute({ key, operation }: Extract<ElectionEffect, { type: 'execute' }>) {
    const register = this.registers.get(key);
    if (operation.type === 'delete') {
      this.registers.delete(key);
      this.reportToAll(key);
      return { type: 'done', record: undefined } as const;
    }
    const expected = operation.type === 'renew' ? operation : operation.condition;
    const isMet = 'revision' in expected ? register?.revision === expected.revision : register === undefined;
    if (!isMet) return { type: 'conflict', record: register } as const;
    if (operation.type === 'renew') {
      if (register !== undefined) this.registers.set(key, { ...register, until: this.mono + TTL_MS });
      return { type: 'done', record: undefined } as const;
    }
    const until = operation.ttlMs === 0 ? Infinity : this.mono + operation.ttlMs;
    const record = { content: operation.content, revision: ++this.revision, until };
    this.registers.set(key, record);
    this.reportToAll(key);
    return { type: 'done', record } as const;
  }

  private reportToAll(key: string): void {
    for (const name of this.nodes.keys()) this.feed(name, this.inputOf(key));
  }

  private inputOf(key: string): ElectionInput {
    const record = this.registers.get(key);
    const [space, name = ''] = key.split(':');
    if (space === 'session') return { type: 'session', id: name, content: record?.content as SessionContent };
    return {
      type: 'election',
      election: name,
      record: record as ElectionRecord<ElectionContent> | undefined,
    };
  }
}
