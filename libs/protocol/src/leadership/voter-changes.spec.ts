import type { VoterRecord } from '../message.js';
import { LEADERSHIP_DEFAULTS } from '../options.js';
import { endOf } from './electorate/voter-record.js';
import { LeadershipCluster } from './leadership-cluster.fixture.js';

const { leaseMs } = LEADERSHIP_DEFAULTS;

describe('a list of voters and a node of protocol 5', () => {
  let cluster: LeadershipCluster;
  const listAt = (id: string) =>
    cluster
      .node(id)
      .machine.voting.list?.voters.map(({ name }) => name)
      .join('');

  function keep(ids: string): void {
    const [leader = ''] = cluster.leaders();
    const token = cluster.token(leader);
    const voters = ids.split('').map((id) => cluster.node(id).info);
    cluster.input(leader, {
      type: 'keepList',
      token,
      list: { version: token, author: null, voters, lockMs: 0 },
    });
  }

  function settle(): void {
    for (let step = 0; step < 100; step++) {
      cluster.pass(leaseMs / 20);
      expect(cluster.leaders().length).toBeLessThan(2);
    }
  }

  function found(ids: string): void {
    cluster = new LeadershipCluster({ size: 3, older: ['x'] });
    for (const id of ids) cluster.join(id);
    settle();
    keep(ids);
    expect(listAt('a')).toBe(ids);
  }

  it('counts the vote of that node, after a pause of one lease', () => {
    found('ab');
    cluster.join('x');
    expect(cluster.node('a').machine.abstainingVoters).toHaveLength(3);
    settle();
    cluster.crash('b');
    settle();
    expect(listAt('a')).toBeUndefined();
    expect(cluster.leaders()).toHaveLength(1);
  });

  it('does not let a minority of the list count itself', () => {
    found('abcde');
    for (const id of 'cde') cluster.crash(id);
    cluster.join('x');
    settle();
    expect(cluster.leaders()).toEqual([]);
  });

  it('ends also on voters that have not seen that node', () => {
    found('abc');
    cluster.join('x');
    cluster.crash('x', 'left');
    settle();
    keep('abc');
    cluster.rumour('x', 'a', true);
    cluster.rumour('x', 'a', false);
    settle();
    expect(['a', 'b', 'c'].map(listAt)).toEqual([undefined, undefined, undefined]);
    keep('abc');
    expect(['a', 'b', 'c'].map(listAt)).toEqual(['abc', 'abc', 'abc']);
  });

  it('stays on a minority that hears of its end', () => {
    found('abcde');
    let record: VoterRecord | undefined;
    cluster.loses = ({ message }) => {
      if (message.type === 'accept') record = message.record;
      return false;
    };
    settle();
    for (const id of 'cde') cluster.crash(id);
    const message = { type: 'voters', record: endOf(record as VoterRecord) } as const;
    cluster.input('a', { type: 'message', from: cluster.node('c').info.incarnation, message });
    settle();
    expect([listAt('a'), cluster.leaders()]).toEqual(['abcde', []]);
  });

  it('never returns to the ended list, and begins a new one', () => {
    found('abc');
    const records: VoterRecord[] = [];
    cluster.loses = ({ message }) => {
      if (message.type === 'accept' && message.record) records.push(message.record);
      return false;
    };
    settle();
    const message = { type: 'voters', record: records[0] as VoterRecord } as const;
    const late = { type: 'message', from: cluster.node('c').info.incarnation, message } as const;
    cluster.join('x');
    cluster.crash('x', 'left');
    cluster.input('a', late);
    expect(listAt('a')).toBeUndefined();
    settle();
    keep('ab');
    cluster.input('a', late);
    expect(['a', 'b', 'c'].map(listAt)).toEqual(['ab', 'ab', 'ab']);
  });

  it.each([
    { fate: 'leaves', list: 'ab' },
    { fate: 'stays', list: undefined },
  ])('has the list $list if one begins beside that node, which $fate', ({ fate, list }) => {
    cluster = new LeadershipCluster({ size: 3, older: ['x'] });
    for (const id of 'ab') cluster.join(id);
    settle();
    cluster.join('x');
    keep('ab');
    if (fate === 'leaves') cluster.crash('x', 'left');
    settle();
    expect(['a', 'b'].map(listAt)).toEqual([list, list]);
    expect(cluster.leaders()).toHaveLength(1);
  });
});

it('W7: the nodes elect a leader after a forged list has given one process most of the seats', () => {
  const cluster = new LeadershipCluster({ size: 3, older: [] });
  for (const id of 'abc') cluster.join(id);
  cluster.pass(5 * leaseMs);
  const from = cluster.node('c').info.incarnation;
  const voters = 'aaaaabc'.split('').map((id) => cluster.node(id).info);
  const record: VoterRecord = {
    founding: 0,
    generation: 1,
    founder: from,
    ballot: { counter: 1, proposer: from },
    step: 0,
    isFirst: false,
    list: { version: 1, author: null, voters, lockMs: 0 },
  };
  for (const id of 'ab') cluster.input(id, { type: 'message', from, message: { type: 'voters', record } });
  cluster.pass(5 * leaseMs);
  expect(cluster.node('a').machine.voting.list?.voters).toHaveLength(3);
  expect(cluster.leaders()).toHaveLength(1);
});

it('counts only the present nodes when it gets a first list without the end of the previous one', () => {
  const cluster = new LeadershipCluster({ size: 3, older: [] });
  for (const id of 'abcdef') cluster.join(id);
  cluster.pass(5 * leaseMs);
  const from = cluster.node('c').info.incarnation;
  const voters = 'abc'.split('').map((id) => cluster.node(id).info);
  const sendList = (generation: number, isFirst: boolean) => {
    const list = { version: generation, author: from, voters, lockMs: 0 };
    const ballot = { counter: 1, proposer: from };
    const record = { founding: 0, generation, founder: from, ballot, step: 0, isFirst, list };
    for (const id of 'abc') cluster.input(id, { type: 'message', from, message: { type: 'voters', record } });
    cluster.pass(5 * leaseMs);
  };
  sendList(1, false);
  for (const id of 'def') cluster.crash(id, 'left');
  sendList(2, true);
  expect(cluster.node('a').machine.expected).toBe(3);
  expect(cluster.leaders()).toHaveLength(1);
});
