/**
 * Replays the histories in `transcripts`: a few replicas in virtual time, and their reported events.
 */
import { join } from 'node:path';
import { byAnswer, durationOf, groupsOf, replaysTranscripts } from '../transcript.fixture.js';
import { Fleet, textOf, type Site } from './fleet.fixture.js';
import type { AckLevel, Partition, StoreChange, StoreEffect } from './machine.js';
import type { Choice } from './message-parts.js';
import type { RecoveryMode } from './message.js';

type Reported = Exclude<StoreEffect, { readonly type: 'send' }>;

const sidesOf = ({ sides }: Partition): string =>
  sides.map(({ nodes }) => nodes.map(({ name }) => name).join(' ')).join(' | ');

function changeOf(change: StoreChange): string {
  if (change.type === 'written') return `${change.key}=${textOf(change.value)}`;
  return `${change.key} ${change.expired ? 'expired' : 'deleted'}`;
}

class Player {
  private fleet = new Fleet();
  private readonly asked = new Map<number, string>();
  private readonly lost = new Set<string>();
  private readonly shown = new Set<string>();
  private readonly messages: string[] = [];

  play(command: string, args: readonly string[]): readonly string[] {
    const shown = this.act(command, args);
    const reported = this.fleet.sites.map(
      (site) =>
        [
          site.info.name,
          site.effects
            .splice(0)
            .flatMap((effect) => this.tell(effect))
            .join(', '),
        ] as const,
    );
    return [...this.messages.splice(0), ...byAnswer(reported), ...(shown ?? [])];
  }

  private act(command: string, args: readonly string[]): readonly string[] | void {
    const { fleet } = this;
    const [first = '', second = '', third] = args;
    switch (command) {
      case 'nodes':
        return this.begin(args);
      case 'start':
        return void fleet.start(first);
      case 'restart':
        return this.restart(this.site(first));
      case 'crash':
        return fleet.crash(this.site(first));
      case 'wait':
        return fleet.run(durationOf(first));
      case 'split':
        return fleet.split(...groupsOf(args).map((group) => group.map((name) => this.site(name))));
      case 'heal':
        return fleet.heal();
      case 'clock':
        this.site(first).skewMs = durationOf(second);
        return;
      case 'write': {
        const [key = '', text = ''] = second.split('=');
        const ttlMs = args[3] === undefined ? 0 : durationOf(args[3]);
        return this.note(fleet.set(this.site(first), key, text, third as AckLevel, ttlMs), `write of ${key}`);
      }
      case 'delete':
        return this.note(fleet.delete(this.site(first), second, third as AckLevel), `delete of ${second}`);
      case 'choose':
        return this.choose(this.site(first), second, third);
      case 'recovery':
        return fleet.give(this.site(first), { type: 'recovery', mode: second as RecoveryMode });
      case 'lose':
        this.lost.clear();
        for (const type of args) this.lost.add(type);
        return;
      case 'messages':
        this.shown.clear();
        for (const type of args) this.shown.add(type);
        return;
      case 'read':
        return byAnswer(fleet.alive.map((site) => [site.info.name, this.contentOf(site)]));
      case 'partitions':
        return byAnswer(fleet.alive.map((site) => [site.info.name, this.partitionsOf(site)]));
      default:
        throw new Error(`no command ${command}`);
    }
  }

  /** Names, and options such as `recovery=manual`. */
  private begin(args: readonly string[]): void {
    const names = args.filter((arg) => !arg.includes('='));
    const options = Object.fromEntries(args.filter((arg) => arg.includes('=')).map((arg) => arg.split('=')));
    this.fleet = new Fleet({ size: names.length, options });
    this.fleet.letThrough = ({ type }, from, to) => {
      const isLost = this.lost.has(type);
      if (this.shown.has(type))
        this.messages.push(`${from.info.name} > ${to.info.name} ${type}${isLost ? ', lost' : ''}`);
      return !isLost;
    };
    for (const name of names) this.fleet.start(name);
    this.fleet.run(200);
  }

  /** A new process of that name, on the same side of a split. */
  private restart(site: Site): void {
    const reached = [...site.links];
    this.fleet.crash(site);
    this.fleet.start(site.info.name, reached);
  }

  /** The latest process of that name. */
  private site(name: string): Site {
    const site = this.fleet.sites.findLast(({ info }) => info.name === name);
    if (site === undefined) throw new Error(`no node ${name}`);
    return site;
  }

  private note(id: number, what: string): void {
    this.asked.set(id, what);
  }

  private choose(at: Site, kind: string, side: string | undefined): void {
    const waiting = at.machine.status().partitions.find(({ state }) => state === 'waiting');
    const choice: Choice =
      kind === 'merge' ? { kind: 'merge' } : { kind: 'keep', side: this.site(side ?? '').info.incarnation };
    const partition = waiting?.id ?? 'none';
    const id = this.fleet.ask(at, (id) => ({ type: 'resolve', id, partition, choice }));
    this.note(id, `choice to ${kind}`);
  }

  private contentOf(site: Site): string {
    if (!site.machine.status().ready) return 'not ready';
    const entries = Object.entries(this.fleet.content(site)).sort();
    return entries.map(([key, text]) => `${key}=${text}`).join(' ') || 'empty';
  }

  private partitionsOf(site: Site): string {
    const { partitions } = site.machine.status();
    return partitions.map((partition) => `${sidesOf(partition)} ${partition.state}`).join(', ') || 'none';
  }

  private tell(effect: Reported): readonly string[] {
    switch (effect.type) {
      case 'ready':
        return [effect.isComplete ? 'ready' : 'ready with a part'];
      case 'acked':
        return [`${this.asked.get(effect.id)} acknowledged`];
      case 'failed':
        return [`${this.asked.get(effect.id)} failed (${effect.code})`];
      case 'change':
        return [changeOf(effect.change)];
      case 'conflict':
        return [`conflict about ${effect.key}`];
      case 'dropped':
        return [`saved [${effect.dropped.entries.map(({ key }) => key).join(' ')}]`];
      case 'partitionDetected':
        return [`partition ${sidesOf(effect.partition)}`];
      case 'partitionHealed': {
        const { merged, dropped } = effect.report;
        return [`healed (${merged} merged, ${dropped} dropped)`];
      }
      case 'recoveryChanged':
        return [`recovery is ${effect.mode}`];
      default:
        return [];
    }
  }
}

describe('the store behaves as in', () => {
  replaysTranscripts(join(__dirname, 'transcripts'), () => {
    const player = new Player();
    return (command, args) => player.play(command, args);
  });
});
