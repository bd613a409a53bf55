/** A new election has its owner at once, unless another node may still lead it (L21). */
import { NameGate } from '@nest-cluster/protocol';
import { checkRule, replaceMethod } from '../store/rules.fixture.js';
import { BACKENDS, deleteRecord, listNames, startWorld, world } from './accounts.fixture.js';
import { unwrapLeadership } from '@nest-cluster/core/internal';

const ONE = 'account:1';

const trustAnyGate = async (): Promise<void> => void jest.spyOn(NameGate, 'provesFree').mockReturnValue(true);
const takeAnyNameForNew = replaceMethod('FormerOwners', 'isNew', () => true);

/** Resolves with the names of the other nodes. */
function cutOffOwner(): string[] {
  const owner = world.ownerOf(ONE) ?? '';
  const others = world.running.map(({ name }) => name).filter((name) => name !== owner);
  world.cluster.split([owner], others);
  return others;
}

/** The first of the other nodes opens it, and goes first. */
async function openAgain(others: readonly string[]): Promise<void> {
  const { cluster } = world;
  const { leadership } = cluster.node(others[0] ?? '');
  const placement = unwrapLeadership(leadership).placing as unknown as { chooseFirst(): string };
  jest
    .spyOn(placement, 'chooseFirst')
    .mockReturnValue(cluster.node(others[0] ?? '').cluster.self.incarnation);
  await cluster.finish(leadership.openElection(ONE));
  await cluster.advance(20_000);
  expect(world.doubles).toEqual([]);
  expect(others).toContain(world.ownerOf(ONE));
}

it.each(BACKENDS)(
  'each new election on the backend %s has its owner within 100 ms, also on a node that has just started',
  async (backend) => {
    const cluster = await startWorld(backend, { spare: ['d'] });
    await world.open(listNames(6, 100));
    await cluster.node('d').start();
    await cluster.advance(1_000);
    for (const [at, name] of listNames(8).entries()) {
      const opened = cluster.nodes[(at + 3) % 4]?.leadership.openElection(name);
      await cluster.advance(100);
      await opened;
      expect(world.ownerOf(name)).toBeDefined();
    }
    expect(world.spread.toSorted()).toEqual([3, 3, 4, 4]);
  },
);

describe('on an engine, a name waits for an owner that is cut off', () => {
  checkRule(
    'if the engine has lost its last writes',
    async () => {
      const cluster = await startWorld('engine');
      const failOver = cluster.engine.cutReplica();
      // The other nodes never hear of the opening.
      const reviews = ['b', 'c'].map((name) =>
        jest
          .spyOn(
            Reflect.get(unwrapLeadership(cluster.node(name).leadership).openings ?? {}, 'entries'),
            'review',
          )
          .mockReturnValue(undefined),
      );
      const placement = unwrapLeadership(cluster.node('a').leadership).placing as unknown as {
        chooseFirst(): string;
      };
      jest.spyOn(placement, 'chooseFirst').mockReturnValue(cluster.node('a').cluster.self.incarnation);
      await world.open([ONE]);
      const others = cutOffOwner();
      failOver();
      await cluster.advance(1_000);
      for (const review of reviews) review.mockRestore();
      await openAgain(others);
    },
    { 'any gate is open': trustAnyGate },
  );

  checkRule(
    'if it was closed, and its record was deleted',
    async () => {
      const cluster = await startWorld('engine');
      await world.open([ONE]);
      const others = cutOffOwner();
      const closed = cluster
        .node(others[1] ?? '')
        .leadership.closeElection(ONE)
        .catch(() => undefined);
      await cluster.advance(100);
      await deleteRecord(ONE);
      await openAgain(others);
      await cluster.finish(closed);
    },
    { 'any name is new': takeAnyNameForNew },
  );

  checkRule(
    'if its entry and its record were deleted',
    async () => {
      const cluster = await startWorld('engine');
      await world.open([ONE]);
      const others = cutOffOwner();
      await cluster.finish(cluster.node(others[1] ?? '').store.delete(`nest-cluster:election:${ONE}`));
      await cluster.advance(100);
      await deleteRecord(ONE);
      await openAgain(others);
    },
    { 'a lost entry is not noted': replaceMethod('FormerOwners', 'noteUnknownEnd', () => undefined) },
  );

  checkRule(
    'if that node has entered by itself, as one of 0.9.0 does, and its record was deleted',
    async () => {
      const cluster = await startWorld('engine');
      cluster.node('a').leadership.election(ONE);
      await cluster.eventually('it leads', () => world.ownerOf(ONE), 20_000);
      const others = cutOffOwner();
      await deleteRecord(ONE);
      await openAgain(others);
    },
    { 'the offers do not count': replaceMethod('LeaderOffers', 'isEnteredAnywhere', () => false) },
  );
});

describe('the gate', () => {
  const record = {
    version: '1',
    holder: { name: '', incarnation: '' },
    isGivenBack: false,
    token: 0,
    durationMs: 5_000,
    era: 'a',
  };

  it('opens only after one version was closed for a whole lease', () => {
    const gate = new NameGate(5_000);
    expect(gate.step({ lease: null, era: 'a' }, 0)).toMatchObject({ change: { holder: record.holder } });
    expect(gate.step({ lease: record, era: 'a' }, 0).type).toBe('wait');
    expect(gate.step({ lease: record, era: 'a' }, 5_000).type).toBe('wait');
    expect(gate.step({ lease: { ...record, version: '2' }, era: 'a' }, 6_000).type).toBe('wait');
    expect(gate.step({ lease: { ...record, version: '2' }, era: 'a' }, 12_000)).toMatchObject({
      change: { holder: null },
    });
  });

  it('proves nothing if it is closed or missing, in another era, or without eras', () => {
    const [open, missing] = [
      { ...record, holder: null },
      { lease: null, era: 'a' },
    ];
    expect(NameGate.provesFree(missing, { lease: open, era: 'a' })).toBe(true);
    expect(NameGate.provesFree(missing, { lease: record, era: 'a' })).toBe(false);
    expect(NameGate.provesFree(missing, missing)).toBe(false);
    expect(NameGate.provesFree({ lease: null, era: 'b' }, { lease: open, era: 'b' })).toBe(false);
    expect(NameGate.provesFree({ lease: null, era: 'b' }, { lease: open, era: 'a' })).toBe(false);
    expect(NameGate.provesFree({ lease: null }, { lease: { ...open, era: undefined } })).toBe(false);
  });
});
