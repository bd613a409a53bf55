import type { CronGuarantee, StoredRun } from '@nest-cluster/protocol';
import { INTERVAL_MS, JobChecker } from './job-checker.js';

/** Passes runs to a checker, and collects the broken rules. */
class History {
  readonly broken: string[] = [];
  private readonly checker: JobChecker;

  constructor(guarantee: CronGuarantee = 'atLeastOnce') {
    this.checker = new JobChecker(guarantee, (rule) => this.broken.push(rule));
  }

  /** A run of this tick begins. `missed`: the number of missed ticks until then. */
  begin(tick: number, owner: string, missed = 0): StoredRun {
    const run = {
      scheduledAt: tick * INTERVAL_MS,
      isManual: false,
      missed: 0,
      attempt: 1,
      node: owner,
      owner,
    };
    const started = { ...run, startedAt: 0 };
    this.checker.began(started, missed);
    return started;
  }

  complete(tick: number, owner: string, missed = 0): void {
    this.checker.ended(this.begin(tick, owner, missed), 'done');
  }

  down(owner: string): void {
    this.checker.foundDown(owner);
  }

  lose(): void {
    this.checker.mayLose();
  }
}

describe('the checker of scheduled jobs', () => {
  it('accepts runs one after the other, with counted gaps', () => {
    const history = new History();
    history.complete(1, 'a');
    history.complete(2, 'b');
    history.complete(5, 'b', 2);
    expect(history.broken).toEqual([]);
  });

  it('C2: rejects two runs at the same time, unless the node of the first is down', () => {
    const history = new History();
    history.begin(1, 'a');
    history.begin(2, 'b');
    expect(history.broken).toEqual(['C2']);
    history.down('b');
    history.down('a');
    history.begin(3, 'c');
    expect(history.broken).toEqual(['C2']);
  });

  it('C2: rejects a tick after a later one', () => {
    const history = new History();
    history.complete(2, 'a');
    history.complete(1, 'a');
    expect(history.broken).toEqual(['C2']);
  });

  it('C3: rejects a second run of a completed tick', () => {
    const history = new History();
    history.complete(1, 'a');
    history.complete(1, 'b');
    expect(history.broken).toEqual(['C3']);
  });

  it.each([
    ['atLeastOnce', []],
    ['atMostOnce', ['C3']],
  ] as const)('C3: judges a second run of an interrupted tick by its guarantee: %s', (guarantee, broken) => {
    const history = new History(guarantee);
    history.begin(1, 'a');
    history.down('a');
    history.complete(1, 'b');
    expect(history.broken).toEqual(broken);
  });

  it('C4: rejects a gap that does not count as missed', () => {
    const history = new History();
    history.complete(1, 'a');
    history.complete(4, 'a', 1);
    expect(history.broken).toEqual(['C4']);
  });

  it('accepts everything after a majority has lost its state', () => {
    const history = new History();
    history.begin(5, 'a');
    history.lose();
    history.complete(3, 'b');
    expect(history.broken).toEqual([]);
  });
});
