/** Random clients on all nodes. During a scenario, they write, delete and clear. Some keys are shared, others are new. */
import type { AckLevel } from '@nest-cluster/protocol';
import type { StoreFleet } from './fleet.js';
import { pick } from '../settings.js';

const SHARED_KEYS = 3;
const BRIEF_KEYS = 4;
const LEVELS: readonly AckLevel[] = ['local', 'quorum', 'quorum', 'all'];

export class Clients {
  private isWorking = false;
  private fresh = 0;

  constructor(private readonly fleet: StoreFleet) {}

  start(): void {
    if (this.isWorking) return;
    this.isWorking = true;
    this.next();
  }

  stop(): void {
    this.isWorking = false;
  }

  /** One random call. */
  call(): void {
    const { fleet } = this;
    const { random, phase, settings } = fleet;
    const node = pick(fleet.living, random);
    if (node === undefined) return;
    const ack = pick(LEVELS, random);
    const brief = `${phase.number}.brief${Math.floor(random() * BRIEF_KEYS)}`;
    const dice = random();
    if (dice < 0.4)
      fleet.ask(node, 'write', `${phase.number}.shared${Math.floor(random() * SHARED_KEYS)}`, ack);
    else if (dice < 0.5) fleet.ask(node, 'write', `${phase.number}.fresh${this.fresh++}`, ack);
    else if (dice < 0.7) fleet.ask(node, 'write', brief, ack);
    else if (dice < 0.88) fleet.ask(node, 'delete', brief, ack);
    else if (dice < 0.995 || !settings.clears)
      fleet.ask(node, 'write', brief, ack, Math.floor(100 + random() * 4_000));
    else fleet.ask(node, 'clear', '', ack);
  }

  private next(): void {
    const { world, random, settings } = this.fleet;
    world.scheduler.in(-settings.callIntervalMs * Math.log(1 - random()), () => {
      if (!this.isWorking) return;
      this.call();
      // All writes of a turn are sent in one message.
      if (random() < 0.2) this.call();
      this.next();
    });
  }
}
