/** Generates messages of a malicious node with the secret: any valid message, from true and false parts. */
import type { Ballot, LeadershipMessage, VoterConfiguration, VoterRecord } from '../message.js';
import type { Incarnation, NodeName } from '../node.js';
import type { Random } from '../random.js';

const CENTURY_MS = 100 * 365.25 * 86_400_000;
const REMOVED_MAX = 80;

export class MaliciousNode {
  /** Numbers from other messages. Almost correct values have more effect than random ones. */
  private readonly numbers: number[] = [0, 1];
  private generation = 0;

  constructor(
    private readonly self: Incarnation,
    private readonly others: readonly Incarnation[],
    private readonly random: Random,
  ) {}

  learn(message: LeadershipMessage): void {
    const counters = 'ballot' in message ? [message.ballot.counter] : [];
    if ('token' in message) counters.push(message.token);
    if ('configuration' in message && message.configuration)
      counters.push(message.configuration.token, message.configuration.step);
    for (const number of counters) this.numbers[this.below(Math.min(64, this.numbers.length + 1))] = number;
  }

  say(wall: number): LeadershipMessage {
    const count = (): number => this.count(wall);
    const [ballot, round] = [this.ballot(wall), this.below(8)];
    const configuration = this.chance(0.5) ? { configuration: this.configuration(wall) } : {};
    switch (this.below(9)) {
      case 0:
        return {
          type: 'abstention',
          leftMs: count(),
          contacts: { nodes: this.below(9), digest: count() },
          tokenMax: count(),
        };
      case 1:
        return { type: 'prepare', ballot, ...configuration };
      case 2:
        return { type: 'promise', ballot, tokenMax: count() };
      case 3: {
        const leading = this.chance(0.5);
        return { type: 'accept', ballot, round, token: count(), leaseMs: 2_000, leading, ...configuration };
      }
      case 4:
        return { type: 'accepted', ballot, round };
      case 5:
        return {
          type: 'reject',
          ballot,
          round,
          promised: count(),
          tokenMax: count(),
          blockedMs: count(),
          ...configuration,
        };
      case 6:
        return { type: 'release', ballot };
      case 7:
        return { type: 'leading', token: count(), leaseMs: this.pick([0, 2_000, count()]) };
      default:
        return { type: 'resigned', token: count() };
    }
  }

  forgeRecord(wall: number): VoterRecord {
    const all = [this.self, ...this.others];
    const voters = Array.from({ length: this.below(6) }, () => this.pick(all)).map((incarnation) => ({
      name: (this.chance(0.8) ? incarnation : this.pick(all)) as string as NodeName,
      incarnation,
    }));
    if (this.chance(0.2)) this.generation++;
    return {
      founding: this.below(2),
      generation: this.generation,
      founder: this.pick(all),
      ballot: this.ballot(wall),
      step: this.count(wall),
      isFirst: this.chance(0.5),
      list: { version: this.count(wall), author: this.pick([null, ...all]), voters, lockMs: 0 },
    };
  }

  private configuration(wall: number): VoterConfiguration {
    return {
      token: this.count(wall),
      step: this.count(wall),
      nodes: this.chance(0.8) ? this.below(9) : this.below(2 ** 16),
      removed: this.incarnations(),
      absent: this.incarnations(),
      unanimous: this.chance(0.3),
    };
  }

  private ballot(wall: number): Ballot {
    return { counter: this.count(wall), proposer: this.pick([this.self, this.self, ...this.others]) };
  }

  private count(wall: number): number {
    const near = this.pick(this.numbers) + this.below(3);
    return this.chance(0.8) ? near : this.pick([wall, wall + CENTURY_MS, wall + CENTURY_MS / 2, 2 ** 52]);
  }

  private incarnations(): Incarnation[] {
    const real = this.others.filter(() => this.chance(0.3));
    const madeUp = Array.from(
      { length: this.chance(0.3) ? this.below(REMOVED_MAX) : 0 },
      () => `x${this.below(1_000)}`,
    );
    return [...real, ...(madeUp as Incarnation[])];
  }

  private pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  private chance(probability: number): boolean {
    return this.random() < probability;
  }

  private below(end: number): number {
    return Math.floor(this.random() * end);
  }
}
