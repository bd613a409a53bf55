/**
 * A node that has the secret sends false messages. After it has left, the others work again without a restart.
 */
import { Fleet, type Site } from './fleet.fixture.js';
import type { Incarnation } from '../node.js';
import type { Core } from './core.js';
import type { Epoch, MessageOf, StoreMessage } from './message.js';
import { choose, keep, waitingAt } from './partitions/partitions.fixture.js';
import type { Replica } from './state/entry.js';

const MAX = Number.MAX_SAFE_INTEGER;

const replicaOf = ({ info: { name, incarnation } }: Site, generation = 0): Replica => ({
  name,
  incarnation,
  generation,
});

class Stage {
  readonly fleet = Fleet.ready(4, { size: 3 });
  readonly honest = this.fleet.sites.slice(0, 3);
  readonly malicious = this.fleet.at(3);

  constructor() {
    this.fleet.set(this.fleet.at(0), 'base', 'b');
    this.fleet.run(1_500);
  }

  says(to: Site, message: StoreMessage): void {
    this.fleet.give(to, { type: 'message', from: this.malicious.info.incarnation, message });
  }

  saysToAll(message: StoreMessage): void {
    for (const site of this.honest) this.says(site, message);
    this.fleet.run(100);
  }

  claimsEpoch(to: Site, claim: Partial<Epoch>): void {
    const epoch = { id: 0, next: 0, oldest: 0, youngest: 0, retired: 0, readyAt: 0, ...claim };
    this.says(to, { ...clockOf(this.malicious, [replicaOf(this.malicious)]), clock: [], epoch });
  }

  /** Claims to have new writes, and answers requests for them. */
  lures(answer: (pull: MessageOf<'pull'>) => StoreMessage): void {
    const { fleet, malicious } = this;
    fleet.letThrough = (message, from, to) => {
      if (to !== malicious || message.type !== 'pull') return true;
      this.says(from, answer(message));
      return false;
    };
    for (const site of this.honest) this.says(site, clockOf(malicious, [replicaOf(malicious)]));
    fleet.run(2_000);
  }

  leaves(leavesRegularly = true): void {
    this.fleet.letThrough = () => true;
    this.fleet.crash(this.malicious, leavesRegularly);
    this.fleet.run(20_000);
  }

  expectWhole(): void {
    const { fleet, honest } = this;
    const ids = honest.map((site) => fleet.set(site, `by ${site.info.name}`, 'x'));
    fleet.run(3_000);
    for (const [at, site] of honest.entries()) {
      expect(site.results.get(ids[at] ?? -1)).toBe('acked');
      expect(fleet.content(site)).toEqual(fleet.content(fleet.at(0)));
      expect(fleet.heard(site)).toEqual(fleet.content(site));
      for (const { info } of honest) expect(fleet.get(site, `by ${info.name}`)).toBe('x');
      expect(site.machine.status().replicas).toEqual({ all: 2, inSync: 2 });
    }
    const { sent } = fleet;
    fleet.run(5_000);
    expect(fleet.sent - sent).toBeLessThan(60);
  }

  /** A choice between two sides takes effect. */
  expectChoice(): void {
    const { fleet, honest } = this;
    const [n0, n1, n2] = honest as [Site, Site, Site];
    fleet.give(n1, { type: 'recovery', mode: 'manual' });
    fleet.run(1_000);
    fleet.split([n0, n1], [n2]);
    fleet.set(n2, 'void', 'v', 'local');
    fleet.run(3_000);
    fleet.heal();
    fleet.run(2_000);
    const id = choose(fleet, n2, n0, keep(n0));
    fleet.run(10_000);
    expect(n2.results.get(id ?? -1)).toBe('acked');
    for (const site of honest) expect(fleet.get(site, 'void')).toBeUndefined();
  }
}

/** Claims to know seven writes of each replica. */
const clockOf = (malicious: Site, replicas: readonly Replica[]): MessageOf<'clock'> => ({
  type: 'clock',
  isFull: true,
  replicas,
  clock: replicas.map((_, origin) => ({ origin, counter: 7 })),
  ahead: 0,
  phase: 'ready',
  linkedJoiners: [],
  side: replicaOf(malicious),
  apart: [],
  marks: [],
  recovery: 'automatic',
  recoveryTime: 0,
  reply: false,
});

describe('after a node that sent false messages has left (W7)', () => {
  it.each(['paused', 'prepared', 'applied'] as const)(
    'nodes write and choose, despite its choices that were %s',
    (step) => {
      const stage = new Stage();
      const coordinator = stage.malicious.info.incarnation;
      const all = stage.fleet.sites.map(({ info }) => info.incarnation);
      // Generation 0 names the origin of a running replica.
      for (const generation of [0, 1, MAX])
        for (const site of stage.fleet.sites) {
          const origin = replicaOf(site, generation);
          const resolution = {
            origin,
            coordinator,
            partition: 'p',
            kind: 'keep',
            sides: [all, []],
            absent: [],
          } as const;
          stage.saysToAll({ type: 'choice', resolution, stage: step });
          stage.fleet.run(4_000);
        }
      stage.leaves();
      expect(() => stage.expectWhole()).not.toThrow();
      expect(() => stage.expectChoice()).not.toThrow();
    },
  );

  it('the recovery mode can be changed, despite its change with the latest possible time', () => {
    const stage = new Stage();
    stage.saysToAll({ type: 'recovery', mode: 'manual', time: MAX });
    stage.leaves();
    stage.fleet.give(stage.fleet.at(1), { type: 'recovery', mode: 'automatic' });
    stage.fleet.run(1_000);
    for (const { machine } of stage.honest) expect(machine.status().recovery).toBe('automatic');
    expect(() => stage.expectWhole()).not.toThrow();
  });

  const OLDER_STORE = { oldest: 5, youngest: 5, retired: 5 };

  it.each([
    ['never began', { retired: 5 }],
    ['began after its youngest part', { ...OLDER_STORE, youngest: 4 }],
    ['retired nothing', { oldest: 5, youngest: 5 }],
    ['retired writers before it began', { ...OLDER_STORE, retired: 4 }],
  ])('nodes stay together, despite a different epoch for each from a store that %s', (_how, times) => {
    const stage = new Stage();
    for (const [at, site] of stage.honest.entries()) stage.claimsEpoch(site, { id: at + 1, ...times });
    stage.leaves();
    expect(stage.honest.flatMap(waitingAt)).toEqual([]);
    stage.expectWhole();
  });

  it.each([
    ['an impossible', {}],
    ['a possible', OLDER_STORE],
  ])('nodes stay together, despite its retirement in the first epoch, and %s later epoch', (_how, times) => {
    const stage = new Stage();
    stage.claimsEpoch(stage.fleet.at(1), { retired: MAX });
    stage.fleet.run(1_000);
    stage.claimsEpoch(stage.fleet.at(1), { id: 2 ** 52, ...times });
    stage.leaves();
    expect(stage.honest.flatMap(waitingAt)).toEqual([]);
    stage.expectWhole();
  });

  it('nodes that it led into two possible epochs ask for a choice, and a merge keeps all writes', () => {
    const stage = new Stage();
    const { fleet, honest } = stage;
    const [n0, n2] = [fleet.at(0), fleet.at(2)];
    for (const site of honest) stage.claimsEpoch(site, { id: site === n2 ? 2 : 1, ...OLDER_STORE });
    stage.leaves();
    for (const site of honest) expect(waitingAt(site)).toHaveLength(1);
    fleet.set(n0, 'majority', 'v');
    fleet.set(n2, 'minority', 'v', 'local');
    fleet.run(1_000);
    choose(fleet, n0, n2, { kind: 'merge' });
    fleet.run(10_000);
    expect(fleet.content(n2)).toEqual({ base: 'b', majority: 'v', minority: 'v' });
    stage.expectWhole();
  });

  it.each(['recent', 'chunk'] as const)('no node keeps the forged writes from its %s', (type) => {
    const stage = new Stage();
    const replicas = [replicaOf(stage.malicious), replicaOf(stage.fleet.at(1))];
    const sibling = { origin: 1, counter: 500, value: 'f', time: 1, expiresAt: 0 };
    const states = [{ key: 'forged', siblings: [sibling] }];
    const clock = [{ origin: 0, counter: 7 }];
    const part = { states, dots: null, beyond: undefined, isLast: true };
    const parts = [1, 2, 3].map((bucket) => ({ bucket, ...part }));
    stage.lures(({ session }) =>
      type === 'recent'
        ? { type, session, seq: 0, replicas, states, clock }
        : { type, session, seq: 0, replicas, clock, parts, isLast: true },
    );
    stage.leaves();
    for (const site of stage.honest) expect(stage.fleet.get(site, 'forged')).toBeUndefined();
    stage.expectWhole();
  });

  it('no node keeps a write from the wrong bucket of its incomplete transfer', () => {
    const stage = new Stage();
    const sibling = { origin: 0, counter: 7, value: 'f', time: 1, expiresAt: 0 };
    const states = [{ key: 'forged', siblings: [sibling] }];
    const part = { states, dots: null, beyond: undefined, isLast: true };
    const parts = [1, 2, 3].map((bucket) => ({ bucket, ...part }));
    const [replicas, clock] = [[replicaOf(stage.malicious)], [{ origin: 0, counter: 7 }]];
    stage.lures(({ session }) => ({ type: 'chunk', session, seq: 0, replicas, clock, parts, isLast: false }));
    stage.leaves();
    expect(() => stage.expectWhole()).not.toThrow();
  });

  /** The highest counter that a node accepts as plausible. */
  const highest = (stage: Stage): number =>
    (1_700_000_000_000 + stage.fleet.mono + 100 * 365.25 * 86_400_000) * 1_000;

  it.each<[string, (stage: Stage) => number]>([
    ['a few', () => 40],
    ['the highest plausible number', highest],
    ['the highest possible number', () => MAX],
  ])(
    'the writes of others are acknowledged, despite its claim that they had written more: %s',
    (_how, count) => {
      const stage = new Stage();
      const replicas = [replicaOf(stage.malicious), ...stage.honest.map((site) => replicaOf(site))];
      const clock = replicas.map((_, origin) => ({ origin, counter: origin === 0 ? 7 : count(stage) }));
      stage.lures(({ session }) => ({ type: 'recent', session, seq: 0, replicas, states: [], clock }));
      stage.leaves();
      expect(() => stage.expectWhole()).not.toThrow();
    },
  );

  it.each([
    ['leaves', true],
    ['crashes', false],
  ])('its forged replicas are limited in number, and forgotten when it %s', (_how, leavesRegularly) => {
    const stage = new Stage();
    const { malicious, fleet, honest } = stage;
    const known = ({ machine }: Site): number =>
      (machine as unknown as { readonly core: Core }).core.state.origins.size;
    for (let round = 0; round < 6; round++) {
      const madeUp = Array.from({ length: 20_000 }, (_, at) => ({
        ...replicaOf(malicious),
        incarnation: `${round}-${at}` as Incarnation,
      }));
      for (const site of honest) {
        stage.says(site, clockOf(malicious, [replicaOf(malicious), ...madeUp]));
        expect(known(site)).toBeLessThan(33_000);
      }
    }
    const late = fleet.start('late');
    fleet.run(3_000);
    fleet.set(late, 'by late', 'x');
    fleet.run(1_000);
    fleet.crash(late, true);
    stage.leaves(leavesRegularly);
    for (const site of honest) expect(known(site)).toBeLessThan(10);
    expect(fleet.get(fleet.at(0), 'by late')).toBe('x');
    expect(() => stage.expectWhole()).not.toThrow();
  });

  it('the writes of others are acknowledged, despite its false claims about buckets', () => {
    const stage = new Stage();
    const replicas = [replicaOf(stage.malicious), ...stage.honest.map((site) => replicaOf(site))];
    const beyond = replicas.flatMap((_, origin) => (origin === 0 ? [] : [origin, highest(stage)]));
    const parts = [1, 2, 3].map((bucket) => ({ bucket, states: [], dots: null, beyond, isLast: true }));
    const clock = [{ origin: 0, counter: 7 }];
    stage.lures(({ session }) => ({ type: 'chunk', session, seq: 0, replicas, clock, parts, isLast: false }));
    stage.leaves();
    expect(() => stage.expectWhole()).not.toThrow();
  });
});
