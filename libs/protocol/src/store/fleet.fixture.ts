/**
 * For tests: replicas in virtual time. Nodes can crash and be partitioned. All events for the application are recorded.
 */
import { textOf } from './state/entry.js';
import type { Incarnation } from '../node.js';
import { seededRandom, type Random } from '../random.js';
import { ChoiceRegister } from './choice-register.fixture.js';
import { contentOf } from './checks.js';
import type { TestDisk } from './disk/disk.fixture.js';
import type { AckLevel, StoreChange, StoreInput } from './machine.js';
import type { StoreMessage } from './message.js';
import { MessageQueue, type Faults } from './message-queue.fixture.js';
import { createSite, ORIGIN_MS, type FleetSettings, type Site } from './site.fixture.js';

export { textOf };
export type { Site };

export class Fleet {
  readonly sites: Site[] = [];
  readonly random: Random;
  readonly faults: Faults<Site>;
  mono = 0;
  sent = 0;
  /** Called before each message arrives. Returns false to lose the message. It may also cut links and end nodes. */
  letThrough: (message: StoreMessage, from: Site, to: Site) => boolean = () => true;
  readonly register = new ChoiceRegister();
  private nextId = 1;
  private readonly queue: MessageQueue<Site>;

  constructor(readonly settings: FleetSettings = {}) {
    this.random = seededRandom(settings.seed ?? 1);
    this.queue = new MessageQueue(this.random);
    this.faults = this.queue.faults;
  }

  /** Creates ready nodes. */
  static ready(count: number, settings: Fleet['settings'] = {}): Fleet {
    const fleet = new Fleet({ size: count, ...settings });
    for (let at = 0; at < count; at++) fleet.start(`n${at}`);
    fleet.run(200);
    for (const site of fleet.sites)
      if (!site.machine.status().ready) throw new Error(`${site.info.name} is not ready`);
    return fleet;
  }

  get alive(): Site[] {
    return this.sites.filter(({ alive }) => alive);
  }

  at(index: number): Site {
    const site = this.sites[index];
    if (site === undefined) throw new Error(`no site ${index}`);
    return site;
  }

  /** Starts a node with links to `meets`, by default all live nodes. The nodes in `sees` are up, but have no link. */
  start(
    name: string,
    meets: readonly Site[] = this.alive,
    sees: readonly Site[] = [],
    voters: readonly string[] | undefined = this.settings.voters,
  ): Site {
    const site = createSite(name, this.sites.length, voters, this.settings, this.random);
    this.sites.push(site);
    const stored = this.diskOf(site)?.load();
    if (stored) this.give(site, { type: 'load', stored });
    this.tellQuorum(site);
    this.give(site, { type: 'start' });
    for (const other of sees) {
      site.sees.add(other);
      this.give(site, { type: 'peerUp', node: other.info });
    }
    for (const other of meets) this.meet(site, other);
    this.give(site, { type: 'discoveryCompleted' });
    return site;
  }

  meet(one: Site, other: Site): void {
    for (const [here, there] of [
      [one, other],
      [other, one],
    ] as const) {
      if (!here.sees.has(there)) {
        here.sees.add(there);
        this.give(here, { type: 'peerUp', node: there.info });
        this.tellQuorum(here);
      }
      if (here.links.has(there)) continue;
      here.links.add(there);
      this.give(here, { type: 'linkOpened', peer: there.info });
    }
  }

  unlink(one: Site, other: Site): void {
    if (!one.links.delete(other)) return;
    other.links.delete(one);
    this.queue.drop(one, other);
    this.give(one, { type: 'linkClosed', incarnation: other.info.incarnation });
    this.give(other, { type: 'linkClosed', incarnation: one.info.incarnation });
  }

  /** Closes all links between the groups. The nodes of one group consider those of the others failed. */
  split(...groups: readonly (readonly Site[])[]): void {
    for (const group of groups) {
      for (const site of group) {
        for (const other of this.alive) {
          if (group.includes(other) || !groups.some((some) => some.includes(other))) continue;
          this.unlink(site, other);
          this.lose(site, other, false);
        }
      }
    }
  }

  heal(): void {
    for (const one of this.alive) for (const other of this.alive) if (one !== other) this.meet(one, other);
  }

  crash(site: Site, left = false): void {
    for (const other of site.links) this.unlink(site, other);
    site.alive = false;
    for (const other of this.alive) this.lose(other, site, left);
  }

  give(site: Site, input: StoreInput): void {
    if (!site.alive) return;
    const now = { mono: this.mono, wall: ORIGIN_MS + this.mono + site.skewMs };
    const effects = site.machine.step(input, now);
    site.machine.check();
    const disk = this.diskOf(site);
    for (const effect of effects) {
      if (effect.type === 'send') for (const to of effect.to) this.post(site, to, effect.message);
      else if (effect.type === 'persist' && disk) disk.pending = effect.changes;
      else if (effect.type === 'register')
        this.register.call(effect.operation, this.mono, (outcome) =>
          this.give(site, { type: 'registerAnswered', operation: effect.operation, outcome }),
        );
      else {
        site.effects.push(effect);
        if (effect.type === 'acked') site.results.set(effect.id, 'acked');
        if (effect.type === 'failed') site.results.set(effect.id, effect.code);
      }
    }
    site.due = site.machine.nextDeadline();
  }

  set(site: Site, key: string, text: string, ack: AckLevel = 'quorum', ttlMs = 0): number {
    const id = this.nextId++;
    this.give(site, { type: 'write', id, key, value: text, ttlMs, ack });
    return id;
  }

  delete(site: Site, key: string, ack: AckLevel = 'quorum'): number {
    const id = this.nextId++;
    this.give(site, { type: 'delete', id, key, ack });
    return id;
  }

  ask(site: Site, input: (id: number) => StoreInput): number {
    const id = this.nextId++;
    this.give(site, input(id));
    return id;
  }

  get(site: Site, key: string): string | undefined {
    const entry = site.machine.lookup(key);
    const lapsed =
      entry !== undefined && entry.expiresAt !== 0 && entry.expiresAt <= ORIGIN_MS + this.mono + site.skewMs;
    return entry === undefined || lapsed ? undefined : textOf(entry.value);
  }

  content(site: Site): Record<string, string> {
    const wall = ORIGIN_MS + this.mono + site.skewMs;
    return Object.fromEntries(contentOf(site.machine, wall).map(([key, value]) => [key, textOf(value)]));
  }

  changes(site: Site, key?: string): StoreChange[] {
    return site.effects.flatMap((effect) =>
      effect.type === 'change' && (key === undefined || effect.change.key === key) ? effect.change : [],
    );
  }

  /** The entries according to the reported changes. Throws if a change does not fit the previous one (S6). */
  heard(site: Site): Record<string, string> {
    const content: Record<string, string> = {};
    for (const change of this.changes(site)) {
      const previous = change.previous === undefined ? undefined : textOf(change.previous);
      if (previous !== content[change.key])
        throw new Error(`${site.info.name} reported a wrong change of ${change.key}`);
      if (change.type === 'written') content[change.key] = textOf(change.value);
      else delete content[change.key];
    }
    return content;
  }

  /** One element each time that the node became ready: whether its store was complete (S7). */
  readiness(site: Site): boolean[] {
    return site.effects.flatMap((effect) => (effect.type === 'ready' ? effect.isComplete : []));
  }

  /** Lets virtual time pass. */
  run(ms: number): void {
    const end = this.mono + ms;
    for (let guard = 0; ; guard++) {
      if (guard > 2_000_000) throw new Error('the fleet never comes to rest');
      this.register.serve(this.mono);
      for (const site of this.settings.disks ? this.alive : [])
        if (this.diskOf(site)?.sync()) this.give(site, { type: 'persisted' });
      const arrival = this.queue.nextArrival();
      const due = Math.min(Infinity, ...this.alive.map((site) => site.due));
      const next = Math.max(this.mono, Math.min(arrival, due));
      if (next > end) break;
      this.mono = next;
      if (due <= next && due <= arrival) {
        for (const site of this.alive) if (site.due <= next) this.give(site, { type: 'tick' });
        continue;
      }
      const { from, to, message } = this.queue.take() ?? {};
      if (!from || !to?.links.has(from) || !message) continue;
      const arrives = this.letThrough(message, from, to);
      if (arrives && to.links.has(from))
        this.give(to, { type: 'message', from: from.info.incarnation, message });
    }
    this.mono = end;
  }

  /** Only `site` declares the other node down. The link stays open. */
  lose(site: Site, other: Site, left = false): void {
    if (!site.sees.delete(other)) return;
    this.give(site, { type: 'peerDown', node: other.info, left });
    this.tellQuorum(site);
  }

  private diskOf({ info }: Site): TestDisk | undefined {
    return this.settings.disks?.[info.name];
  }

  private tellQuorum(site: Site): void {
    const { size = 1 } = this.settings;
    const { voters } = site;
    const count = voters?.length ?? size;
    const up = [site, ...site.sees].filter(({ info }) => voters?.includes(info.name) ?? true).length;
    this.give(site, { type: 'quorum', needed: Math.floor(count / 2) + 1, voters: count, up });
  }

  private post(from: Site, incarnation: Incarnation, message: StoreMessage): void {
    const to = this.sites.find(({ info }) => info.incarnation === incarnation);
    if (to === undefined || !from.links.has(to)) return;
    this.sent++;
    this.queue.send(from, to, message, this.mono);
  }
}
