/** Several nodes with a message bus each, connected in memory and in virtual time. */
import type { Incarnation, NodeEvent, NodeInfo } from '@nest-cluster/protocol';
import { NODE_RUNTIME, type Cancel, type Runtime } from '../../support/runtime.js';
import type { Transport, TransportListener } from '../../backend/transport.js';
import { Links } from '../links.js';
import { EphemeralEntries } from '../ephemeral/ephemeral-entries.js';
import { AwaitedWrites } from './awaited-writes.js';
import { MessageBus } from './message-bus.js';
import type { Received } from './received.js';
import { TopicHandlers, type TopicHandler } from './topic-handlers.js';

interface Task {
  readonly at: number;
  readonly act: () => void;
}

export class VirtualTime implements Runtime {
  readonly id = NODE_RUNTIME.id;
  readonly wall = (): number => this.clocks().wall;
  readonly background = (ms: number, act: () => void): Cancel => this.after(ms, act);
  private now = 1_000;
  private tasks: Task[] = [];

  readonly mono = () => this.now;
  readonly clocks = () => ({ mono: this.now, wall: this.now });
  readonly random = () => 0.5;
  readonly after = (ms: number, act: () => void) => this.add(ms, act);
  readonly soon = (act: () => void) => this.add(0, act);
  readonly turnEnd = (act: () => void) => void this.add(0, act);
  /** Links are never silent here, so periodic checks are not needed. */
  readonly every = () => () => undefined;

  /** Advances the time and runs everything that is due, including promises. */
  async pass(ms = 0): Promise<void> {
    const end = this.now + ms;
    for (;;) {
      await new Promise((resolve) => setImmediate(resolve));
      const next = this.tasks.reduce<Task | undefined>(
        (first, task) => (first === undefined || task.at < first.at ? task : first),
        undefined,
      );
      if (next === undefined || next.at > end) break;
      this.tasks = this.tasks.filter((task) => task !== next);
      this.now = Math.max(this.now, next.at);
      next.act();
    }
    this.now = end;
  }

  private add(ms: number, act: () => void): () => void {
    const task = { at: this.now + ms, act };
    this.tasks.push(task);
    return () => void (this.tasks = this.tasks.filter((other) => other !== task));
  }
}

export class StagedNode {
  readonly bus: MessageBus;
  readonly reported: string[] = [];
  readonly entries = new EphemeralEntries();
  readonly handlers = new TopicHandlers(this.entries, {
    missed: (topic, from, count) => void this.reported.push(`missed ${count} of ${topic} from ${from.name}`),
    stalled: (node) => void this.reported.push(`${node.name} stalled`),
    resumed: (node, dropped) => void this.reported.push(`${node.name} resumed after ${dropped}`),
  });
  /** Peers that do not read, with the frames for them. */
  readonly deaf = new Map<Incarnation, Uint8Array[]>();
  listener: TransportListener | undefined;
  private readonly links: Links;

  constructor(
    readonly info: NodeInfo,
    private readonly stage: BusStage,
  ) {
    const { time } = stage;
    this.links = new Links(this.transport(), { rejected: fail, unreachable: () => undefined }, time);
    this.bus = new MessageBus({
      self: info,
      links: this.links,
      handlers: this.handlers,
      writes: new AwaitedWrites(),
      bodyBytesMax: 16 * 1_048_576,
      traceparent: () => '',
      runtime: time,
    });
    this.entries.start({
      self: info,
      links: this.links,
      runtime: time,
      failed: (error) => fail('entries', error.message),
    });
    this.links.start(info);
  }

  event(event: NodeEvent): void {
    this.bus.event(event);
    this.entries.event(event);
  }

  handle(topic: string, handle: (message: Received) => unknown, concurrency = 1): () => void {
    const failed: TopicHandler['failed'] = (_message, error) =>
      void this.reported.push(`failed: ${String(error)}`);
    const overflowed = ({ name }: NodeInfo, waiting: number) =>
      void this.reported.push(`${waiting} of ${topic} from ${name} wait`);
    return this.handlers.add({ topic, concurrency, handle, failed, overflowed });
  }

  /** The peer stops reading, or reads all pending frames. */
  stuff(peer: StagedNode, isDeaf: boolean): void {
    const { incarnation } = peer.info;
    if (isDeaf) return void this.deaf.set(incarnation, []);
    const frames = this.deaf.get(incarnation) ?? [];
    this.deaf.delete(incarnation);
    for (const frame of frames) peer.listener?.frame(this.info.incarnation, frame);
    this.listener?.drained?.(incarnation);
  }

  private transport(): Transport {
    return {
      listen: () => Promise.resolve({ port: 1 }),
      start: (_self, listener) => void (this.listener = listener),
      dial: () => undefined,
      send: (to, frame) => {
        const kept = this.deaf.get(to);
        if (kept !== undefined) return void kept.push(frame);
        this.stage.time.soon(() => this.stage.at(to)?.listener?.frame(this.info.incarnation, frame));
      },
      closeLink: () => undefined,
      backlog: (to) => (this.deaf.get(to) ?? []).reduce((sum, { length }) => sum + length, 0),
      counters: () => ({ bytesIn: 0, bytesOut: 0, links: [] }),
      close: () => Promise.resolve(),
    };
  }
}

export class BusStage {
  readonly time = new VirtualTime();
  readonly nodes: readonly StagedNode[];

  constructor(...names: readonly string[]) {
    this.nodes = names.map((name) => new StagedNode(nodeInfo(name), this));
    for (const node of this.nodes)
      for (const other of this.nodes) if (other !== node) node.event({ type: 'nodeUp', node: other.info });
  }

  at(incarnation: Incarnation): StagedNode | undefined {
    return this.nodes.find(({ info }) => info.incarnation === incarnation);
  }

  link(): void {
    for (const node of this.nodes)
      for (const other of this.nodes) if (other !== node) node.listener?.opened(other.info);
  }
}

function nodeInfo(name: string): NodeInfo {
  return { name, incarnation: name.repeat(32), address: '127.0.0.1:1', dataPort: 0 } as unknown as NodeInfo;
}

function fail(reason: string, detail: string): never {
  throw new Error(`${reason}: ${detail}`);
}
