/** Replays the histories in `transcripts`: the members of several nodes on an engine that answers at once, and what each node reports. */
import { join } from 'node:path';
import type { Incarnation, NodeInfo } from '../../node.js';
import { byAnswer, durationOf, replaysTranscripts } from '../../transcript.fixture.js';
import type { EntryAnswer, EntryWrite, Versioned } from '../entry.js';
import type { EngineMembersEffect, EngineMembersInput, MembersRecord } from './machine.js';
import { EngineMembers } from './members.js';

const SESSION_MS = 10_000;
const STEP_MS = 100;

/** A process is named by its incarnation, such as `a2`. The name of its node is the first letter. */
class Player {
  private readonly processes = new Map<string, EngineMembers>();
  private readonly unreachable = new Set<string>();
  private readonly entries = new Map<string, Versioned<MembersRecord>>();
  private readonly sessions = new Map<string, number>();
  private readonly inbox: [process: string, input: EngineMembersInput][] = [];
  private readonly reports = new Map<string, string[]>();
  private revision = 0;
  private ms = 0;

  play(command: string, args: readonly string[]): readonly string[] {
    const [name = '', key = '', value] = args;
    if (command === 'wait') this.wait(durationOf(name));
    else if (command === 'empty') this.empty();
    else if (command === 'set' || command === 'delete') this.inbox.push([name, { type: 'edit', key, value }]);
    else for (const each of args) this.act(command, each);
    this.settle();
    const lines = byAnswer(Array.from(this.reports, ([process, texts]) => [process, texts.join(', ')]));
    this.reports.clear();
    return lines;
  }

  private act(command: string, process: string): void {
    if (command === 'start') this.start(process);
    else if (command === 'crash') this.processes.delete(process);
    else if (command === 'leave') this.inbox.push([process, { type: 'leave' }]);
    else if (command === 'cut') {
      this.unreachable.add(process);
      this.inbox.push([process, { type: 'interrupted' }]);
    } else if (command === 'mend') {
      this.unreachable.delete(process);
      this.list(process);
    } else throw new Error(`no command ${command}`);
    this.settle();
  }

  private start(process: string): void {
    const self = { name: process.charAt(0), incarnation: process, startedAt: this.ms } as NodeInfo;
    this.processes.set(
      process,
      new EngineMembers({ self, sessionMs: SESSION_MS, rememberMs: 0, isClaim: () => false }),
    );
    this.inbox.push([process, { type: 'admit' }]);
    this.list(process);
  }

  private list(process: string): void {
    const entries = Array.from(this.entries, ([key, entry]) => ({ key, ...entry }));
    this.inbox.push([process, { type: 'listed', entries, revision: this.revision }]);
  }

  private empty(): void {
    this.entries.clear();
    this.sessions.clear();
    for (const process of this.processes.keys()) if (!this.unreachable.has(process)) this.list(process);
  }

  private wait(ms: number): void {
    for (const until = this.ms + ms; this.ms < until; this.settle()) this.ms += STEP_MS;
  }

  private settle(): void {
    for (const process of this.processes.keys()) this.inbox.push([process, { type: 'tick' }]);
    for (const [process, input] of this.inbox)
      for (const effect of this.processes.get(process)?.step(input, { mono: this.ms, wall: this.ms }) ?? [])
        this.carryOut(process, effect);
    this.inbox.length = 0;
  }

  private carryOut(process: string, effect: EngineMembersEffect): void {
    const isDone = !this.unreachable.has(process);
    const answer = (input: EngineMembersInput): void => void this.inbox.push([process, input]);
    switch (effect.type) {
      case 'read':
        return answer({
          type: 'answered',
          key: effect.key,
          answer: { type: 'read', entry: this.entries.get(effect.key) },
        });
      case 'write':
        return answer({
          type: 'answered',
          key: effect.key,
          answer: isDone ? this.write(effect) : { type: 'failed' },
        });
      case 'sweep':
        return void this.write(effect.write);
      case 'renewSession':
        if (isDone) this.sessions.set(process, this.ms + SESSION_MS);
        return answer({ type: 'renewed', isDone });
      case 'listSessions': {
        const nodes = [...this.sessions].flatMap(([each, until]) => (until > this.ms ? each : []));
        return answer({ type: 'sessions', entries: isDone ? nodes : undefined });
      }
      case 'left':
        this.processes.delete(process);
        for (const other of this.processes.keys())
          this.inbox.push([other, { type: 'parted', node: process as Incarnation }]);
        return;
      default: {
        const text = describeNews(process, effect);
        if (text !== undefined) this.reports.set(process, [...(this.reports.get(process) ?? []), text]);
      }
    }
  }

  private write({ key, content, expected }: EntryWrite<MembersRecord>): EntryAnswer<MembersRecord> {
    const current = this.entries.get(key)?.revision;
    if (expected !== (current ?? 'absent')) return { type: 'conflict', revision: current };
    const revision = ++this.revision;
    if (content === null) this.entries.delete(key);
    else this.entries.set(key, { content, revision });
    for (const process of this.processes.keys())
      if (!this.unreachable.has(process))
        this.inbox.push([process, { type: 'changed', change: { key, content, revision } }]);
    return { type: 'written', revision };
  }
}

function describeNews(process: string, effect: EngineMembersEffect): string | undefined {
  if (effect.type === 'forgotten') return `forgets ${effect.node}`;
  if (effect.type === 'entry' && effect.node.incarnation !== process)
    return `${effect.key}=${effect.value} of ${effect.node.incarnation} is ${effect.change}`;
  if (effect.type !== 'event') return undefined;
  const { event } = effect;
  if (event.type === 'nodeUp') return `${event.node.incarnation} is up`;
  return event.type === 'nodeDown' ? `${event.node.incarnation} has ${event.reason}` : event.type;
}

describe('members on an engine produce the expected output of', () => {
  replaysTranscripts(join(__dirname, 'transcripts'), () => {
    const player = new Player();
    return (command, args) => player.play(command, args);
  });
});
