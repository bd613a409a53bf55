/** The shipped bus of one simulated process, with an application that sends and handles messages and requests. */
import type { busParts } from '@nest-cluster/core/internal';
import type { Incarnation, NodeEvent } from '@nest-cluster/protocol';
import { DataLinks } from '../data-links.js';
import type { Network } from '../network.js';
import type { Process } from '../process.js';
import { pick } from '../settings.js';
import type { World } from '../world.js';
import type { BusChecker } from './bus-checker.js';

export type BusImplementation = typeof busParts;

const TIMEOUT_MS = 8_000;
const WORK_MS = 300;

export class BusNode {
  readonly links: DataLinks;
  /** Requests without an outcome, each with its target if that is a name. */
  readonly pending = new Map<number, Incarnation | undefined>();
  /** The last request that a leader has answered. */
  lastLed = 0;
  leader: { name: string; incarnation: string; token: number } | null = null;
  private readonly bus: busParts.MessageBus;
  private readonly entries: busParts.EphemeralEntries;
  private readonly wait: busParts.LeaderWait;

  constructor(
    readonly process: Process,
    private readonly parts: BusImplementation,
    private readonly checker: BusChecker,
    private readonly world: World,
    network: Network,
  ) {
    const {
      info: self,
      main: { thread: runtime },
    } = process;
    const failed = (error: unknown): void => world.violate('throws', String(error));
    const dropped = (): void => world.violate('B1', `${self.name} drops messages far below the limits`);
    const work = (): Promise<void> =>
      new Promise((resolve) => runtime.after(world.random() * WORK_MS, resolve));
    this.links = new DataLinks(process, network, (rule, what) => world.violate(rule, what));
    const { links } = this.links;
    this.entries = new parts.EphemeralEntries();
    this.wait = new parts.LeaderWait(() => this.leader !== null, runtime);
    const handlers = new parts.TopicHandlers(this.entries, {
      missed: (topic, from) => {
        if (topic !== '*' && !checker.congested.has(from.incarnation)) dropped();
        checker.noteReport(from.incarnation, self.incarnation);
      },
      stalled: () => {},
      resumed: () => {},
    });
    const common = { failed: (_: unknown, error: unknown) => failed(error), overflowed: dropped };
    handlers.add({
      ...common,
      topic: 'news',
      concurrency: 1,
      handle: ({ from, body }) => {
        checker.checkWrites(from.incarnation, self.incarnation, Number(body));
        return work().then(checker.received(from.incarnation, self.incarnation, Number(body)));
      },
    });
    handlers.add({
      ...common,
      topic: 'work',
      concurrency: 2,
      handle: ({ request, body }) => {
        if (request?.route.by === 'leader' && !process.isLeader())
          throw new parts.RequestRefusal('CLUSTER_NOT_LEADER', 'it does not lead', this.leader?.name);
        checker.ran(Number(body));
        return work().then(() => body);
      },
    });
    const writes = new parts.AwaitedWrites();
    writes.setCounter('engine', {
      own: () => checker.lastWrite(self.incarnation),
      reached: (from) => checker.lastCopied(from, self.incarnation),
    });
    this.bus = new parts.MessageBus({
      self,
      links,
      handlers,
      writes,
      bodyBytesMax: 1_024,
      traceparent: () => '',
      runtime,
    });
    this.entries.start({ self, links, runtime, failed });
    this.links.start();
  }

  event(event: NodeEvent): void {
    if (event.type === 'leaderChanged')
      this.leader = event.leader && { ...event.leader.node, token: event.leader.token };
    for (const part of [this.links, this.bus, this.entries]) part.event(event);
    if (event.type !== 'nodeDown' || event.node.incarnation === this.bus.self.incarnation) return;
    const doomed = [...this.pending].filter(([, to]) => to === event.node.incarnation);
    this.world.scheduler.in(0, () => {
      for (const [id] of doomed)
        if (this.pending.has(id))
          this.world.violate('B2', `request ${id} waits for ${event.node.name}, which is down`);
    });
  }

  /** Sends a message and a request. */
  act(): void {
    const {
      bus,
      parts,
      checker,
      wait,
      world: { random },
    } = this;
    const runtime = this.process.main.thread;
    const [id, since, kind] = [++checker.lastId, runtime.mono(), pick(['name', 'key', 'leader'], random)];
    const to = pick(bus.nodes(), random) ?? bus.self;
    const isPublished = random() < 0.5;
    checker.noteSent(bus.self.incarnation, id, isPublished);
    if (isPublished) bus.publish('news', id, true);
    else bus.post(to, 'news', id);
    const ask = { topic: 'work', timeoutMs: TIMEOUT_MS, signal: undefined };
    const request = (): Promise<unknown> => {
      if (kind === 'name') return bus.request({ ...ask, to }, id, { by: 'name' });
      if (kind === 'key') return parts.requestByKey(() => bus, { ...ask, key: `${id}` }, id, runtime);
      return parts.requestLeader(
        () => bus,
        { leadership: this, wait, isHopeless: () => false },
        ask,
        id,
        runtime,
      );
    };
    this.pending.set(id, kind === 'name' ? to.incarnation : undefined);
    void request()
      .then(
        (answer) => {
          checker.answered(id, answer);
          if (kind === 'leader') this.lastLed = Math.max(this.lastLed, id);
        },
        (error: unknown) => checker.failed(id, error, runtime.mono() < since + TIMEOUT_MS),
      )
      .finally(() => this.pending.delete(id));
  }

  end(): void {
    this.bus.end('the process has ended');
    this.entries.stop();
    this.links.end();
  }
}
