/**
 * A leader-only job of every second (L15), a poller (L12) and a slow listener (L11) in real processes. They go through a cold start,
 * deploys, kills, a rollback to the last release and an update from it.
 */
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { describePostgres } from '../../system/engines/postgres-server.js';
import { describeRedis } from '../../system/engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { LAST_RELEASE, programOfRelease } from '../../support/release.js';
import type { StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';
import { closing, startBackend, type Backend } from '../../features/leadership/real-backends.fixture.js';

const PROGRAM = 'leader-work-node.mjs';
const SECOND_MS = 1_000;
const WRITE_MS = 200;
/** So many orders come just before a leader ends, which leaves it a backlog. */
const BURST = 15;
/** A pause depends on when the lease was last renewed, and on when the next tick is due. */
const PHASE_MS = 2_000;
const AROUND_MS = 6_000;
const PATIENCE_MS = 120_000;
const STORY_MS = 900_000;

type Release = 'old' | 'new';

interface Line {
  readonly node: string;
  // prettier-ignore
  readonly deed: 'open' | 'tick' | 'hang' | 'merged' | 'skipped' | 'interrupted' | 'begin' | 'poll' | 'end' | 'ship' | 'killed' | 'log';
  readonly value?: number | string;
  readonly at: number;
}

class Fleet {
  /** The acknowledged orders, with the times at which they were sent. */
  readonly orders = new Map<string, number>();
  private readonly nodes = new Map<string, StoreDriver>();
  private readonly programs = { new: PROGRAM, old: programOfRelease(LAST_RELEASE, PROGRAM) };
  private starts = 0;
  private writes = 0;

  constructor(
    private readonly journal: string,
    private readonly env: Record<string, string>,
  ) {}

  get leader(): string {
    return this.list('begin').at(-1)!.node;
  }

  list(...deeds: Line['deed'][]): Line[] {
    return readFileSync(this.journal, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Line)
      .filter(({ deed }) => deeds.includes(deed));
  }

  async start(release: Release): Promise<void> {
    const name = `${release}-${++this.starts}`;
    const env = { ...this.env, JOURNAL: this.journal };
    const [node] = (await forkNodes(this.programs[release], [name], env)) as [StoreDriver];
    closing.push(() => node.end());
    await until(`${name} is ready`, () => node.ask('isReady'), PATIENCE_MS);
    this.nodes.set(name, node);
  }

  async order(): Promise<void> {
    const [key, at] = [`order:${++this.writes}`, Date.now()];
    await [...this.nodes.values()][this.writes % this.nodes.size]?.ask('order', key).then(
      () => this.orders.set(key, at),
      () => undefined,
    );
  }

  async replace(name: string, release: Release): Promise<void> {
    await this.orderBurst();
    const child = this.nodes.get(name)!.process;
    this.nodes.delete(name);
    child.kill('SIGTERM');
    await until(`${name} has ended`, () => child.exitCode !== null || child.signalCode !== null);
    await this.start(release);
    await this.awaitProgress(`the stop of ${name}`);
  }

  /** A follower goes first and then the leader, so that nodes of both releases could follow it. */
  async rollTo(release: Release): Promise<void> {
    const listLeft = (): string[] => [...this.nodes.keys()].filter((name) => !name.startsWith(release));
    await this.replace(
      listLeft().find((name) => name !== this.leader)!,
      release,
    );
    for (let left; (left = listLeft()).length > 0;)
      await this.replace(left.includes(this.leader) ? this.leader : left[0]!, release);
  }

  /** Returns the pause of the job. */
  async killLeader(release: Release, when: 'between runs' | 'during a run'): Promise<number> {
    await this.orderBurst();
    const [name, since] = [this.leader, Date.now()];
    const node = this.nodes.get(name)!;
    if (when === 'during a run') await node.ask('hang');
    const sign = when === 'during a run' ? 'hang' : 'tick';
    await until(`${name} runs the job`, () => this.list(sign).some(({ at }) => at > since));
    this.nodes.delete(name);
    await node.end();
    const killedAt = Date.now();
    appendFileSync(this.journal, `${JSON.stringify({ node: name, deed: 'killed', at: killedAt })}\n`);
    // A starting process would take the processor from the election.
    const next = await until('the job goes on', () => this.list('tick').find(({ at }) => at > killedAt));
    await this.start(release);
    await this.awaitProgress(`the kill of ${name}`);
    return next.at - this.list('tick').findLast(({ at }) => at <= killedAt)!.at;
  }

  async awaitProgress(after: string): Promise<void> {
    const since = Date.now();
    const hasGoneOn = (deed: Line['deed']): boolean =>
      this.list(deed).filter(({ at }) => at > since).length >= 2;
    await until(
      `all work goes on after ${after}`,
      () => (['tick', 'poll', 'ship'] as const).every(hasGoneOn),
      PATIENCE_MS,
    );
  }

  /** Waits until each tick and each order from that time until now is accounted for. */
  async awaitAllSince(since: number): Promise<void> {
    const first = Math.floor(since / SECOND_MS) + 1;
    const ticks = Array.from({ length: Date.now() / SECOND_MS - first }, (_, at) => (first + at) * SECOND_MS);
    const keys = [...this.orders].flatMap(([key, at]) => (at >= since ? key : []));
    expect(Math.min(ticks.length, keys.length)).toBeGreaterThan(0);
    await until('each tick is run, merged or interrupted, and each key is handled', () => {
      const done = new Set(this.list('tick', 'merged', 'interrupted', 'ship').map(({ value }) => value));
      expect([...ticks, ...keys].filter((each) => !done.has(each))).toEqual([]);
      return true;
    });
  }

  private orderBurst(): Promise<unknown> {
    return Promise.all(Array.from({ length: BURST }, () => this.order()));
  }
}

function findRepeats(lines: readonly Line[]): Line[] {
  const seen = new Set<unknown>();
  return lines.filter(({ value }) => seen.size === seen.add(value).size);
}

/** The lines at which a poller begins beside another one, or works after the next one has begun. */
function findOverlaps(lines: readonly Line[]): Line[] {
  let polling: string | undefined;
  return lines.filter(({ node, deed }) => {
    const other = polling;
    if (deed === 'begin') polling = node;
    else if (deed !== 'poll' && node === polling) polling = undefined;
    return deed === 'begin' ? other !== undefined : deed === 'poll' && node !== other;
  });
}

async function playStory(backend: Backend): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'leader-work-'));
  closing.push(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'journal'), '');
  const fleet = new Fleet(join(folder, 'journal'), await startBackend(backend));
  const writing = new AbortController();
  closing.push(() => writing.abort());
  void (async () => {
    while (!writing.signal.aborted) await Promise.all([fleet.order(), setTimeout(WRITE_MS)]);
  })();
  const killTwice = async (release: Release): Promise<number[]> => [
    await fleet.killLeader(release, 'between runs'),
    await fleet.killLeader(release, 'during a run'),
  ];

  await Promise.all([1, 2, 3].map(() => fleet.start('new')));
  await fleet.awaitProgress('a cold start');
  const openedAt = fleet.list('open')[0]!.at;
  for (let step = 0; step < 3; step++) await fleet.replace(fleet.leader, 'new');
  await fleet.awaitAllSince(openedAt);
  // A call that a handover breaks off ships nothing.
  expect(findRepeats(fleet.list('ship'))).toEqual([]);
  expect(fleet.list('interrupted')).toEqual([]);

  const pauses = await killTwice('new');
  await fleet.awaitAllSince(openedAt);
  expect(fleet.list('interrupted').map(({ value }) => value)).toContain(
    fleet.list('tick').findLast(({ at }) => at <= fleet.list('hang')[0]!.at)!.value,
  );

  await fleet.rollTo('old');
  const formerPauses = await killTwice('old');
  await fleet.rollTo('new');
  const terms = fleet.list('begin');
  const firstNew = terms[terms.findLastIndex(({ node }) => node.startsWith('old')) + 1]!;
  await fleet.replace(fleet.leader, 'new');
  await fleet.awaitAllSince(firstNew.at);

  const count = (deed: Line['deed']): number => fleet.list(deed).length;
  process.stderr.write(
    `${backend}: ${count('tick')} runs, ${count('merged')} ticks merged, ${count('interrupted')} interrupted, ${fleet.orders.size} orders. ` +
      `Pauses after a kill between runs and during one: ${pauses.join(' and ')} ms, on ${LAST_RELEASE} ${formerPauses.join(' and ')} ms\n`,
  );
  // The journal is deleted, so a failure must show what has happened around the tick.
  const story = fleet.list('tick', 'merged', 'interrupted', 'begin', 'end', 'killed', 'log');
  const listAround = ({ value }: Line): Line[] =>
    story.filter(({ at }) => Math.abs(at - Number(value)) < AROUND_MS);
  expect(findRepeats(fleet.list('tick')).map(listAround)).toEqual([]);
  expect(fleet.list('tick').filter(({ value, at }) => !(Number(value) <= at))).toEqual([]);
  expect(findOverlaps(fleet.list('begin', 'poll', 'end', 'killed'))).toEqual([]);
  expect(Math.max(...pauses)).toBeLessThanOrEqual(Math.max(...formerPauses) + PHASE_MS);
}

describe('leader-only work', () => {
  it.each(['mesh'] as const)('is neither skipped nor doubled on %s', playStory, STORY_MS);
  describePostgres('with a database', () =>
    it.each(['PostgreSQL', 'PgBouncer'] as const)(
      'is neither skipped nor doubled on %s',
      playStory,
      STORY_MS,
    ),
  );
  describeRedis('with a server', () =>
    it.each(['Redis'] as const)('is neither skipped nor doubled on %s', playStory, STORY_MS),
  );
});
