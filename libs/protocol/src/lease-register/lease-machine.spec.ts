import { LeaseMachine } from './lease-machine.js';
import type { LeaseHolder, LeaseRecord } from './lease-record.js';
import type { LeaseEffect } from './lease-step.js';
import { leaseTiming } from './lease-timing.js';

const timing = leaseTiming(10_000);

describe('LeaseMachine', () => {
  const self = { name: 'pod-0', incarnation: 'a'.repeat(32), candidate: true, rank: () => 0 };
  const at = (mono: number, wall = 1_800_000_000_000 + mono) => ({ mono, wall });
  const other = { name: 'pod-1', incarnation: 'b'.repeat(32) };
  const stored = (
    holder: LeaseHolder | null,
    token: number,
    version: string,
    more: Partial<LeaseRecord> = {},
  ): LeaseRecord => ({ version, holder, token, isGivenBack: false, durationMs: timing.leaseMs, ...more });
  const givenBack = (token: number, version: string, era?: string): LeaseRecord =>
    stored(null, token, version, { isGivenBack: true, era });
  const types = (effects: readonly LeaseEffect[]): readonly string[] => effects.map(({ type }) => type);
  const answerTo = (effects: readonly LeaseEffect[], version: string): LeaseRecord => {
    const write = effects.find((effect) => effect.type === 'write');
    if (write?.type !== 'write') throw new Error(`no write among ${types(effects).join(', ')}`);
    const { base: _, ...record } = write.change;
    return { ...record, version, isGivenBack: record.holder === null };
  };
  const leading = (): LeaseMachine => {
    const machine = new LeaseMachine(self, timing, () => 0);
    machine.step({ type: 'tick' }, at(0));
    const effects = machine.step({ type: 'read', lease: givenBack(5, '1') }, at(10));
    expect(types(machine.step({ type: 'written', lease: answerTo(effects, '2') }, at(20)))).toContain(
      'acquired',
    );
    return machine;
  };

  it('acquires a released lease at once, and counts from the time of the request (L4)', () => {
    const machine = new LeaseMachine(self, timing, () => 0);
    machine.step({ type: 'tick' }, at(0));
    const effects = machine.step({ type: 'read', lease: givenBack(5, '1') }, at(100));
    const [grant] = machine.step({ type: 'written', lease: answerTo(effects, '2') }, at(1_100));
    expect(grant).toMatchObject({ type: 'grant', grant: { until: 100 + timing.deadlineMs } });
  });

  it('reads again if the event of a release has overtaken the answer to a read', () => {
    const machine = new LeaseMachine(self, timing, () => 0);
    const held = { type: 'read', lease: stored(other, 5, '1') } as const;
    machine.step({ type: 'tick' }, at(0));
    machine.step(held, at(0));
    machine.step({ type: 'tick' }, at(timing.pollMs));
    machine.step({ type: 'noticed', lease: givenBack(5, '2') }, at(timing.pollMs + 10));
    expect(types(machine.step(held, at(timing.pollMs + 20)))).toContain('read');
  });

  it('never acquires a lease if it is not a candidate', () => {
    const machine = new LeaseMachine({ ...self, candidate: false }, timing, () => 0);
    machine.step({ type: 'tick' }, at(0));
    expect(types(machine.step({ type: 'read', lease: givenBack(5, '1') }, at(100)))).toEqual([]);
    expect(types(machine.step({ type: 'tick' }, at(4_000)))).toEqual([]);
    expect(machine.nextDeadline()).toBe(100 + timing.pollMs);
  });

  it('waits for candidates with a higher priority, except the last leader (L7)', () => {
    const asked: unknown[] = [];
    const rank = (but?: string, isHandover?: boolean) => asked.push([but, isHandover]) && 2;
    const machine = new LeaseMachine({ ...self, rank }, timing, () => 0);
    machine.step({ type: 'tick' }, at(0));
    machine.step({ type: 'read', lease: stored(other, 5, '1') }, at(100));
    machine.step({ type: 'noticed', lease: givenBack(5, '2') }, at(200));
    expect(asked).toEqual([
      ['b'.repeat(32), false],
      ['b'.repeat(32), true],
    ]);
    expect(machine.nextDeadline()).toBe(200 + 2 * timing.rankMs);
    expect(types(machine.step({ type: 'tick' }, at(200 + 2 * timing.rankMs)))).toEqual(['write']);
  });

  it.each([
    ['held by another incarnation of the same pod', stored({ ...other, name: 'pod-0' }, 5, '1')],
    ['absent', null],
    ['never held', stored(null, 0, '1')],
    ['without a holder, and was not released', stored(null, 5, '1')],
    ['held with a duration that was shortened by others', stored(other, 5, '1', { durationMs: 1_000 })],
    ['released before another server took over', givenBack(5, '1', 'an earlier server')],
    ['held by this node before another server took over', stored(self, 5, '1', { era: 'an earlier server' })],
  ])('waits for a full lease when it is %s', (_, lease) => {
    const machine = new LeaseMachine(self, timing, () => 0);
    machine.step({ type: 'tick' }, at(0));
    const tries: number[] = [];
    let request = machine.step({ type: 'read', lease }, at(1));
    for (let mono = 2; mono < 12_000; mono += 10) {
      if (types(request).includes('write')) tries.push(mono);
      const answer = types(request).includes('read')
        ? ({ type: 'read', lease } as const)
        : ({ type: 'tick' } as const);
      request = machine.step(answer, at(mono));
    }
    expect(tries[0]).toBeGreaterThan(10_000);
    expect(tries[0]).toBeLessThan(10_050);
  });

  it('acquires the lease of a dead leader while another program changes labels of the object', () => {
    const machine = new LeaseMachine(self, timing, () => 0);
    machine.step({ type: 'tick' }, at(0));
    const labelled = (version: number): LeaseRecord =>
      stored(other, 5, String(version), { renewal: 'the last one' });
    machine.step({ type: 'read', lease: labelled(1) }, at(1));
    let mono = 1;
    for (let effects: readonly LeaseEffect[] = []; !types(effects).includes('write'); mono += 100) {
      expect(mono).toBeLessThan(timing.leaseMs + 200);
      effects = machine.step({ type: 'noticed', lease: labelled(mono) }, at(mono));
      if (types(effects).includes('read'))
        effects = machine.step({ type: 'read', lease: labelled(mono) }, at(mono));
    }
    expect(mono).toBeGreaterThan(timing.leaseMs);
  });

  it.each([2 ** 53 - 1, 2 ** 53 - 2, Infinity])(
    'never leads after a token that cannot be raised, and reports it: %d (L3)',
    (token) => {
      const machine = new LeaseMachine(self, timing, () => 0);
      machine.step({ type: 'tick' }, at(0));
      const read = machine.step({ type: 'read', lease: stored(other, token, '1') }, at(1));
      expect(read).toContainEqual({ type: 'stuck', isStuck: true });
      expect(machine.nextDeadline()).toBeGreaterThan(4_000);
      for (let mono = 5_000; mono < 60_000; mono += 5_000) {
        expect(types(machine.step({ type: 'tick' }, at(mono)))).not.toContain('write');
        machine.step({ type: 'read', lease: stored(other, token, '1') }, at(mono + 1));
      }
      const mended = machine.step({ type: 'noticed', lease: givenBack(5, '2') }, at(70_000));
      expect(mended).toContainEqual({ type: 'stuck', isStuck: false });
      expect(types(machine.step({ type: 'read', lease: givenBack(5, '2') }, at(70_001)))).toContain('write');
    },
  );

  it('leads up to the maximum token, and not beyond it (L3)', () => {
    const machine = new LeaseMachine(self, timing, () => 0);
    machine.step({ type: 'tick' }, at(0));
    const effects = machine.step({ type: 'read', lease: givenBack(2 ** 53 - 3, '1') }, at(1));
    expect(effects).toContainEqual({ type: 'stuck', isStuck: true });
    const acquired = machine.step({ type: 'written', lease: answerTo(effects, '2') }, at(2));
    expect(acquired).toContainEqual({ type: 'acquired', token: 2 ** 53 - 2 });
    machine.step({ type: 'stepDown' }, at(1_000));
    const release = machine.step({ type: 'workEnded', token: 2 ** 53 - 2 }, at(1_001));
    machine.step({ type: 'written', lease: answerTo(release, '3') }, at(1_002));
    expect(types(machine.step({ type: 'tick' }, at(90_000)))).toEqual(['read']);
    expect(types(machine.step({ type: 'read', lease: null }, at(90_001)))).toEqual([]);
  });

  it('waits at most half of its lease when the server requests a delay', () => {
    const machine = leading();
    machine.step({ type: 'tick' }, at(2_100));
    machine.step({ type: 'failed', retryAfterMs: 86_400_000 }, at(2_110));
    expect(machine.nextDeadline()).toBe(2_110 + timing.leaseMs / 2);
    expect(types(machine.step({ type: 'tick' }, at(2_110 + timing.leaseMs / 2)))).toEqual(['write']);
  });

  it('raises the token when it finds itself as holder, before it leads (L3)', () => {
    const machine = new LeaseMachine(self, timing, () => 0);
    machine.step({ type: 'tick' }, at(0));
    const mine = stored(self, 9_000_000_000_000, '1');
    const effects = machine.step({ type: 'read', lease: mine }, at(1));
    expect(answerTo(effects, '2').token).toBe(9_000_000_000_001);
  });

  it('releases the lease only after the work has ended, and lets others go first for a while (L4)', () => {
    const machine = leading();
    expect(types(machine.step({ type: 'stepDown' }, at(1_000)))).toEqual(['grant', 'lost', 'leader']);
    expect(machine.step({ type: 'tick' }, at(1_500))).toEqual([]);
    const token = 1_800_000_000_010;
    const release = machine.step({ type: 'workEnded', token }, at(2_000));
    expect(release).toMatchObject([{ type: 'write', change: { holder: null, token } }]);
    machine.step({ type: 'written', lease: answerTo(release, '3') }, at(2_010));
    expect(machine.step({ type: 'tick' }, at(2_100))).toEqual([]);
    expect(machine.step({ type: 'tick' }, at(4_000))).toEqual([]);
    expect(types(machine.step({ type: 'tick' }, at(4_020)))).toEqual(['write']);
  });

  it('stops after some tries when it cannot read the Lease that it wants to release', () => {
    const machine = leading();
    machine.step({ type: 'noticed', lease: stored(null, 5, '9') }, at(100));
    machine.step({ type: 'failed' }, at(110));
    const effects = machine.step({ type: 'stop' }, at(120));
    effects.push(...machine.step({ type: 'workEnded', token: 1_800_000_000_010 }, at(120)));
    for (let tries = 0; tries < 5; tries++)
      effects.push(...machine.step({ type: 'failed' }, at(121 + tries)));
    expect(types(effects).filter((type) => type === 'read')).toHaveLength(3);
    expect(types(effects).at(-1)).toBe('stopped');
  });

  it('does not lead after a suspend, although its monotonic clock was stopped (T2)', () => {
    const machine = leading();
    const effects = machine.step({ type: 'tick' }, at(1_000, 1_800_000_060_000));
    expect(effects).toContainEqual(expect.objectContaining({ type: 'lost', reason: 'clockJump' }));
  });

  it('ignores a late response: after the deadline it grants no lease (T3)', () => {
    const machine = leading();
    machine.step({ type: 'tick' }, at(2_100));
    const effects = machine.step({ type: 'written', lease: stored(self, 6, '3') }, at(60_000));
    expect(types(effects)).toContain('lost');
    expect(types(effects)).not.toContain('acquired');
  });

  it('reads the Lease before it trusts a watch that reports another leader', () => {
    const machine = leading();
    const taken = stored(other, 7, '9');
    expect(types(machine.step({ type: 'noticed', lease: taken }, at(100)))).toEqual(['read']);
    expect(types(machine.step({ type: 'read', lease: taken }, at(110)))).toEqual(['grant', 'lost', 'leader']);
  });

  it('restores a deleted lease with the same term while it leads', () => {
    const machine = leading();
    machine.step({ type: 'noticed', lease: null }, at(100));
    const effects = machine.step({ type: 'read', lease: null }, at(110));
    expect(effects).toMatchObject([{ type: 'write', change: { base: null, token: 1_800_000_000_010 } }]);
  });

  it('waits for a full lease when another server answers, although the record is the same (L1)', () => {
    const machine = new LeaseMachine(self, timing, () => 0);
    machine.step({ type: 'tick' }, at(0));
    const lease = stored(other, 5, '1', { era: 'a' });
    machine.step({ type: 'read', lease, era: 'a' }, at(10));
    machine.step({ type: 'tick' }, at(5_010));
    machine.step({ type: 'read', lease, era: 'b' }, at(5_020));
    machine.step({ type: 'tick' }, at(10_020));
    expect(types(machine.step({ type: 'read', lease, era: 'b' }, at(10_030)))).toEqual([]);
    machine.step({ type: 'tick' }, at(15_025));
    expect(types(machine.step({ type: 'read', lease, era: 'b' }, at(15_030)))).toEqual(['write']);
  });

  it('names the holder in a record of an earlier era only if it has known that leader (L3)', () => {
    const readLeaders = (...reads: [LeaseRecord, string][]): unknown[] => {
      const machine = new LeaseMachine(self, timing, () => 0);
      return reads.flatMap(([lease, era], count) => {
        machine.step({ type: 'tick' }, at(count * 5_010));
        const effects = machine.step({ type: 'read', lease, era }, at(count * 5_010 + 10));
        return effects.flatMap((effect) => (effect.type === 'leader' ? [effect.leader?.token] : []));
      });
    };
    const [old, next] = [stored(other, 5, '1', { era: 'a' }), stored(other, 6, '2', { era: 'a' })];
    expect(readLeaders([old, 'b'])).toEqual([]);
    expect(readLeaders([old, 'a'], [old, 'b'])).toEqual([5]);
    expect(readLeaders([next, 'a'], [old, 'b'])).toEqual([6, undefined]);
    // This register reports an era, and stores none.
    expect(readLeaders([stored(other, 5, '1'), 'a'])).toEqual([5]);
  });

  it('writes the era of its last read, and takes a lease that was released in it at once', () => {
    const machine = new LeaseMachine(self, timing, () => 0);
    machine.step({ type: 'tick' }, at(0));
    const effects = machine.step({ type: 'read', lease: givenBack(5, '1', 'b'), era: 'b' }, at(10));
    expect(effects).toMatchObject([{ type: 'write', change: { era: 'b' } }]);
  });

  it('does not release a lease whose record is from before another server took over (L4)', () => {
    const machine = leading();
    machine.step({ type: 'stepDown' }, at(1_000));
    const token = 1_800_000_000_010;
    machine.step({ type: 'workEnded', token }, at(1_010));
    machine.step({ type: 'conflict' }, at(1_020));
    const effects = machine.step({ type: 'read', lease: stored(self, token, '2'), era: 'b' }, at(1_030));
    expect(types(effects)).not.toContain('write');
  });

  it('reads again after an event during a read, because the response may be older', () => {
    const machine = new LeaseMachine(self, timing, () => 0);
    machine.step({ type: 'tick' }, at(0));
    machine.step({ type: 'noticed', lease: undefined }, at(10));
    const effects = machine.step({ type: 'read', lease: stored(other, 5, '1') }, at(20));
    expect(types(effects)).toContain('read');
    expect(types(machine.step({ type: 'read', lease: givenBack(5, '2') }, at(30)))).toContain('write');
  });

  it('reads after an event without a record, unless it leads', () => {
    const follower = new LeaseMachine(self, timing, () => 0);
    follower.step({ type: 'tick' }, at(0));
    follower.step({ type: 'read', lease: stored(other, 5, '1') }, at(10));
    expect(types(follower.step({ type: 'noticed', lease: undefined }, at(20)))).toEqual(['read']);
    expect(leading().step({ type: 'noticed', lease: undefined }, at(100))).toEqual([]);
  });
});
