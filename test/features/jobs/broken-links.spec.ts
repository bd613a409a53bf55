/** A mesh with disks lacks its quorum while its links are closed. That alone aborts no run which needs no lease (C9, C20). */
import { OnClusterSchedule } from '@nest-cluster/core';
import { aborted, JobStage } from './jobs.fixture.js';

let stage: JobStage;
let firstRun: { resolve: () => void; reject: (error: Error) => void };
const findOwner = () => stage.cluster.node(stage.ticks[0]!.node);
const isAborted = () => stage.ticks[0]!.signal.aborted;

/** Closes the links of the node that has the run, and lets its dials fail until the cluster heals. */
async function breakLinks(): Promise<void> {
  const { name, host, cluster } = findOwner();
  stage.cluster.split([name], stage.nodes.toSpliced(stage.nodes.indexOf(name), 1));
  for (const transport of stage.cluster['network']['listening'].values())
    if (transport.host === host)
      for (const { incarnation } of cluster.nodes) transport.closeLink(incarnation);
  await stage.cluster.advance(150);
  expect(cluster.state).toBe('red');
}

afterEach(() => stage.cluster.close());

describe.each(['any node', 'a stand-in'])('a run on %s', (runner) => {
  beforeEach(async () => {
    stage = new JobStage({ disks: true });
    const ended = new Promise<void>((resolve, reject) => (firstRun = { resolve, reject }));
    if (runner === 'any node')
      await stage.start(() => [[OnClusterSchedule('mail', { attempts: 1, runOn: 'any' })]]);
    else {
      await stage.start(() => []);
      await stage.giveFollowers([[OnClusterSchedule('mail', { attempts: 1 })]]);
    }
    await stage.cluster.advance(5_000);
    stage.work = (tick) => stage.ticks.length === 1 && Promise.race([ended, aborted(tick)]);
    await stage.call((crons) => crons.schedule('mail', { name: 'ada', delay: 0 }));
    await stage.until(() => stage.ticks.length === 1);
  });

  it('goes on through each short loss of the links, and is not repeated', async () => {
    for (let round = 0; round < 3; round++) {
      await breakLinks();
      stage.cluster.heal();
      await stage.cluster.advance(5_000);
    }
    firstRun.resolve();
    await stage.cluster.advance(5_000);
    expect([isAborted(), stage.ticks.length]).toEqual([false, 1]);
    expect(await stage.call((crons) => crons.listSchedules())).toEqual([]);
  });

  it('is aborted as soon as its node suspects the others', async () => {
    await breakLinks();
    expect(isAborted()).toBe(false);
    await stage.until(() => findOwner().cluster.nodes.some(({ status }) => status === 'suspect'));
    expect(isAborted()).toBe(true);
  });

  it.each([0, 5_000])('uses no attempt for an error that comes %d ms after the loss', async (ms) => {
    await breakLinks();
    stage.cluster.heal();
    await stage.cluster.advance(ms);
    firstRun.reject(new Error('the call has failed'));
    await stage.until(() => stage.ticks.length === 2);
    expect(stage.ticks[1]!.id).toBe(stage.ticks[0]!.id);
  });
});
