/** Several tenants that use each transport of the application at once, through its load balancer. */
import { setTimeout as pause } from 'node:timers/promises';
import { io, type Socket } from 'socket.io-client';
import { until } from '../../support/until.js';
import type { Answer, Replica, Shop } from './shop.js';

const TENANTS = ['acme', 'globex', 'initech', 'umbrella'];
const THINK_MS = 100;

export class Tenants {
  readonly failures: string[] = [];
  private readonly sockets = new Map<Replica, Socket>();
  private readonly loops: Promise<void>[];
  private successes = 0;
  private isRunning = true;

  constructor(private readonly shop: Shop) {
    this.loops = TENANTS.map((tenant) => this.sendRequests(tenant));
  }

  async awaitSuccesses(count: number): Promise<void> {
    const goal = this.successes + count;
    await until(`${count} further requests have succeeded`, () => this.successes >= goal);
  }

  async stop(): Promise<void> {
    this.isRunning = false;
    await Promise.all(this.loops);
    for (const socket of this.sockets.values()) socket.close();
  }

  private async sendRequests(tenant: string): Promise<void> {
    for (let round = 0; this.isRunning; round++)
      for (const [name, send] of Object.entries(this.requestsOf(tenant, `${tenant}-${round}`))) {
        const replica = this.shop.nextReplica();
        try {
          await send(replica);
          this.successes++;
        } catch (error) {
          this.failures.push(`${name} on ${replica.name}: ${String(error)}`);
        }
        await pause(THINK_MS);
      }
  }

  private requestsOf(tenant: string, id: string): Record<string, (replica: Replica) => Promise<unknown>> {
    const post = (path: string, status: number) => async (replica: Replica) =>
      checkAnswer(await replica.request('POST', path, tenant), status);
    return {
      order: post(`/orders/${id}`, 201),
      counter: post('/counter', 201),
      rollback: post(`/orders/${id}-declined?declined`, 422),
      observable: post('/counter/slowly', 201),
      queue: post('/counter/later', 201),
      label: post(`/labels/${tenant}`, 201),
      forward: async (replica) => checkAnswer(await replica.request('GET', '/guests/ada', tenant), 200),
      graphql: async (replica) =>
        checkAnswer(
          await replica.request('POST', '/graphql', tenant, { query: 'mutation { increment }' }),
          200,
        ),
      gateway: (replica) => this.socketOf(replica).timeout(60_000).emitWithAck('increment', {}),
    };
  }

  private socketOf(replica: Replica): Socket {
    const socket =
      this.sockets.get(replica) ?? io(replica.origin, { transports: ['websocket'], reconnection: false });
    this.sockets.set(replica, socket);
    return socket;
  }
}

function checkAnswer({ status, text }: Answer, expected: number): void {
  if (status !== expected || text.includes('"errors"')) throw new Error(`${status} ${text}`);
}
