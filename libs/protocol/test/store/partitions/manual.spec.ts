import * as fc from 'fast-check';
import { Fleet, type Site } from '../../../src/store/fleet.fixture.js';
import type { Choice } from '../../../src/store/message-parts.js';
import { waitingAt } from '../../../src/store/partitions/partitions.fixture.js';
import { settings } from '../../../src/store/property.fixture.js';

const COUNT = 5;

type Move =
  | { readonly kind: 'set'; readonly at: number; readonly key: number }
  | { readonly kind: 'delete'; readonly at: number; readonly key: number }
  | { readonly kind: 'pass'; readonly ms: number }
  | { readonly kind: 'split'; readonly sides: readonly number[] }
  | { readonly kind: 'heal' }
  | { readonly kind: 'choose'; readonly at: number; readonly which: number; readonly keep: number }
  | { readonly kind: 'contradict'; readonly at: number; readonly other: number; readonly ms: number }
  | { readonly kind: 'lead' }
  | { readonly kind: 'noLeader' }
  | { readonly kind: 'restart'; readonly at: number };

const at = fc.nat({ max: COUNT - 1 });
const kind = <Kind extends Move['kind']>(name: Kind) => fc.constant(name);
const sides = fc.array(fc.nat({ max: 2 }), { minLength: COUNT, maxLength: COUNT });
const noise = [
  { weight: 6, arbitrary: fc.record({ kind: kind('set'), at, key: fc.nat({ max: 3 }) }) },
  {
    weight: 6,
    arbitrary: fc.record({ kind: kind('pass'), ms: fc.constantFrom(0, 1, 2, 5, 20, 100, 700, 3_000, 8_000) }),
  },
  { weight: 2, arbitrary: fc.record({ kind: kind('heal') }) },
  { weight: 2, arbitrary: fc.record({ kind: kind('split'), sides }) },
  {
    weight: 4,
    arbitrary: fc.record({ kind: kind('choose'), at, which: fc.nat({ max: 1 }), keep: fc.nat({ max: 2 }) }),
  },
  { weight: 3, arbitrary: fc.record({ kind: kind('contradict'), at, other: at, ms: fc.nat({ max: 5 }) }) },
  { weight: 2, arbitrary: fc.record({ kind: kind('lead') }) },
  { weight: 1, arbitrary: fc.record({ kind: kind('noLeader') }) },
  { weight: 1, arbitrary: fc.record({ kind: kind('restart'), at }) },
];
const deletes = { weight: 3, arbitrary: fc.record({ kind: kind('delete'), at, key: fc.nat({ max: 3 }) }) };

class Story {
  readonly fleet: Fleet;
  private words = 0;

  constructor(seed: number) {
    const options = {
      recovery: 'manual',
      batchBytesMax: 6,
      joinTimeoutMs: 2_000,
      pullTimeoutMs: 1_000,
    } as const;
    this.fleet = Fleet.ready(COUNT, { seed, options });
  }

  play(moves: readonly Move[]): void {
    for (const move of moves) this.move(move);
  }

  /** Connects all nodes, and lets time pass. */
  heal(): void {
    this.fleet.heal();
    this.fleet.run(20_000);
  }

  automatic(): void {
    this.fleet.give(this.alive(0), { type: 'recovery', mode: 'automatic' });
    this.fleet.run(20_000);
  }

  keys(site: Site): string[] {
    return Object.keys(this.fleet.content(site)).sort();
  }

  private alive(index: number): Site {
    return this.fleet.alive[index % this.fleet.alive.length] as Site;
  }

  private move(move: Move): void {
    const { fleet } = this;
    switch (move.kind) {
      case 'set':
        return void fleet.set(this.alive(move.at), `k${move.key}.${++this.words}`, 'v', 'local');
      case 'delete': {
        const site = this.alive(move.at);
        const key = this.keys(site)[move.key];
        if (key !== undefined) fleet.delete(site, key, 'local');
        return;
      }
      case 'pass':
        return fleet.run(move.ms);
      case 'split': {
        const groups = [0, 1, 2].map((side) => fleet.alive.filter((_, index) => move.sides[index] === side));
        return fleet.split(...groups.filter((group) => group.length > 0));
      }
      case 'heal':
        return fleet.heal();
      case 'choose':
        return this.choose(this.alive(move.at), move.which, move.keep);
      case 'contradict':
        this.choose(this.alive(move.at), 0, 0);
        fleet.run(move.ms);
        return this.choose(this.alive(move.other), 0, 1);
      case 'lead':
      case 'noLeader':
        fleet.register.hasLeader = move.kind === 'lead';
        return;
      case 'restart': {
        const gone = this.alive(move.at);
        const reached = [...gone.links].filter(({ alive }) => alive);
        fleet.crash(gone);
        fleet.run(50);
        fleet.start(gone.info.name, reached);
        return;
      }
    }
  }

  private choose(site: Site, which: number, keep: number): void {
    const waiting = waitingAt(site);
    const partition = waiting[which % Math.max(1, waiting.length)];
    if (partition === undefined) return;
    const side = partition.sides[keep]?.nodes[0]?.incarnation;
    const choice: Choice = side === undefined ? { kind: 'merge' } : { kind: 'keep', side };
    this.fleet.ask(site, (id) => ({ type: 'resolve', id, partition: partition.id, choice }));
  }
}

const holdsAll = (keys: readonly string[], wanted: readonly string[]): boolean =>
  wanted.every((key) => keys.includes(key));

describe('random histories with manual recovery (P4)', () => {
  it('lead to equal stores after a switch to automatic, and all copies and merges end (S2, S6)', async () => {
    await fc.assert(
      fc.property(
        fc.nat(),
        fc.array(fc.oneof(...noise, deletes), { maxLength: 50, size: 'max' }),
        (some, moves) => {
          const story = new Story(some);
          story.play(moves as Move[]);
          story.heal();
          story.automatic();
          const { fleet } = story;
          const expected = fleet.content(fleet.alive[0] as Site);
          for (const site of fleet.alive) {
            const { ready, partitions } = site.machine.status();
            expect([site.info.name, ready]).toEqual([site.info.name, true]);
            expect(partitions.map(({ state }) => state)).not.toContain('waiting');
            expect(partitions.map(({ state }) => state)).not.toContain('copying');
            expect(partitions.map(({ state }) => state)).not.toContain('merging');
            expect(fleet.content(site)).toEqual(expected);
            expect(fleet.heard(site)).toEqual(expected);
          }
        },
      ),
      settings,
    );
  });

  it('list only nodes with equal stores on one side, so that a dry run of one node is valid for all', async () => {
    await fc.assert(
      fc.property(fc.nat(), fc.array(fc.oneof(...noise), { maxLength: 30, size: 'max' }), (some, moves) => {
        const story = new Story(some);
        story.play(moves as Move[]);
        story.heal();
        const { alive } = story.fleet;
        for (const { nodes } of alive.flatMap(waitingAt).flatMap((partition) => partition.sides)) {
          const members = alive.filter(({ info }) =>
            nodes.some((node) => node.incarnation === info.incarnation),
          );
          expect(new Set(members.map((site) => story.keys(site).join())).size).toBeLessThanOrEqual(1);
        }
      }),
      settings,
    );
  });

  const outcome = (
    groups: fc.Arbitrary<readonly number[]>,
    checks: (story: Story, sides: readonly string[][]) => void,
  ) =>
    fc.assert(
      fc.property(
        fc.nat(),
        groups,
        fc.array(fc.oneof(noise[0] as (typeof noise)[number], noise[1] as (typeof noise)[number]), {
          maxLength: 12,
        }),
        fc.array(fc.oneof(...noise.filter((_, index) => index > 3)), { maxLength: 12 }),
        (some, assigned, writes, moves) => {
          const story = new Story(some);
          const { fleet } = story;
          story.play([
            { kind: 'set', at: 0, key: 0 },
            { kind: 'pass', ms: 3_000 },
            { kind: 'split', sides: assigned },
          ]);
          for (let index = 0; index < COUNT; index++) story.play([{ kind: 'set', at: index, key: index }]);
          story.play(writes as Move[]);
          fleet.run(8_000);
          const shown = new Map<number, string[]>();
          fleet.alive.forEach((site, index) => shown.set(assigned[index] ?? 0, story.keys(site)));
          fleet.heal();
          fleet.run(1_500);
          story.play(moves as Move[]);
          story.heal();
          checks(story, [...shown.values()]);
        },
      ),
      settings,
    );

  const two = fc.array(fc.nat({ max: 1 }), { minLength: COUNT, maxLength: COUNT });

  it('leave at least one complete side on every node, whatever the choices and leaders', async () => {
    await outcome(fc.oneof(two, sides), (story, shown) => {
      for (const site of story.fleet.alive) {
        expect(site.machine.status().ready).toBe(true);
        const keys = story.keys(site);
        expect(shown.some((side) => holdsAll(keys, side))).toBe(true);
      }
    });
  });

  it('with two sides lead to equal stores, or to a partition that waits on all nodes', async () => {
    await outcome(two, (story) => {
      const { fleet } = story;
      const contents = new Set(fleet.alive.map((site) => story.keys(site).join()));
      if (contents.size === 1) return;
      for (const site of fleet.alive)
        expect([site.info.name, waitingAt(site).length]).toEqual([site.info.name, 1]);
    });
  });
});

describe('a partition whose sides have merged through other nodes (P4)', () => {
  it('no longer waits on any node', () => {
    const story = new Story(0);
    story.play([
      { kind: 'split', sides: [0, 0, 0, 1, 0] },
      { kind: 'split', sides: [0, 0, 1, 0, 0] },
      { kind: 'heal' },
      { kind: 'pass', ms: 5 },
      { kind: 'split', sides: [0, 0, 0, 0, 1] },
      { kind: 'pass', ms: 700 },
    ]);
    story.heal();
    story.automatic();
    for (const site of story.fleet.alive)
      expect([site.info.name, waitingAt(site)]).toEqual([site.info.name, []]);
  });
});

describe('a joining node whose partial copy is dropped by a choice (P4, S6)', () => {
  it('reports the dropped entries as deleted', () => {
    const story = new Story(0);
    story.play([
      { kind: 'split', sides: [0, 1, 1, 0, 1] },
      { kind: 'set', at: 0, key: 0 },
      { kind: 'pass', ms: 700 },
      { kind: 'heal' },
      { kind: 'pass', ms: 700 },
      { kind: 'restart', at: 3 },
      { kind: 'pass', ms: 5 },
      { kind: 'choose', at: 0, which: 0, keep: 1 },
    ]);
    story.heal();
    const { fleet } = story;
    const joiner = fleet.alive.at(-1) as Site;
    expect(fleet.changes(joiner, 'k0.1').map(({ type }) => type)).toEqual(['written', 'deleted']);
    for (const site of fleet.alive) expect(fleet.heard(site)).toEqual(fleet.content(site));
  });
});
