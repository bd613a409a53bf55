/** Three replicas of a realistic application, under load, through a rolling update and a crash of the leader. */
import { until } from '../../support/until.js';
import type { NestVersion } from './build.js';
import { Customer } from './customer.js';
import { Shop, type Note } from './shop.js';
import { Tenants } from './tenants.js';

const SCENARIO_MS = 900_000;
const CLEAN = { tenant: null, hasEntityManager: false, isInTransaction: false };

const distinct = (notes: readonly Note[], field: string): unknown[] =>
  [...new Set(notes.map((note) => JSON.stringify(note[field])))].sort().map((text) => JSON.parse(text));

export function checkShop(nest: NestVersion, backend: 'mesh' | 'engine'): void {
  const customer = new Customer();
  let shop: Shop;
  let tenants: Tenants;
  let update: { failures: string[]; errors: string[] };

  beforeAll(async () => {
    shop = await Shop.prepare(nest, backend, backend === 'engine' ? { CLUSTER_SCHEDULES: 'indexed' } : {});
    await shop.addReplicas(3);
    await customer.visitAccount(shop.nextReplica(), 'POST');
    tenants = new Tenants(shop);
    await tenants.awaitSuccesses(100);
    for (const old of shop.serving.slice()) {
      await shop.addReplicas(1);
      await shop.stopReplica(old, 'SIGTERM');
      await tenants.awaitSuccesses(30);
    }
    const errors = shop.replicas.flatMap(({ log }) => log.filter((line) => line.includes(' ERROR ')));
    update = { failures: [...tenants.failures], errors };
    await shop.stopReplica(await shop.findLeader(), 'SIGKILL');
    await tenants.awaitSuccesses(100);
    await tenants.stop();
  }, SCENARIO_MS);

  afterAll(async () => {
    await tenants?.stop();
    await shop?.close();
  });

  it('fails no request in the rolling update, and logs no error', () => {
    expect(update).toEqual({ failures: [], errors: [] });
  });

  it.each(['audited', 'written', 'reminded', 'nodeUp', 'swept', 'forwarded'])(
    'runs the handler that notes "%s" without the tenant or the transaction of a request',
    (type) => expect(distinct(shop.readNotes(type), 'context')).toEqual([CLEAN]),
  );

  it('gives a job only the context of its own decorator', () => {
    expect(distinct(shop.readNotes('tick'), 'context')).toEqual([{ ...CLEAN, hasEntityManager: true }]);
  });

  it('keeps the rows of handlers when a request rolls back', async () => {
    const audited = shop.readNotes('audited');
    const rows = await shop.readIds('audits');
    expect(audited.some(({ id }) => String(id).includes('declined'))).toBe(true);
    expect(audited.filter(({ id }) => !rows.has(id))).toEqual([]);
  });

  if (backend === 'engine')
    it('ships each order that was committed, and no other (Q10)', async () => {
      const orders = await shop.readIds('orders');
      const listShipped = (): unknown[] => distinct(shop.readNotes('shipped'), 'id');
      await until('all are shipped', () => listShipped().length >= orders.size);
      expect(new Set(listShipped())).toEqual(orders);
      expect(orders.size).toBeGreaterThan(0);
    });

  it('runs work under a lock as the tenant of its caller', () => {
    const counted = shop.readNotes('counted');
    expect(distinct(counted, 'via')).toEqual(['gateway', 'graphql', 'http', 'observable', 'queue']);
    expect(counted.filter(({ caller, context }) => caller !== context.tenant)).toEqual([]);
  });

  it('loses no increment under a lock (X6)', async () => {
    const values = shop.readNotes('counted').map(({ value }) => Number(value));
    expect(values.filter((value, at) => value <= (values[at - 1] ?? 0))).toEqual([]);
    const { text } = await shop.nextReplica().request('POST', '/graphql', 'acme', { query: '{ count }' });
    expect(JSON.parse(text).data.count).toBeGreaterThanOrEqual(values.length);
  });

  it('completes each tick, and each reads what the one before has written (C8)', async () => {
    const end = Date.now();
    await until('the job has caught up', () => Number(shop.readNotes('tick').at(-1)?.['value']) > end);
    const ticks = shop.readNotes('tick');
    const times = distinct(ticks, 'value').map(Number);
    expect(times).toEqual(times.map((_, at) => Number(times[0]) + at * 1_000));
    expect(distinct(ticks, 'by').length).toBeGreaterThan(2);
    expect(
      ticks.slice(1).filter(({ value, previous }) => !(Number(previous) >= Number(value) - 1_000)),
    ).toEqual([]);
  });

  it('runs each schedule', async () => {
    expect(shop.readNotes('scheduled')).not.toEqual([]);
    await until('each order has its reminder', () => {
      const reminded = new Set(distinct(shop.readNotes('reminded'), 'id'));
      return shop.readNotes('scheduled').every(({ id }) => reminded.has(id));
    });
  });

  it('gives a replica work only between its migration and the end of its database connection', () => {
    const notes = shop.readNotes(
      'migrated',
      'tickBegan',
      'reminded',
      'audited',
      'forwarded',
      'swept',
      'disconnected',
    );
    for (const { name } of shop.replicas) {
      const types = notes.filter(({ by }) => by === name).map(({ type }) => type);
      expect(types[0]).toBe('migrated');
      expect(types.slice(0, -1)).not.toContain('disconnected');
    }
  });

  it('gives the same answers to a forwarded call on the leader and on a follower', async () => {
    for (const replica of shop.serving) {
      expect(await replica.readJson('/guests/ada')).toEqual({ name: 'ada' });
      expect(await replica.readJson('/guests/bob')).toEqual({ missing: 'No guest is called bob.' });
    }
  });

  it('answers a conflict as a conflict behind the catch-all filter, without the key', async () => {
    const replica = shop.nextReplica();
    expect(await replica.request('POST', '/seats/12')).toMatchObject({ status: 201 });
    const http = await replica.request('POST', '/seats/12');
    const graphql = await replica.request('POST', '/graphql', 'acme', {
      query: 'mutation { bookSeat(seat: "12") }',
    });
    expect(http.status).toBe(409);
    expect(JSON.parse(graphql.text).errors[0].extensions.code).not.toBe('INTERNAL_SERVER_ERROR');
    expect(http.text + graphql.text).not.toContain('seat:12');
  });

  it('reports a payment that has failed for good, and keeps only the schedule from its start', async () => {
    await shop.nextReplica().request('POST', '/billing');
    await until('the failure is reported', () => shop.readNotes('chargeFailed').length > 0);
    for (const replica of shop.serving)
      await until(
        'the failed schedule is gone',
        async () =>
          (await replica.request('GET', '/billing')).text === '{"schedules":["yearly"],"isDeclined":true}',
      );
    expect(shop.readNotes('chargeFailed')).toMatchObject([
      { error: 'UnrecoverableError: The payment has failed.', isRepeated: false, ttl: expect.any(Number) },
    ]);
  });

  it('keeps a customer logged in until the logout, which other requests do not undo (Z1, Z2)', async () => {
    const visitAll = () => Promise.all(shop.serving.map((replica) => customer.visitAccount(replica)));
    expect(await visitAll()).toEqual(['ada', 'ada']);
    await Promise.all([visitAll(), customer.visitAccount(shop.nextReplica(), 'DELETE'), visitAll()]);
    expect(await visitAll()).toEqual(['nobody', 'nobody']);
  });

  it('calls the carrier within its rate and its permits, as the tenant of the caller (Z3, Z6)', async () => {
    const since = Date.now();
    await Promise.all(Array.from({ length: 11 }, () => shop.nextReplica().request('POST', '/labels/acme')));
    expect(Date.now() - since).toBeGreaterThanOrEqual(2_000);
    const labels = shop.readNotes('labelled');
    const countHolders = (time: number) =>
      labels.filter(({ heldSince, at }) => Number(heldSince) <= time && time < at).length;
    expect(labels.filter(({ at }) => at > since)).toHaveLength(11);
    expect(Math.max(...labels.map(({ heldSince }) => countHolders(Number(heldSince))))).toBe(2);
    expect(labels.filter(({ caller, context }) => caller !== context.tenant)).toEqual([]);
  });

  it('sends the newsletter of a small tenant during the backlog of a large one (Q15)', async () => {
    const countSent = (wanted: string) =>
      shop.readNotes('newsletter').filter(({ tenant }) => tenant === wanted).length;
    await shop.nextReplica().request('POST', '/newsletters/acme/500');
    await shop.nextReplica().request('POST', '/newsletters/globex/1');
    await until('both tenants have begun', () => countSent('globex') > 0 && countSent('acme') > 0);
    expect(countSent('acme')).toBeLessThan(100);
  });

  it('keeps its guard and its Swagger document', async () => {
    const replica = shop.nextReplica();
    expect((await fetch(`${replica.origin}/guests/ada`)).status).toBe(401);
    expect(await replica.readJson('/api-json')).toHaveProperty(['paths', '/orders/{id}', 'post']);
  });
}
