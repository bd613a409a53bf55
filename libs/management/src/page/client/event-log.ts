/**
 * The list of events, newest first. It is drawn at most once per frame, so many writes cost little. Screen
 * readers only announce events about the cluster.
 */
import { element, part, setText } from './dom.js';
import { clock } from './format.js';
import type { StreamedEvent } from './event-source.js';

/** Maximum number of events about the cluster, and separately about entries and group members. */
const SHOWN = 200;

export class EventLog {
  private waiting: StreamedEvent[] = [];
  private isDue = false;
  /** Earlier events must be drawn first. */
  private hasBegun = false;

  constructor() {
    part('log-store').addEventListener('change', (event) => {
      const { target } = event;
      part('log').classList.toggle('without-store', target instanceof HTMLInputElement && !target.checked);
    });
  }

  add(event: StreamedEvent): void {
    this.waiting.push(event);
    if (this.waiting.length > SHOWN) this.waiting.shift();
    this.drawSoon();
  }

  /** Adds the events before this page was opened. Only the first call has an effect. */
  begin(earlier: readonly unknown[]): void {
    if (this.hasBegun) return;
    this.hasBegun = true;
    const live = new Set(this.waiting.map((event) => JSON.stringify(event)));
    const missed = earlier.filter((event) => !live.has(JSON.stringify(event))) as StreamedEvent[];
    this.waiting = [...missed, ...this.waiting].slice(-SHOWN);
    this.drawSoon();
  }

  note(text: string): void {
    this.add({ type: 'page', at: Date.now(), text });
  }

  private drawSoon(): void {
    if (this.isDue || !this.hasBegun) return;
    this.isDue = true;
    requestAnimationFrame(() => this.draw());
  }

  private draw(): void {
    this.isDue = false;
    const log = part('log');
    for (const event of this.waiting) {
      const text = describeEvent(event);
      const kind = isOfEntry(event) ? 'store' : 'cluster';
      const time = element('time', { datetime: new Date(event.at).toISOString() }, clock(event.at));
      log.prepend(element('li', { class: kind, 'data-type': event.type }, time, ' ', text));
      if (kind === 'cluster') setText(part('spoken'), text);
    }
    this.waiting = [];
    for (const kind of ['store', 'cluster'])
      for (const old of Array.from(log.querySelectorAll(`.${kind}`)).slice(SHOWN)) old.remove();
  }
}

const OF_ENTRIES: ReadonlySet<string> = new Set(['storeWritten', 'storeDeleted', 'groupJoined', 'groupLeft']);

function isOfEntry({ type }: StreamedEvent): boolean {
  return OF_ENTRIES.has(type);
}

/** The text of an event. */
export function describeEvent(event: StreamedEvent): string {
  const text = (name: string) => String(event[name]);
  const node = nameOf(event['node']);
  switch (event.type) {
    case 'page':
      return text('text');
    case 'nodeUp':
      return `${node} is up`;
    case 'nodeDown':
      return event['reason'] === 'left' ? `${node} left` : `${node} failed`;
    case 'nodeChanged':
      return `${node} is ${text('status')}${event['seen'] === false ? ', and not reached directly' : ''}`;
    case 'stateChanged':
      return `the cluster is ${text('state')}, it was ${text('previous')}`;
    case 'leaderChanged':
      return event['leader'] === null ? 'no node leads' : `${leaderText(event['leader'])}`;
    case 'leadershipAcquired':
      return `this node leads (token ${text('token')})`;
    case 'leadershipLost':
      return `this node no longer leads: ${text('reason')}`;
    case 'electionAcquired':
      return `this node leads ${text('election')} (token ${text('token')})`;
    case 'electionLost':
      return `this node leads ${text('election')} no more: ${text('reason')}`;
    case 'electionChanged':
      return `${text('election')}: ${event['leader'] === null ? 'no node leads' : leaderText(event['leader'])}`;
    case 'partitionDetected':
      return `the cluster was apart: ${sidesText(event['sides'])}${event['waiting'] === true ? '; a choice is needed' : ''}`;
    case 'partitionHealed':
      return `a partition is over: ${text('merged')} keys taken, ${text('conflicts')} conflicts, ${text('deletes')} deletes, ${text('dropped')} dropped`;
    case 'storeWritten':
      return `${text('key')} was written by ${node}`;
    case 'storeDeleted':
      return `${text('key')} ${event['reason'] === 'expired' ? 'expired' : `was deleted by ${node}`}`;
    case 'storeConnected':
      return `replication with ${node} runs`;
    case 'storeDisconnected':
      return `replication with ${node} has stopped`;
    case 'storeReady':
      return `the store is ready: ${text('size')} keys`;
    case 'nameTaken':
      return `${nameOf(event['holder'])} is a living process of the same name; this node stays out`;
    case 'nameFreed':
      return 'this node is a member now';
    case 'quorumRaised':
      return `${text('nodes')} nodes are up, but size is ${text('size')}; the quorum is ${text('quorum')} votes now`;
    case 'decisionsLost':
      return `decisions may be lost (${text('cause')}); ${text('conflicts')} conflicting keys`;
    case 'groupJoined':
      return `a member on ${node} joined ${text('group')}`;
    case 'groupLeft':
      return `a member on ${node} left ${text('group')}`;
    case 'messagesMissed':
      return `${text('missed')} messages of ${text('topic')} from ${node} were lost`;
    case 'cronMissed':
      return `${text('missed')} runs of the job ${text('job')} were missed`;
    case 'cronInterrupted':
      return `the job ${text('job')} was interrupted on ${node}`;
    default:
      return event.type;
  }
}

function nameOf(node: unknown): string {
  if (typeof node === 'object' && node !== null) return String(Reflect.get(node, 'name'));
  return String(node);
}

function leaderText(leader: unknown): string {
  if (typeof leader !== 'object' || leader === null) return 'no node leads';
  return `${String(Reflect.get(leader, 'node'))} leads (token ${String(Reflect.get(leader, 'token'))})`;
}

function sidesText(sides: unknown): string {
  if (!Array.isArray(sides)) return '';
  return sides.map((names: unknown) => (Array.isArray(names) ? names.join(', ') : '')).join(' | ');
}
