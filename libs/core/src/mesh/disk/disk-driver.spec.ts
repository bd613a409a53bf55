import { VirtualTime } from '../../support/virtual-time.js';
import { DiskDriver, SYNC_MS_MAX } from './disk-driver.js';
import { MemoryDisk } from './memory-disk.js';

async function setUp() {
  const time = new VirtualTime({ seed: 1 });
  const disk = new MemoryDisk(time.runtime, () => 10);
  const driver = new DiskDriver(disk, time.runtime);
  const load = () => time.finish(new Promise((resolve) => driver.load(resolve)));
  const attach = () => {
    const heard: string[] = [];
    const note = (what: string) => () => void heard.push(what);
    const writer = driver.attach({
      persisted: note('persisted'),
      failed: note('failed'),
      rewrite: note('rewrite'),
      recovered: note('recovered'),
    });
    return {
      heard,
      put: (key: string, isWhole = false) =>
        writer.commit([{ table: 'store', rows: [[key, Uint8Array.of(1)]] }], isWhole),
      hears: (what: string) => time.eventually(what, () => heard.at(-1) === what),
    };
  };
  await load();
  const [one, other] = [attach(), attach()];
  const failOnce = async () => {
    one.put('old');
    await one.hears('persisted');
    disk.failure = new Error('full');
    one.put('lost');
    await other.hears('failed');
    disk.failure = undefined;
    other.put('ignored');
    await other.hears('rewrite');
  };
  return { time, disk, driver, load, attach, one, other, failOnce, keys: () => [...disk.file.store.keys()] };
}

it('R1: joins the commits of one turn, and answers after the sync', async () => {
  const { time, driver, one, other, keys } = await setUp();
  one.put('a');
  other.put('b');
  await time.advance(5);
  expect(one.heard).toEqual([]);
  await other.hears('persisted');
  expect([keys(), driver.counters.commits]).toEqual([['a', 'b'], 1]);
});

it('R5: leaves a failed file as it is, until all users have written a new one', async () => {
  const { time, driver, one, other, keys, failOnce } = await setUp();
  await failOnce();
  one.put('a', true);
  other.put('b');
  await time.advance(1_000);
  expect([keys(), driver.state]).toEqual([['old'], 'rewriting']);
  other.put('c', true);
  await one.hears('recovered');
  expect([keys(), driver.failure]).toEqual([['a', 'b', 'c'], undefined]);
});

it('R5: a sync that hangs fails, and its late end acknowledges nothing', async () => {
  const { time, disk, one } = await setUp();
  disk.delayMs = () => 3 * SYNC_MS_MAX;
  one.put('a');
  await time.advance(SYNC_MS_MAX + 100);
  expect(one.heard).toEqual(['failed']);
  disk.delayMs = () => 1;
  await one.hears('rewrite');
  expect(one.heard).toEqual(['failed', 'rewrite']);
});

it('gives the next incarnation what the last one had committed, and nothing later', async () => {
  const { driver, load, one, other } = await setUp();
  one.put('a');
  const loading = load();
  other.put('late');
  await loading;
  expect(Array.from(driver.takeRows('store'), ([key]) => key)).toEqual(['a']);
  expect(one.heard).toEqual([]);
});

it('R4: never completes the half-written file of an earlier incarnation', async () => {
  const { load, attach, one, keys, failOnce } = await setUp();
  await failOnce();
  one.put('half', true);
  await one.hears('persisted');
  await load();
  const next = attach();
  await next.hears('rewrite');
  expect([keys(), next.heard]).toEqual([['old'], ['failed', 'rewrite']]);
  next.put('new', true);
  await next.hears('recovered');
  expect(keys()).toEqual(['new']);
});

it('R5: the next incarnation waits for a sync that hangs', async () => {
  const { disk, load, attach, one } = await setUp();
  disk.delayMs = () => 2 * SYNC_MS_MAX;
  one.put('a');
  await one.hears('failed');
  disk.delayMs = () => 1;
  expect(await load()).toMatchObject({ type: 'loaded' });
  await attach().hears('rewrite');
});

it('R5: checks its files after a commit that was running when they were deleted', async () => {
  const { time, disk, driver, one } = await setUp();
  Object.assign(disk, { checkFiles: (done: (error: Error) => void) => done(new Error('deleted')) });
  one.put('a');
  await time.advance(5);
  driver.checkFiles();
  expect(driver.mayRecoverSoon).toBe(true);
  await one.hears('failed');
  expect(one.heard).toEqual(['persisted', 'failed']);
});
