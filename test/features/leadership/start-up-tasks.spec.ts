/** A shutdown beside a method that began with the term (L4). */
import { setTimeout as delay } from 'node:timers/promises';
import { Inject, Injectable } from '@nestjs/common';
import {
  ClusterLeadership,
  OnElectionAcquired,
  OnLeadershipAcquired,
  type Leadership,
} from '@nest-cluster/core';
import { RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { ClusterTestingModule } from '@nest-cluster/testing';

interface Term {
  readonly signal: AbortSignal;
}
type Task = (term: Term, leadership: Leadership, sleep: (ms: number) => Promise<void>) => Promise<unknown>;

const aborted = (signal: AbortSignal) => new Promise((resolve) => signal.addEventListener('abort', resolve));

describe.each([
  ['mesh', 3, undefined],
  ['engine', 1, undefined],
  ['engine', 2, 'search'],
] as const)('a leader on the %s with %d nodes, in the election %s', (backend, nodes, election) => {
  const OnAcquired = election ? OnElectionAcquired(election) : OnLeadershipAcquired();
  const electionOf = (leadership: ClusterLeadership) =>
    election ? leadership.election(election) : leadership;
  let cluster: ClusterTestingModule;
  afterEach(() => cluster.close());

  /** Returns the whole seconds until the leader has stopped and the next one leads, and the lines of the log that name the task. */
  async function stopBeside(task: Task): Promise<{ seconds: number; lines: string[] }> {
    @Injectable()
    class Search {
      constructor(
        @Inject(ClusterLeadership) private readonly leadership: ClusterLeadership,
        @Inject(RUNTIME) private readonly runtime: Runtime,
      ) {
        electionOf(leadership);
      }

      @OnAcquired
      warmUp(term: Term): Promise<unknown> {
        return task(
          term,
          electionOf(this.leadership),
          (ms) => new Promise((resolve) => this.runtime.after(ms, resolve)),
        );
      }

      @OnAcquired
      follow({ signal }: Term): Promise<unknown> {
        return Promise.all([signal, electionOf(this.leadership).signal].map(aborted));
      }
    }
    const lines: string[] = [];
    const note = (line: unknown) => void lines.push(String(line));
    cluster = await ClusterTestingModule.start({
      seed: 1,
      backend,
      nodes,
      logger: { log: () => undefined, warn: note, error: note },
      module: (node) => ({ imports: [node], providers: [Search] }),
    });
    const findLeader = () =>
      cluster.nodes.filter((node) => node.isRunning && electionOf(node.leadership).isLeader())[0];
    await cluster.eventually('a node leads', findLeader);
    await cluster.advance(2_000);
    const since = cluster.now;
    await findLeader()?.stop();
    if (nodes > 1) await cluster.eventually('another node leads', findLeader);
    return {
      seconds: Math.floor((cluster.now - since) / 1_000),
      lines: lines.filter((line) => line.includes('Search.')),
    };
  }

  it('gives half of the timeout to a method that never takes its signal, and names it', async () => {
    expect(await stopBeside((_term, _leadership, sleep) => sleep(300_000))).toEqual({
      seconds: 5,
      lines: [expect.stringContaining('Search.warmUp() still runs')],
    });
  });

  it.each(['event', 'leadership'])('waits for a method that takes the signal of its %s', async (source) => {
    const outcome = await stopBeside(async (term, leadership, sleep) => {
      await sleep(100);
      await aborted((source === 'event' ? term : leadership).signal);
      await sleep(8_000);
    });
    expect(outcome).toEqual({ seconds: 8, lines: [] });
  });

  it('reports no error when the signal aborts a timer of Node', async () => {
    expect(await stopBeside(({ signal }) => delay(60_000, 0, { signal }))).toEqual({ seconds: 0, lines: [] });
  });
});
