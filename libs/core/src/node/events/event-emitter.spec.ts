// Together with @nestjs/event-emitter: @OnEvent supports @LeaderOnly (N5), and the events of both stay
// separate.
import { Injectable, Logger, Module, type INestApplication } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Test } from '@nestjs/testing';
import type { ControlPlaneConfig } from '../../mesh/control-plane/config.js';
import type { ClusterEvent, NodeUpEvent } from './cluster-event.js';
import { ClusterLeadership } from '../../leadership/cluster-leadership.js';
import { ClusterModule } from '../../module/cluster.module.js';
import { FakePlane, nodeInfo } from '../../mesh/fakes.fixture.js';
import { OnClusterEvent, OnNodeUp } from './handler.decorators.js';
import { LeaderOnly } from '../../leadership/leader-only.decorator.js';
import { CREATE_CONTROL_PLANE } from '../tokens.js';

@Injectable()
class Orders {
  readonly received: string[] = [];
  constructor(private readonly leadership: ClusterLeadership) {}

  @LeaderOnly({ otherwise: 'skip' })
  @OnEvent('order.*')
  above(id: number, item: string): void {
    this.received.push(`above ${id} ${item} under ${this.leadership.token}`);
  }

  @OnEvent('order.*')
  @LeaderOnly({ otherwise: 'skip' })
  below(id: number): number {
    this.received.push(`below ${id}`);
    return id * 2;
  }

  @OnEvent('order.*')
  everywhere(id: number): void {
    this.received.push(`everywhere ${id}`);
  }

  @OnEvent('stock')
  @LeaderOnly({ otherwise: 'skip' })
  @OnEvent('price')
  either(): void {
    this.received.push('either');
  }

  @OnNodeUp()
  @OnEvent('nodeUp')
  nodeUp(event: NodeUpEvent | string): void {
    this.received.push(typeof event === 'string' ? event : event.node.name);
  }
}

/** Forwards cluster events to the application's own emitter. */
@Injectable()
class Bridge {
  constructor(private readonly emitter: EventEmitter2) {}

  @OnClusterEvent('*')
  forward(event: ClusterEvent): void {
    this.emitter.emit(`cluster.${event.type}`, event);
  }
}

@Injectable()
class Listener {
  readonly received: string[] = [];

  @OnEvent('cluster.*')
  handle({ type }: ClusterEvent): void {
    this.received.push(type);
  }
}

@Module({
  imports: [
    ClusterModule.forRoot({ name: 'me', strategy: 'static' }),
    EventEmitterModule.forRoot({ wildcard: true }),
  ],
  providers: [Orders, Bridge, Listener],
})
class App {}

describe('with @nestjs/event-emitter', () => {
  let app: INestApplication;
  let plane: FakePlane;
  let orders: Orders;
  let emitter: EventEmitter2;

  beforeAll(() => {
    Logger.overrideLogger(false);
    process.env.CLUSTER_HOSTS = '127.0.0.1:45893';
  });
  afterAll(() => {
    delete process.env.CLUSTER_HOSTS;
  });

  beforeEach(async () => {
    const module = await Test.createTestingModule({ imports: [App] })
      .overrideProvider(CREATE_CONTROL_PLANE)
      .useValue((config: ControlPlaneConfig) => (plane = new FakePlane(config)))
      .compile();
    app = await module.createNestApplication().init();
    orders = app.get(Orders);
    emitter = app.get(EventEmitter2);
  });
  afterEach(() => app.close());

  const lead = (token: number) => plane.lead(token, Number.MAX_SAFE_INTEGER);

  it('N5: @LeaderOnly limits @OnEvent handlers to the leader, in either decorator order', () => {
    emitter.emit('order.new', 1, 'tea');
    expect(orders.received).toEqual(['everywhere 1']);
    lead(7);
    emitter.emit('order.new', 2, 'tea');
    expect(orders.received.slice(1).sort()).toEqual(['above 2 tea under 7', 'below 2', 'everywhere 2']);
  });

  it('N5: the emitter gets their results on the leader, and undefined elsewhere', async () => {
    expect(await emitter.emitAsync('order.new', 4)).toEqual([undefined, undefined, undefined]);
    lead(1);
    expect(await emitter.emitAsync('order.new', 4)).toEqual([undefined, 8, undefined]);
  });

  it('N5: one @LeaderOnly between two @OnEvent applies to both', () => {
    emitter.emit('stock');
    emitter.emit('price');
    expect(orders.received).toEqual([]);
    lead(1);
    emitter.emit('stock');
    emitter.emit('price');
    expect(orders.received).toEqual(['either', 'either']);
  });

  it('one method may handle events of both, gets each event once, and the two do not mix', () => {
    plane.show({}, { type: 'nodeUp', node: nodeInfo('other') });
    expect(orders.received).toEqual(['other']);
    emitter.emit('nodeUp', 'my own event');
    expect(orders.received).toEqual(['other', 'my own event']);
  });

  it('a handler can forward cluster events', () => {
    plane.show({}, { type: 'nodeUp', node: nodeInfo('other') });
    lead(1);
    expect(app.get(Listener).received).toEqual(['nodeUp', 'leadershipAcquired', 'leaderChanged']);
  });
});
