/** Builds short histories for the tests of the checkers, with times in seconds. */
import { check, CHECKERS } from '../checkers/index.js';
import { History } from './history.js';
import type { Entry, Operation, Profile, Way } from './records.js';

const PROFILE: Profile = { hosts: 3, recovery: 'automatic', minority: 'available', voters: 'size' };
const MS = 1_000;

type Does = Partial<Pick<Operation, 'ack' | 'outcome' | 'code'>> & { readonly lasts?: number };

export class HistoryBuilder {
  readonly entries: Entry[] = [];
  private count = 0;

  constructor(profile: Partial<Profile> = {}) {
    const whole = { ...PROFILE, ...profile };
    this.entries.push({ type: 'setup', seed: 1, profile: whole, what: 'spec' });
    for (let host = 1; host <= whole.hosts; host++) this.begin(host, 0);
  }

  begin(host: number, t: number, count = 1): this {
    const node = `${host}.${count}`;
    this.entries.push({ type: 'began', t: t * MS, node, host, name: `n${host}`, pid: 1 });
    return this.add({ type: 'readiness', node, host, isReady: true, t0: t * MS + 500, t1: t * MS + 510 });
  }

  end(host: number, t: number, count = 1): this {
    const node = `${host}.${count}`;
    return this.add({ type: 'ended', node, host, t0: t * MS, t1: t * MS + 1, how: 'SIGKILL' });
  }

  write(node: string, key: string, value: string, t: number, does: Does = {}): this {
    return this.operate('write', node, key, value, t, does);
  }

  delete(node: string, key: string, t: number, does: Does = {}): this {
    return this.operate('delete', node, key, null, t, does);
  }

  read(node: string, key: string, value: string | null, t: number): this {
    return this.operate('read', node, key, value, t, {});
  }

  cut(t: number, ...cut: Way[]): this {
    return this.add({ type: 'links', t0: t * MS, t1: t * MS + 1, cut, lossy: [] });
  }

  /** Cuts the connection between two hosts in both directions. */
  apart(t: number, ...pairs: readonly Way[]): this {
    return this.cut(
      t,
      ...pairs.flatMap(([one, other]): Way[] => [
        [one, other],
        [other, one],
      ]),
    );
  }

  stop(host: number, from: number, until: number): this {
    const node = `${host}.1`;
    return this.add({ type: 'halt', node, host, t0: from * MS, t1: until * MS, how: 'stopped' });
  }

  lead(node: string, token: number, t: number): this {
    return this.add({ type: 'lead', node, token, t0: t * MS, t1: t * MS + 1 });
  }

  held(node: string, key: string, from: number, until: number, token: number): this {
    return this.add({ type: 'held', node, key, token, from: from * MS, until: until * MS });
  }

  counted(node: string, key: string, value: number): this {
    return this.add({ type: 'counted', node, key, value });
  }

  receives(node: string, event: string, t: number, data: Readonly<Record<string, unknown>> = {}): this {
    return this.add({ type: 'received', t: t * MS, node, event, data });
  }

  choose(
    t: number,
    side: string,
    sides: readonly (readonly string[])[],
    status = 200,
    isUncertain = false,
  ): this {
    return this.add({
      type: 'choice',
      node: '1.1',
      host: 1,
      partition: 'p',
      choose: 'keep',
      side,
      sides,
      t0: t * MS,
      t1: t * MS + 1,
      status,
      isUncertain,
      code: '',
    });
  }

  /**
   * Ends the history at `t`, a second after the recovery. All nodes show the same entries unless stated
   * otherwise.
   */
  settle(
    t: number,
    nodes: readonly string[],
    entries: Readonly<Record<string, string>>,
    {
      waiting = 0,
      own = {},
      healedAt = t - 1,
    }: {
      waiting?: number;
      own?: Readonly<Record<string, Readonly<Record<string, string>>>>;
      healedAt?: number;
    } = {},
  ): this {
    const isEqual = Object.keys(own).length === 0;
    const states = nodes.map((node) => ({
      node,
      host: Number(node.split('.')[0]),
      state: 'green',
      isReady: true,
      waiting,
      t0: t * MS,
      t1: t * MS + 1,
      entries: own[node] ?? entries,
    }));
    const at = t * MS;
    return this.add({
      type: 'settled',
      healedAt: healedAt * MS,
      greenAt: at,
      equalAt: isEqual ? at : null,
      states,
      room: 1,
    });
  }

  /** Violations that a checker finds. */
  by(checker: keyof typeof CHECKERS): readonly string[] {
    return (CHECKERS[checker]?.(new History(this.entries)) ?? []).map(({ what }) => what);
  }

  /** All violated rules, without duplicates. */
  broken(): readonly string[] {
    return [...new Set(check(this.entries).map(({ rule }) => rule))];
  }

  tick(node: string, dueAt: number, phase: 'began' | 'ended', t: number): this {
    return this.add({ type: 'tick', t: t * MS, node, dueAt, phase, attempt: 1 });
  }

  private operate(
    kind: Operation['kind'],
    node: string,
    key: string,
    value: string | null,
    t: number,
    { ack = 'quorum', outcome = 'ok', code = '200', lasts = 0.01 }: Does,
  ): this {
    const id = ++this.count;
    const host = Number(node.split('.')[0]);
    return this.add({
      type: 'operation',
      id,
      client: 'c',
      node,
      host,
      kind,
      key,
      value,
      ack: kind === 'read' ? null : ack,
      t0: t * MS,
      t1: (t + lasts) * MS,
      outcome,
      code,
    });
  }

  private add(entry: Entry): this {
    this.entries.push(entry);
    return this;
  }
}

export const ALL = ['1.1', '2.1', '3.1'] as const;
