/** No other node can take over from a lone one, so a leader-only call waits until it leads again, also at the end of a term. */
import { once } from 'node:events';
import { Injectable } from '@nestjs/common';
import {
  ClusterLeadership,
  ClusterStore,
  LeaderOnly,
  OnLeadershipAcquired,
  OnLeadershipLost,
} from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;

afterEach(() => cluster.close());

it.each([
  ['a task that awaits it', 'a short outage', 'engine'],
  ['a task that returns', 'a pause', 'engine'],
  ['a handler of the loss', 'a pause', 'engine'],
  ['a handler of the loss', 'a pause', 'mesh'],
] as const)('runs the call of %s after %s on the backend %s', async (caller, fault, backend) => {
  const outcomes: string[] = [];
  const note = (call: Promise<string>) =>
    call.catch(({ code }: { code: string }) => code).then((outcome) => outcomes.push(outcome));

  @Injectable()
  class Feed {
    @OnLeadershipAcquired()
    async follow({ signal }: { signal: AbortSignal }): Promise<void> {
      await once(signal, 'abort');
      if (caller === 'a task that awaits it') await note(this.save());
      if (caller === 'a task that returns') void note(this.save());
    }

    @OnLeadershipLost()
    stop(): void {
      if (caller === 'a handler of the loss') void note(this.save());
    }

    @LeaderOnly()
    async save(): Promise<string> {
      return 'saved';
    }
  }

  cluster = await ClusterTestingModule.start({
    seed: 1,
    backend,
    nodes: ['shop@a'],
    module: (node) => ({ imports: [node], providers: [Feed] }),
  });
  await cluster.advance(10_000);
  if (fault === 'a pause') await cluster.skip(30_000);
  else {
    cluster.engine.isAvailable = false;
    await cluster.advance(3_000);
    cluster.engine.isAvailable = true;
  }
  await cluster.advance(20_000);
  expect(outcomes).toEqual(['saved']);
});

it.each(['engine', 'mesh'] as const)(
  'leads again on the %s beside a loop that ignores its signal',
  async (backend) => {
    let saved = 0;
    @Injectable()
    class Sync {
      constructor(
        private readonly leadership: ClusterLeadership,
        private readonly store: ClusterStore,
      ) {}

      @LeaderOnly()
      async loop(nextRound: () => Promise<unknown>): Promise<void> {
        while (await nextRound()) if (this.leadership.isLeader()) await this.store.set('saved', ++saved);
      }
    }
    cluster = await ClusterTestingModule.start({
      seed: 1,
      backend,
      nodes: ['shop@a'],
      module: (node) => ({ imports: [node], providers: [Sync] }),
    });
    let beginRound = (_goesOn: boolean): void => undefined;
    const ended = cluster.leader!.get(Sync).loop(() => new Promise((resolve) => (beginRound = resolve)));
    await cluster.advance(1_000);
    await cluster.skip(30_000);
    await cluster.advance(30_000);
    beginRound(true);
    await cluster.advance(1_000);
    beginRound(false);
    await cluster.finish(ended);
    expect(saved).toBe(1);
  },
);
