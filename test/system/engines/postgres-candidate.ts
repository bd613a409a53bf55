/** A candidate in this process, without work. */
import { randomBytes } from 'node:crypto';
import type { LeadershipProvider } from '@nest-cluster/core';
import { monotonicMs } from '@nest-cluster/core/internal';

export class Candidate {
  readonly lost: string[] = [];

  private constructor(
    readonly name: string,
    readonly provider: LeadershipProvider,
  ) {}

  static async start(name: string, provider: LeadershipProvider): Promise<Candidate> {
    const candidate = new Candidate(name, provider);
    const incarnation = randomBytes(16).toString('hex');
    await provider.start(
      { cluster: 'test', name, incarnation, candidate: true, priority: 0, rank: () => 0 },
      {
        acquired: () => undefined,
        lost: (token, reason) => {
          candidate.lost.push(reason);
          provider.workEnded(token);
        },
        leaderChanged: () => undefined,
      },
    );
    return candidate;
  }

  get isLeader(): boolean {
    return this.provider.leadsUntil() > monotonicMs();
  }
}
