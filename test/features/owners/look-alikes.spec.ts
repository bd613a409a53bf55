/** Two leader-only methods with one name are two jobs, unless a deploy may have made one of the other (L24). */
import { resolve } from 'node:path';
import { Injectable, type Provider } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { LeaderOnly, OnStoreWritten, StoreWrittenEvent } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { checkRule, replaceMethod } from '../store/rules.fixture.js';
import { unwrapLeadership } from '@nest-cluster/core/internal';

const MINUTE = 60_000;

let cluster: ClusterTestingModule;
let seen: string[] = [];
let logged: string[] = [];
afterEach(() => cluster.close());

function createTimer(name: string, expression = '*/10 * * * * *'): Provider {
  @Injectable()
  class Timer {
    @Cron(expression)
    @LeaderOnly()
    handleCron(): void {
      seen.push(name);
    }
  }
  return Object.defineProperty(Timer, 'name', { value: name });
}

function createListener(name: string): Provider {
  @Injectable()
  class Listener {
    @OnStoreWritten('order:*')
    @LeaderOnly()
    handle({ key }: StoreWrittenEvent): void {
      seen.push(`${name} ${key}`);
    }
  }
  return Object.defineProperty(Listener, 'name', { value: name });
}

@Injectable()
class Tokens {
  @LeaderOnly()
  rotate(): void {}
}

/** The first node leads. A node that starts again gets what `code` has then. */
async function start(code: Record<string, Provider[]>): Promise<void> {
  [seen, logged] = [[], []];
  const note = (message: unknown): void => void logged.push(String(message));
  cluster = await ClusterTestingModule.start({
    seed: 1,
    backend: 'engine',
    logger: { log: () => undefined, warn: note, error: note },
    nodes: Object.keys(code),
    module: (node, name) => ({ imports: [node, ScheduleModule.forRoot()], providers: code[name] ?? [] }),
  });
  await letFirstLead();
}

async function letFirstLead(): Promise<void> {
  const [first] = cluster.nodes;
  for (const node of cluster.nodes) unwrapLeadership(node.leadership).deferToOthers(node !== first, 'heir');
  while (cluster.leader !== first) {
    cluster.leader?.leadership.stepDown();
    await cluster.advance(3_000);
  }
}

async function restart(name: string): Promise<void> {
  await cluster.node(name).stop();
  await cluster.node(name).start();
}

async function restartFrom(script: string, name: string): Promise<void> {
  const argv = jest.replaceProperty(process, 'argv', [process.execPath, resolve(script)]);
  await restart(name).finally(() => argv.restore());
}

async function listRunning(ms: number): Promise<string[]> {
  seen = [];
  await cluster.advance(ms);
  return [...new Set(seen)].sort();
}

it('both run within a minute if the base names differ, and each gets all ticks through a change of the leader', async () => {
  await start({ 'api@a': [createTimer('Purge')], 'worker@w': [createTimer('Dunning')] });
  expect(await listRunning(50_000)).toEqual(['Dunning', 'Purge']);
  await cluster.advance(10_000 - (cluster.now % 10_000) - 10);
  seen = [];
  unwrapLeadership(cluster.node('api@a').leadership).deferToOthers(true, 'heir');
  unwrapLeadership(cluster.node('worker@w').leadership).deferToOthers(false, 'heir');
  cluster.leader?.leadership.stepDown();
  await cluster.advance(25_000);
  expect(seen.toSorted().join()).toBe('Dunning,Dunning,Dunning,Purge,Purge,Purge');
});

it('two listeners with one name each get the events from before the appointment of the deputy', async () => {
  await start({ 'api@a': [createListener('Mails')], 'worker@w': [createListener('Books')] });
  await cluster.finish(cluster.node('api@a').store.set('order:1', 1));
  await cluster.advance(50_000);
  expect(seen.toSorted()).toEqual(['Books order:1', 'Mails order:1']);
});

it('both run after ten minutes under one base name if their times differ', async () => {
  await start({ 'shop@a': [createTimer('Purge')], 'shop@w': [createTimer('Dunning', '*/15 * * * * *')] });
  expect(await listRunning(9 * MINUTE)).toEqual(['Purge']);
  expect(await listRunning(90_000)).toEqual(['Dunning', 'Purge']);
});

it('one waits if nothing tells them from a rename, and its node names both methods and the choices', async () => {
  await start({ 'shop@a': [createTimer('Purge')], 'shop@w': [createTimer('Dunning')] });
  expect(await listRunning(11 * MINUTE)).toEqual(['Purge']);
  expect(logged).toContainEqual(
    expect.stringMatching(
      /Dunning.handleCron\(\).*looks like another name of Purge.handleCron\(\).*CLUSTER_NODE_BASENAME.*@LeaderOnly\('name'\)/,
    ),
  );
});

it.each([
  ['dist/apps/worker/main.js', ['Dunning', 'Purge']],
  ['dist/apps/api/main', ['Purge']],
])(
  'under one base name, a node that starts from %s beside dist/apps/api/main.js leads to %j',
  async (script, running) => {
    await start({ 'shop@a': [createTimer('Purge')], 'shop@w': [createTimer('Dunning')] });
    await restartFrom('dist/apps/api/main.js', 'shop@a');
    await restartFrom(script, 'shop@w');
    await letFirstLead();
    expect(await listRunning(11 * MINUTE)).toEqual(running);
  },
);

it('both run once the workers have got a base name of their own', async () => {
  const [purge, dunning] = [createTimer('Purge'), createTimer('Dunning')];
  await start({ 'shop@a': [purge], 'shop@w': [dunning], 'worker@w': [dunning] });
  await cluster.node('shop@w').stop();
  expect(await listRunning(MINUTE)).toEqual(['Dunning', 'Purge']);
});

checkRule(
  'a method that both kinds had does not run beside its new name while only the workers are deployed',
  async () => {
    const shared = createTimer('Purge');
    const code = { 'api@a': [shared, Tokens], 'worker@w': [shared] };
    await start(code);
    await cluster.advance(5_000);
    code['worker@w'] = [createTimer('CleanUp')];
    await restart('worker@w');
    expect(await listRunning(2 * MINUTE)).toEqual(['Purge']);
  },
  {
    'a node forgets which kinds had its method': replaceMethod(
      'LeaderOffers',
      'noteSharers',
      () => undefined,
    ),
  },
);

it('a method that both kinds had does not run beside its new name if the API has only just met the old workers', async () => {
  const shared = createTimer('Purge');
  const code = { 'api@a': [shared, Tokens], 'worker@w': [shared] };
  await start(code);
  await restart('api@a');
  await cluster.advance(500);
  code['worker@w'] = [createTimer('CleanUp')];
  await restart('worker@w');
  await letFirstLead();
  expect(await listRunning(2 * MINUTE)).toEqual(['Purge']);
});

it('a renamed method does not run beside its predecessor if each process has a name of its own', async () => {
  const [purge, cleanUp] = [createTimer('Purge'), createTimer('CleanUp')];
  await start({
    'shop-7d9f8-x2k4p@a': [purge],
    'shop-7d9f8-mq7zt@b': [purge],
    'shop-5c6b4-h8wvn@c': [cleanUp],
  });
  expect(await listRunning(2 * MINUTE)).toEqual(['Purge']);
});

it('a renamed method of a deputy goes on at once, and a new one waits', async () => {
  @Injectable()
  class Reports {
    @Cron('*/10 * * * * *')
    @LeaderOnly()
    render(): void {
      seen.push('Reports');
    }
  }
  const code = { 'shop@a': [Tokens as Provider], 'shop@w': [createTimer('Dunning')] };
  await start(code);
  expect(await listRunning(10.5 * MINUTE)).toEqual(['Dunning']);
  code['shop@w'] = [createTimer('Reminders'), Reports];
  await restart('shop@w');
  expect(await listRunning(15_000)).toEqual(['Reminders']);
});
