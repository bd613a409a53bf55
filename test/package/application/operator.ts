/** What an operator does with the shop during a move or a restore. */
import { until } from '../../support/until.js';
import { MANAGEMENT_TOKEN, type Shop } from './shop.js';

export type Variables = Readonly<Record<string, string>>;

export const WAIT_MS = 120_000;

export class Operator {
  constructor(private readonly shop: Shop) {}

  async manage(method: string, path: string): Promise<string> {
    const headers = { authorization: `Bearer ${MANAGEMENT_TOKEN}` };
    const response = await fetch(`${this.shop.nextReplica().origin}/cluster/${path}`, { method, headers });
    if (!response.ok) throw new Error(`${method} ${path} got ${response.status}: ${await response.text()}`);
    return response.text();
  }

  async post(path: string): Promise<string> {
    const answer = await this.shop.nextReplica().request('POST', path);
    if (answer.status !== 201) throw new Error(`POST ${path} got ${answer.status}: ${answer.text}`);
    return answer.text;
  }

  async rollOut(settings: Variables): Promise<void> {
    const { shop } = this;
    shop.settings = settings;
    for (const old of shop.serving.slice()) {
      await shop.stopReplica(old, 'SIGTERM');
      await shop.addReplicas(1);
    }
  }

  async stopAll(): Promise<void> {
    await Promise.all(this.shop.serving.slice().map((old) => this.shop.stopReplica(old, 'SIGTERM')));
  }

  countWork(): number {
    return this.shop.readNotes('tickBegan', 'swept', 'reminded', 'chargeFailed').length;
  }

  async awaitTick(): Promise<void> {
    const now = Date.now();
    const hasCaughtUp = (): boolean => Number(this.shop.readNotes('tick').at(-1)?.['value']) > now;
    await until('the job has caught up', hasCaughtUp, WAIT_MS);
  }
}
