import type { NodeInfo } from '../node.js';
import { findPredecessor, ROLLING_MS, withKinds, withoutWait } from './identity.js';
import type { CronRecord } from './cron-record.js';
import { emptyRecord } from './record-timing.js';
import type { NodeOffer } from './placement.js';
import { runStateOf } from './states.js';

const EMPTY = emptyRecord({ expression: '', timeZone: 'UTC', schedule: null }, 0);

function offer(name: string, startedAt: number, more: Partial<NodeOffer> = {}): NodeOffer {
  const node = { name, incarnation: `${name} ${startedAt}`, startedAt } as unknown as NodeInfo;
  const base = name.replace(/\d+$/, '');
  return {
    label: 'Billing.send()',
    expression: '0 2 * * *',
    timeZone: 'UTC',
    state: 'open',
    isNamed: false,
    node,
    base,
    ...more,
  };
}

/** `+name` starts a node with the job, `~name` starts one that has it disabled, and `-name` stops one. `...` is an hour. */
function isOffAfter(story: string, first: CronRecord = EMPTY): boolean {
  let [record, offers, now] = [first, [] as NodeOffer[], 0];
  for (const step of story.split(' ')) {
    now += step === '...' ? 3_600_000 : 5_000;
    offers = offers.filter(({ node }) => node.name !== step.slice(1));
    if (/^[+~]/.test(step))
      offers.push(offer(step.slice(1), now, { state: step[0] === '+' ? 'open' : 'disabled' }));
    if (offers.length === 0) continue;
    record = withKinds(record, offers, now);
    // Otherwise a node would write the record again and again.
    expect(withKinds(record, offers, now)).toEqual(record);
  }
  return record.disabledAt !== undefined;
}

describe('a job (C12)', () => {
  it.each([
    '+shop1 +shop2 ~shop3 -shop1 ~shop4 -shop2',
    '+shop1 -shop1 ~shop2',
    '~api1 +worker1 ~worker2 -worker1',
    '~api1 +worker1 -worker1 ... ~worker2',
    '~shop1 +shop2 -shop2 ~shop2',
    '~shop1 +shop2 +worker1 -shop2 ~worker2 -worker1',
  ])('is switched off after %s', (story) => expect(isOffAfter(story)).toBe(true));

  it.each([
    '+worker1 ~api1 -worker1',
    '~api1 +worker1 -api1 ... ~api2 -worker1 ...',
    '+worker1 -worker1 ~api1',
    '+api1 +worker1 -worker1 ~api2 -api1',
    '~shop1 +shop2 -shop2 ~shop3',
    '+shop1 ~shop2 ... -shop1',
    '~shop1 +shop2 -shop1 ... ~shop3 -shop2',
  ])('still owes its ticks after %s', (story) => expect(isOffAfter(story)).toBe(false));

  it('keeps what the record of an earlier release says', () => {
    const records = [EMPTY, { ...EMPTY, enabledOn: [7] }, { ...EMPTY, disabledAt: 0 }];
    expect(records.map((record) => isOffAfter('~api1 ...', record))).toEqual([false, false, true]);
  });
});

it.each([
  ['waits if its method is new', 'shop2', 'Billing.mail()', false, true],
  ['waits if its class is new', 'shop2', 'Mails.send()', false, true],
  ['waits if only its option name is new', 'shop2', 'Billing.send()', true, true],
  ['runs if its class and its method are new', 'shop2', 'Mails.mail()', false, false],
  ['runs if its option name and its method are new', 'shop2', 'Billing.mail()', true, false],
  ['runs if its option name and its class are new', 'shop2', 'Mails.send()', true, false],
  ['runs on another kind of node', 'worker1', 'Billing.mail()', false, false],
])('a new job beside one with its expression %s (C11)', (_what, name, label, isNamed, waits) => {
  const old = { key: 'old', offers: [offer('shop1', 0, { isNamed })], record: EMPTY };
  const job = { key: 'new', offers: [offer(name, 9, { label, isNamed })], record: undefined };
  expect([10, 10 + ROLLING_MS].map((now) => findPredecessor(job, [old, job], now))).toEqual([
    waits ? 'old' : undefined,
    undefined,
  ]);
});

it('a new job waits on a node whose base name ran the older job, and has no other node (C11)', () => {
  const offers = [offer('east', 0), offer('west', 0)];
  const old = { key: 'old', offers: offers.slice(1), record: withKinds(EMPTY, offers, 0) };
  const job = { key: 'new', offers: [offer('east', 9, { label: 'Billing.mail()' })], record: undefined };
  expect(findPredecessor(job, [old, job], 10)).toBe('old');
});

it.each([
  { unreported: { count: 2, since: 5 } },
  { report: { missed: { count: 1, since: 5 }, owner: 'gone', at: 9 } },
])('a renamed job takes over what the former one has yet to report: %j (C4)', (open) => {
  expect(withoutWait({ ...EMPTY, follows: 'old' }, { ...EMPTY, ...open }, null)).toMatchObject(open);
});

it.each([
  ['interrupted', 'has begun since', { owner: 'gone' }],
  ['postponed', 'still waits at its gate', { owner: 'gone', waitingOwner: 'gone' }],
  ['postponed', 'has no node', { owner: null, retryAt: 8 }],
])('a renamed job takes a postponed run over as %s if it %s (C4)', (state, _what, claim) => {
  const tick = { scheduledAt: 5, isManual: false, missed: 0, attempt: 1, node: 'shop1', startedAt: 9 };
  const former = { ...EMPTY, run: { ...tick, postponedAt: 5, postponedTo: 8, ...claim } };
  const { run } = withoutWait({ ...EMPTY, follows: 'old' }, former, null);
  expect(run && runStateOf(run)).toBe(state);
});
