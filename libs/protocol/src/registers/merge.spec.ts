import type { Incarnation } from '../node.js';
import { CommitMark } from './commit-mark.js';
import { ELECTIONS_BAR } from './keys.js';
import { absorbed, forked, founded, type ForkCause } from './lineage.js';
import { REGISTER_DEFAULTS } from './machine.js';
import { findSufficient, merged, type WholeState } from './merge.js';

const LEADER = 'leader' as Incarnation;
const FOUNDED: WholeState = {
  lineage: founded(LEADER, 1),
  position: { term: 1, version: 1_000 },
  copies: new Map(),
};

function write(state: WholeState, key: string, value: string | undefined): WholeState {
  const revision = state.position.version + 1;
  const copies = new Map(state.copies);
  if (value === undefined) copies.delete(key);
  else copies.set(key, { key, register: { value, revision, ttlMs: 0 } });
  return { ...state, copies, position: { ...state.position, version: revision } };
}

function acknowledge(state: WholeState): WholeState {
  const mark = new CommitMark();
  mark.noteChange(state.position.version);
  mark.noteCommit(state.position.version);
  const change = mark.takeChange(0, 0);
  return write(state, change?.key ?? '', change?.register?.value);
}

function fork(state: WholeState, term: number, cause: ForkCause): WholeState {
  return { ...state, lineage: forked(state, LEADER, term, cause), position: { term, version: term * 1_000 } };
}

const merge = (one: WholeState, other: WholeState) =>
  merged(one, other, { leader: LEADER, term: 999, version: 999_000, options: REGISTER_DEFAULTS });
const COMMON = acknowledge(write(FOUNDED, 'store:a', 'first'));

it('V11: a restart drops a change that a late disk has, unless that disk shows its acknowledgement', () => {
  const [running, late] = [fork(COMMON, 2, 'resumed'), write(COMMON, 'store:a', undefined)];
  expect([findSufficient(running, late), findSufficient(late, running)]).toEqual([running, running]);
  expect(findSufficient(running, acknowledge(late))).toBeUndefined();
});

it('V11: each change on a disk of an earlier release counts as acknowledged', () => {
  expect(findSufficient(fork(FOUNDED, 2, 'resumed'), write(FOUNDED, 'store:a', 'late'))).toBeUndefined();
});

it.each([
  ['recovered', false, 'fork'],
  ['guessed', false, 'trunk'],
  ['guessed', true, 'fork'],
  ['resumed', true, 'trunk'],
] as const)('V11: a %s fork meets a trunk that has stopped: %s. The %s wins', (cause, hasStopped, winner) => {
  const one = write(fork(COMMON, 2, cause), 'store:a', 'fork');
  const other = { ...write(COMMON, 'store:a', 'trunk'), hasStopped };
  for (const { copies } of [merge(one, other), merge(other, one)])
    expect(copies.get('store:a')?.register.value).toBe(winner);
});

it('R4: a disk that has missed more restarts than a lineage remembers changes nothing, and is reported', () => {
  const old = { ...acknowledge(write(COMMON, 'store:b', 'deleted')), hasStopped: true };
  let running = write(write({ ...old, hasStopped: false }, 'store:b', undefined), 'store:a', 'last');
  for (let term = 2; term < 100; term++) running = fork(running, term, 'resumed');
  for (const { copies, conflicts } of [merge(old, running), merge(running, old)]) {
    expect(copies).toEqual(running.copies);
    expect(conflicts.map(({ dropped }) => dropped.value)).toEqual(['first', 'deleted']);
  }
});

it('V11: an old copy does not win by a change that the restart has dropped', () => {
  const [snapshot, restarted] = [write(COMMON, 'store:b', 'unanswered'), fork(COMMON, 2, 'resumed')];
  const current = write({ ...restarted, lineage: absorbed(restarted, snapshot) }, 'store:a', 'current');
  const old = write(fork(snapshot, 3, 'resumed'), 'store:a', 'old');
  for (const { copies } of [merge(old, current), merge(current, old)])
    expect(copies.get('store:a')?.register.value).toBe('current');
});

it('L1: a merge that drops a term of an election bars all elections for the time of a session', () => {
  const lead = (state: WholeState, key: string, node: string): WholeState => {
    const { copies, ...rest } = write(state, key, node);
    const session = { key: `session:${node}`, register: { value: node, revision: 1, ttlMs: 4_500 } };
    return { ...rest, copies: new Map(copies).set(session.key, session) };
  };
  const one = lead(fork(COMMON, 2, 'guessed'), 'election:a', 'cut off');
  const findBar = (key: string) => merge(one, lead(COMMON, key, 'returning')).copies.get(ELECTIONS_BAR);
  expect([findBar('election:a')?.register.ttlMs, findBar('election:b')]).toEqual([4_500, undefined]);
});
