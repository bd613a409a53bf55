/** The recipes for messages, requests, forwarded calls and groups. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import {
  Cluster,
  ClusterBus,
  keyOf,
  LEADER,
  LeaderOnly,
  OnClusterMessage,
  OnGroupJoined,
  OnGroupLeft,
  type ClusterMessage,
  type GroupJoinedEvent,
  type GroupLeftEvent,
  type RequestTarget,
} from '@nest-cluster/core';
import { ConflictException, Inject, Injectable } from '@nestjs/common';
import type { BusVerb, Call } from '../../story/notes.js';
import { sleepUnlessAborted, WORLD, type Surroundings } from '../surroundings.js';

class Receipt {
  constructor(readonly id: number) {}
}

class Declined extends Error {}

@Injectable()
export class BusCalls implements Record<BusVerb, (call: Call) => unknown> {
  constructor(
    @Inject(WORLD) private readonly world: Surroundings,
    private readonly bus: ClusterBus,
    private readonly cluster: Cluster,
  ) {}

  onApplicationBootstrap(): void {
    this.bus.join('room', this.world.pid);
  }

  publish({ id }: Call): void {
    this.bus.publish('news', id);
  }

  send({ id }: Call): void {
    for (const node of this.bus.handlersOf('letters')) this.bus.send(node, 'letters', id);
  }

  @OnClusterMessage('news')
  @OnClusterMessage('letters')
  hear({ body: id }: ClusterMessage<number>): void {
    this.world.note({ type: 'heard', id });
  }

  async forward({ id }: Call): Promise<void> {
    const receipt = await this.sell(id);
    ok(receipt.id === id, 'a forwarded call has a wrong result');
  }

  @LeaderOnly({ forward: true })
  async sell(id: number): Promise<Receipt> {
    this.world.note({ type: 'served', id });
    await this.world.sleep(this.drawWorkMs());
    return new Receipt(id);
  }

  async refund({ id }: Call): Promise<void> {
    const error = await this.decline(id).catch((thrown: unknown) => thrown);
    if (!(error instanceof (id % 2 ? Declined : ConflictException))) throw error;
  }

  @LeaderOnly({ forward: true, errors: [Declined] })
  async decline(id: number): Promise<void> {
    this.world.note({ type: 'served', id });
    throw id % 2 ? new Declined('declined', { cause: new RangeError('too much') }) : new ConflictException();
  }

  async request({ id }: Call): Promise<void> {
    equal(await this.bus.request(this.chooseTarget(id), 'stock', id), id, 'a request has a wrong answer');
  }

  @OnClusterMessage('stock', { concurrency: 100 })
  async checkStock({ body: id, signal }: ClusterMessage<number>): Promise<number> {
    this.world.note({ type: 'served', id });
    await sleepUnlessAborted(this.world, this.drawWorkMs(), signal);
    return id;
  }

  /** Resolves with the number of answers. */
  async ask(): Promise<number> {
    return (await this.bus.ask('version')).answers.length;
  }

  @OnClusterMessage('version')
  tellVersion({ from }: ClusterMessage): unknown {
    return from;
  }

  async stream({ id }: Call): Promise<void> {
    const leave = this.bus.join('readers', id);
    const lines: unknown[] = [];
    try {
      for await (const line of this.bus.stream(this.chooseTarget(id), 'lines', id)) lines.push(line);
    } finally {
      leave();
    }
    deepEqual(lines, [1, 2, 3], 'a stream has wrong values');
  }

  @OnClusterMessage('lines', { concurrency: 100 })
  streamLines({ body: id }: ClusterMessage<number>): AsyncGenerator<number> {
    this.world.note({ type: 'served', id });
    return this.writeLines();
  }

  private async *writeLines(): AsyncGenerator<number> {
    for (const line of [1, 2, 3]) yield await this.world.sleep(this.drawWorkMs() / 3).then(() => line);
  }

  @OnGroupJoined('room')
  @OnGroupLeft('room')
  noteMember({ type, member }: GroupJoinedEvent | GroupLeftEvent): void {
    this.world.note({ type: 'turned', subject: `member ${member}`, isOn: type === 'groupJoined' });
  }

  listRoom(): void {
    const items = this.bus
      .groups()
      .flatMap((group) => this.bus.members(group))
      .map(({ metadata }) => String(metadata));
    this.world.note({ type: 'listed', what: 'room', items });
  }

  private chooseTarget(id: number): RequestTarget {
    if (id % 3 === 0) return LEADER;
    return id % 3 === 1 ? keyOf(String(id)) : (this.bus.handlersOf('stock').at(-1) ?? this.cluster.self.name);
  }

  private drawWorkMs(): number {
    return 2_000 * this.world.random() ** 2;
  }
}
