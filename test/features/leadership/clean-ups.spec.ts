/** L4: the next leader waits for the handlers of a loss. */
import { Injectable } from '@nestjs/common';
import {
  OnElectionAcquired,
  OnElectionLost,
  OnLeadershipAcquired,
  OnLeadershipLost,
} from '@nest-cluster/core';
import type { TestNode } from '@nest-cluster/testing';
import { BACKENDS, stage } from './leader-work.fixture.js';

let steps: string[];
let cleanUpMs: number;

@Injectable()
class Feed {
  @OnLeadershipAcquired()
  @OnElectionAcquired('feed:*')
  open({ election = 'cluster' }): void {
    steps.push(`${election} opened`);
  }

  @OnLeadershipLost()
  @OnElectionLost('feed:*')
  async close({ election = 'cluster' }): Promise<void> {
    await stage.sleep(cleanUpMs);
    steps.push(`${election} closed`);
  }
}

const FEEDS = Array.from('abcdefghijklmnopqrst', (letter) => `feed:${letter}`);
const listElections = ({ leadership }: TestNode) => [
  leadership,
  ...FEEDS.map((name) => leadership.election(name)),
];
let led: string[];
const listSteps = (election: string): string[] => steps.filter((step) => step.startsWith(election));

describe.each(BACKENDS)('on the %s', (backend) => {
  async function lead(ms: number): Promise<TestNode> {
    [steps, cleanUpMs] = [[], 0];
    const cluster = await stage.start([Feed], { backend });
    const leader = cluster.leader!;
    for (const node of cluster.nodes) listElections(node);
    await cluster.advance(10_000);
    led = ['cluster', ...FEEDS.filter((name) => leader.leadership.election(name).isLeader())];
    expect(led.length).toBeGreaterThan(2);
    [steps, cleanUpMs] = [[], ms];
    return leader;
  }

  it.each(['a shutdown', 'stepDown()'])('each election waits for its own handler after %s', async (cause) => {
    const leader = await lead(3_000);
    if (cause === 'a shutdown') await leader.stop();
    else for (const election of listElections(leader)) election.stepDown();
    await stage.cluster.advance(10_000);
    for (const name of led) expect(listSteps(name)).toEqual([`${name} closed`, `${name} opened`]);
  });

  it('a handler that hangs is named, and leaves half of the shutdown to the application', async () => {
    const leader = await lead(3_600_000);
    const since = stage.cluster.now;
    await leader.stop();
    expect(stage.cluster.now - since).toBeLessThan(7_000);
    await stage.cluster.eventually('the next leader begins', () => steps.includes('cluster opened'), 1_000);
    expect(stage.lines.filter((line) => line.startsWith('Feed.close() still runs'))).toHaveLength(led.length);
  });
});
