import { Injectable } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { ClusterLocks, WithLock } from '@nest-cluster/core';
import { lastValueFrom, Subject } from 'rxjs';
import { fakeLocks } from './index.js';

@Injectable()
class Invoices {
  readonly steps: string[] = [];

  @WithLock((id: number) => `invoice:${id}`)
  async send(id: number): Promise<number> {
    this.steps.push('begin');
    await new Promise(setImmediate);
    this.steps.push('end');
    return id;
  }
}

it('runs the calls for one key one after the other', async () => {
  const locks = fakeLocks();
  const invoices = locks.bind(new Invoices());
  expect(await Promise.all([invoices.send(1), invoices.send(1)])).toEqual([1, 1]);
  expect(invoices.steps).toEqual(['begin', 'end', 'begin', 'end']);
  expect([locks.granted, locks.list()]).toEqual([['invoice:1', 'invoice:1'], []]);
});

it('refuses a lock that the test has given to another node', async () => {
  const locks = fakeLocks();
  const unit = await Test.createTestingModule({
    providers: [Invoices, { provide: ClusterLocks, useValue: locks }],
  }).compile();
  const free = locks.take('invoice:1');
  await expect(unit.get(Invoices).send(1)).rejects.toMatchObject({ code: 'CLUSTER_LOCK_TAKEN' });
  free();
  expect(await unit.get(Invoices).send(1)).toBe(1);
});

it('gives running work the signal and the token of its lock', async () => {
  const locks = fakeLocks();
  await locks.run('a', async (lock) => {
    await Promise.resolve();
    expect([locks.signal.aborted, locks.token]).toEqual([false, lock.token]);
    locks.lose('a');
    expect(locks.signal.aborted).toBe(true);
  });
  expect([locks.signal.aborted, locks.token]).toEqual([true, 0]);
});

it('aborts a lost lock, whose late release leaves the next holder alone', async () => {
  const locks = fakeLocks();
  const first = await locks.acquire(['b', 'a']);
  expect(await locks.acquire('a', { waitMs: 0 })).toBeNull();
  locks.lose('a');
  const second = await locks.acquire('b');
  await first?.release();
  expect([first?.signal.aborted, first?.isHeld, second?.isHeld, second?.token]).toEqual([
    true,
    false,
    true,
    2,
  ]);
});

it('keeps the lock until a returned Observable ends', async () => {
  const locks = fakeLocks();
  const source = new Subject<number>();
  const last = lastValueFrom(await locks.run('a', () => source));
  expect(locks.list()).toHaveLength(1);
  source.next(7);
  source.complete();
  expect([await last, await locks.run('a', () => 'free')]).toEqual([7, 'free']);
});
