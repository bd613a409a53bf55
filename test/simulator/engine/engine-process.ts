/** The shipped backend of one simulated process, with an application that checks what it is told (M1, B1, B2, B6, G6). */
import { busParts, EngineLockTable, EngineNode } from '@nest-cluster/core/internal';
import type { Address, Incarnation, NodeEvent, NodeName } from '@nest-cluster/protocol';
import type { MemoryConnection } from '@nest-cluster/testing/internal';
import { EngineElection } from './engine-election.js';
import { EngineHost } from './engine-host.js';
import type { EngineStage } from './engine-stage.js';

export const CLUSTER = 'simulated';
/** More than fit on one page. */
const KEYS = 90;
/** It takes several packets. */
const LONG_TEXT = 'x'.repeat(7_000);

export class EngineProcess {
  readonly host: EngineHost;
  readonly connection: MemoryConnection;
  readonly table: EngineLockTable;
  readonly node: EngineNode;
  readonly election: EngineElection;
  /** The nodes whose entry with `lifetime: 'node'` it sees. */
  readonly claims = new Set<Incarnation>();
  /** The ephemeral entries of the nodes that it takes for up, including its own. */
  readonly seen = new Map<Incarnation, Map<string, unknown>>();
  /** By sender: the messages that have neither arrived nor been reported as lost. */
  readonly owed = new Map<Incarnation, number[]>();
  /** A fault of this process or of its line justifies that others report it as failed. */
  isExcused = false;
  private readonly space: ReturnType<busParts.EphemeralEntries['space']>;
  private readonly lastHeard = new Map<Incarnation, number>();
  private readonly served = new Set<unknown>();

  constructor(
    readonly name: string,
    private readonly stage: EngineStage,
    private readonly all: ReadonlyMap<Incarnation, EngineProcess>,
  ) {
    this.host = new EngineHost(stage.scheduler, stage.random);
    const { runtime } = this.host;
    const entries = new busParts.EphemeralEntries();
    this.connection = stage.engine.connect(CLUSTER);
    this.table = new EngineLockTable(false, runtime);
    this.space = entries.space('group', {
      written: ({ node, key, value }) =>
        this.seen.get(node.incarnation)?.set(key, value.peek()) ??
        stage.violate('B6', `${name} sees an entry of ${node.name}, which is not up`),
      deleted: ({ node, key }) =>
        this.seen.get(node.incarnation)?.delete(key) ||
        stage.violate('B6', `${name} loses an entry of ${node.name} that it did not have`),
    });
    const claims = entries.space('store', {
      written: ({ node }) => void this.claims.add(node.incarnation),
      deleted: ({ node }) =>
        this.claims.delete(node.incarnation) ||
        stage.violate('B6', `${name} loses the claim of ${node.name} twice`),
    });
    claims.write('claim', name);
    this.node = new EngineNode(
      { name: name as NodeName, address: `${name}:0` as Address, priority: 0 },
      {
        engine: 'memory',
        connection: {
          ...this.host.wrapConnection(this.connection, stage.hasEras),
          serverId: () => String(stage.rollbacks),
        },
        sessionMs: 10_000,
        rememberMs: 60_000,
        bus: {
          handlers: this.createHandlers(entries),
          writes: new busParts.AwaitedWrites(),
          bodyBytesMax: 65_536,
          traceparent: () => '',
        },
        entries,
        table: this.table,
        runtime,
        machines: stage.build,
      },
      {
        problem: (task, cause) => task === 'read some data' && stage.violate('throws', `${name}: ${cause}`),
        failed: (error) => stage.violate('throws', String(error.stack)),
      },
    );
    this.seen.set(this.id, new Map());
    this.node.subscribe([{ event: (event) => this.checkEvent(event) }]);
    this.node.start();
    this.election = new EngineElection(this, stage, all);
  }

  get id(): Incarnation {
    return this.node.self.incarnation;
  }

  editEntries(): void {
    const { stage, space } = this;
    for (let left = stage.pick([0, 0, 1, 1, 30]); left > 0; left--) {
      const key = `k${Math.floor(stage.random() * KEYS)}`;
      if (stage.random() < 0.3) space.delete(key);
      else space.write(key, ++stage.lastId);
    }
  }

  sendMessages(): void {
    const { stage } = this;
    const { bus } = this.node;
    for (let left = stage.pick([1, 3]); left > 0; left--) {
      const id = ++stage.lastId;
      const to = stage.random() < 0.5 ? stage.pick(bus.nodes()) : undefined;
      const isMarked = stage.random() < 0.1 && stage.now > stage.calmSince;
      if (isMarked) this.space.write('mark', id);
      const body = [id, isMarked, stage.random() < 0.05 ? LONG_TEXT : ''];
      for (const { incarnation } of to ? [to] : bus.nodes())
        this.all.get(incarnation)?.owed.get(this.id)?.push(id);
      if (to) bus.post(to, 'news', body);
      else bus.publish('news', body, false);
    }
    const [id, since] = [++stage.lastId, stage.now];
    bus
      .request({ to: stage.pick(bus.nodes()), topic: 'work', timeoutMs: 5_000, signal: undefined }, id, {
        by: 'name',
      })
      .then(
        (answer) => answer === id || stage.violate('B2', `request ${id} got the answer of another`),
        (error: unknown) =>
          since > stage.calmSince && stage.violate('B2', `${this.name}: ${String(error)}, without a fault`),
      );
  }

  /** Its last requests are still on their way for `closeMs`. */
  kill(closeMs = 1_000): void {
    this.isExcused = true;
    this.host.isDead = true;
    this.stage.scheduler.in(closeMs, () => void this.connection.close());
  }

  private createHandlers(entries: busParts.EphemeralEntries): busParts.TopicHandlers {
    const { stage } = this;
    const handlers = new busParts.TopicHandlers(entries, {
      missed: (_topic, from, count) => {
        if (stage.now > stage.calmSince) stage.violate('B1', `${this.name} reports a loss without a fault`);
        stage.note(`${this.name} missed ${count} packets of ${from.name}`);
        this.owed.get(from.incarnation)?.splice(0);
      },
      stalled: () => {},
      resumed: () => {},
    });
    const common = {
      concurrency: 1,
      failed: (_: unknown, error: unknown) => stage.violate('throws', String(error)),
      overflowed: () => {},
    };
    handlers.add({
      ...common,
      topic: 'news',
      handle: ({ from, body }) => this.checkMessage(from.incarnation, body as [number, boolean]),
    });
    handlers.add({
      ...common,
      topic: 'work',
      handle: ({ body }) => {
        if (this.served.has(body)) stage.violate('B2', `request ${String(body)} runs twice`);
        this.served.add(body);
        return body;
      },
    });
    return handlers;
  }

  private checkMessage(from: Incarnation, [id, isMarked]: readonly [number, boolean]): void {
    const { stage, name } = this;
    const last = this.lastHeard.get(from) ?? 0;
    if (id <= last) stage.violate('B1', `${name} receives message ${id} after ${last}`);
    this.lastHeard.set(from, id);
    const owed = this.owed.get(from);
    if (owed?.includes(id)) owed.splice(owed.indexOf(id), 1);
    if (isMarked && stage.now > stage.calmSince && Number(this.seen.get(from)?.get('mark') ?? 0) < id)
      stage.violate('B6', `${name} receives message ${id} before an entry that its sender wrote earlier`);
  }

  private checkEvent(event: NodeEvent): void {
    const { stage, name, seen } = this;
    if (event.type === 'stateChanged') stage.note(`${name} is ${event.state}`);
    if (event.type === 'stateChanged' && event.state === 'red' && this.node.isMember)
      stage.violate('G6', `${name} is no longer ready`);
    if (event.type !== 'nodeUp' && event.type !== 'nodeDown') return;
    const { incarnation } = event.node;
    stage.note(`${name}: ${event.type} ${event.node.name} ${incarnation.slice(0, 4)}`);
    if (seen.has(incarnation) === (event.type === 'nodeUp'))
      stage.violate('M1', `${name} reports ${event.type} of ${event.node.name} twice`);
    if (event.type === 'nodeUp') {
      seen.set(incarnation, new Map());
      this.owed.set(incarnation, []);
      return;
    }
    const other = this.all.get(incarnation);
    if (seen.get(incarnation)?.size)
      stage.violate('B6', `${name} keeps entries of ${event.node.name}, which is down`);
    if (event.reason === 'failed' && !other?.isExcused)
      stage.violate('G6', `${name} reports ${event.node.name} as failed`);
    seen.delete(incarnation);
    this.owed.delete(incarnation);
  }
}
