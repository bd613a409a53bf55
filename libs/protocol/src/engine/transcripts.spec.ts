/** Replays the histories in `transcripts`: the locks of several nodes on an engine that answers at once, and what they write and send. */
import { join } from 'node:path';
import type { Incarnation } from '../node.js';
import type { RegisterOperation, RegisterOutcome } from '../registers/index.js';
import { durationOf, replaysTranscripts } from '../transcript.fixture.js';
import type { EntryAnswer, EntryWrite, Versioned } from './entry.js';
import type { LockRecord } from './locks/lock-record.js';
import { EngineLocks } from './locks/locks.js';
import type { EngineLocksEffect, EngineLocksInput } from './locks/machine.js';

const key = 'lock:x';
const era = 'first';
const STEP_MS = 50;

class Player {
  private readonly nodes = new Map<string, EngineLocks>();
  private readonly calls = new Map<number, string>();
  private readonly tokens = new Map<string, number>();
  private readonly inbox: [node: string, input: EngineLocksInput][] = [];
  private readonly lines: string[] = [];
  private entry: Versioned<LockRecord> | undefined;
  private revision = 0;
  private ms = 0;

  play(command: string, args: readonly string[]): readonly string[] {
    const [name = '', wait = '0s'] = args;
    const revision = this.tokens.get(name) ?? 0;
    const claim = { key, value: String(this.calls.size), ttlMs: 10_000, isUnique: true };
    if (command === 'start') for (const each of args) this.start(each);
    else if (command === 'crash') this.nodes.delete(name);
    else if (command === 'wait') this.wait(durationOf(name));
    else if (command === 'renew') this.call(name, command, { type: 'renew', key, revision });
    else if (command === 'release')
      this.call(name, command, { type: 'delete', key, condition: { type: 'revision', revision } });
    else if (command === 'acquire')
      this.call(name, command, {
        type: 'write',
        ...claim,
        condition: { type: 'absent' },
        waitMs: durationOf(wait),
      });
    else throw new Error(`no command ${command}`);
    return this.lines.splice(0);
  }

  private start(name: string): void {
    const isUp = (node: Incarnation): boolean | undefined => this.nodes.has(node) || undefined;
    this.nodes.set(
      name,
      new EngineLocks({ self: name as Incarnation, random: () => 0, isUp, sweeps: () => false }),
    );
    const gate = { content: { era, offset: 0 }, revision: 0 };
    this.feed(name, {
      type: 'surveyed',
      survey: { gate, head: { revision: this.revision, era }, intactMs: 0 },
    });
    this.feed(name, { type: 'admit', isAdmitted: true });
  }

  private wait(ms: number): void {
    for (const until = this.ms + ms; this.ms < until;) {
      this.ms += STEP_MS;
      for (const name of this.nodes.keys()) this.feed(name, { type: 'tick' });
    }
  }

  private call(name: string, command: string, operation: RegisterOperation): void {
    const id = this.calls.size + 1;
    this.calls.set(id, command);
    this.feed(name, {
      type: 'call',
      id,
      operation,
      timeoutMs: 10_000 + (operation.type === 'write' ? operation.waitMs : 0),
    });
  }

  private feed(node: string, first: EngineLocksInput): void {
    this.inbox.push([node, first]);
    for (const [name, input] of this.inbox)
      for (const effect of this.nodes.get(name)?.step(input, { mono: this.ms, wall: this.ms }) ?? [])
        this.carryOut(name, effect);
    this.inbox.length = 0;
  }

  private carryOut(name: string, effect: EngineLocksEffect): void {
    if (effect.type === 'read' || effect.type === 'write') {
      const answer =
        effect.type === 'read' ? { type: effect.type, entry: this.entry } : this.write(name, effect);
      this.inbox.push([name, { type: 'answered', key, answer }]);
    } else if (effect.type === 'wake') {
      const { node, wish } = effect;
      this.lines.push(
        wish ? `${name} asks ${node} for places: ${wish.calls.length}` : `${name} wakes ${node}`,
      );
      this.inbox.push([node, { type: 'woken', key, from: name as Incarnation, wish }]);
    } else if (effect.type === 'settle') this.settle(name, effect.id, effect.outcome);
  }

  private write(name: string, { content, expected }: EntryWrite<LockRecord>): EntryAnswer<LockRecord> {
    if (expected !== (this.entry?.revision ?? 'absent'))
      return { type: 'conflict', revision: this.entry?.revision };
    const revision = ++this.revision;
    this.entry = content ? { content, revision, era } : undefined;
    const queue = content?.queue.map(([node]) => node).join(' ') || 'empty';
    this.lines.push(
      content
        ? `${name} writes: holder ${content.owner?.node ?? 'none'}, queue ${queue}`
        : `${name} deletes the entry`,
    );
    return { type: 'written', revision, era };
  }

  private settle(name: string, id: number, outcome: RegisterOutcome): void {
    if (outcome.type === 'done' && outcome.register) this.tokens.set(name, outcome.register.revision);
    this.lines.push(`${name}: ${this.calls.get(id)}: ${outcome.type}`);
  }
}

describe('locks on an engine produce the expected output of', () => {
  replaysTranscripts(join(__dirname, 'transcripts'), () => {
    const player = new Player();
    return (command, args) => player.play(command, args);
  });
});
