import type { ClusterStrategy, StrategyContext } from '../backend/cluster-strategy.js';

/** A strategy that shares a list of addresses between all applications of a test. */
export class Board implements ClusterStrategy {
  readonly name = 'board';
  readonly carriesPort = true;

  constructor(private readonly board: Set<string>) {}

  start({ self }: StrategyContext): void {
    this.board.add(`${self.host}:${self.port}`);
  }

  discover(): Promise<readonly string[]> {
    return Promise.resolve([...this.board]);
  }
}
