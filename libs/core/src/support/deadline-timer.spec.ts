import { connect, createServer, type Socket } from 'node:net';
import { monotonicMs } from './clock.js';
import { NODE_RUNTIME } from './runtime.js';
import { DeadlineTimer } from './deadline-timer.js';

function block(ms: number): void {
  const end = monotonicMs() + ms;
  while (monotonicMs() < end);
}

describe('DeadlineTimer', () => {
  it('fires once, at its deadline', async () => {
    const due = monotonicMs() + 20;
    const rang = await new Promise<number>((resolve) =>
      new DeadlineTimer(() => resolve(monotonicMs())).set(due),
    );
    expect(rang).toBeGreaterThanOrEqual(due - 1);
  });

  it('moves forward to an earlier deadline', () => {
    const pending = new Set<number>();
    const after = (ms: number) => (pending.add(ms), () => void pending.delete(ms));
    const timer = new DeadlineTimer(() => undefined, { ...NODE_RUNTIME, mono: () => 0, after });
    timer.set(900);
    timer.set(10);
    expect([...pending]).toEqual([10]);
  });

  it('is postponed by `move`, and not by `set`', () => {
    const delays: number[] = [];
    const after = (ms: number) => (delays.push(ms), () => undefined);
    const timer = new DeadlineTimer(() => undefined, { ...NODE_RUNTIME, mono: () => 0, after });
    timer.set(Infinity);
    timer.set(300);
    timer.set(400);
    timer.move(500);
    expect(delays).toEqual([300, 500]);
  });

  it('never fires after `clear`', async () => {
    let fired = 0;
    const timer = new DeadlineTimer(() => fired++);
    timer.set(monotonicMs() + 5);
    timer.clear();
    await new Promise<void>((resolve) => new DeadlineTimer(resolve).set(monotonicMs() + 30));
    expect(fired).toBe(0);
  });

  it('fires after the sockets were read when the process was paused (T3)', async () => {
    const happened: string[] = [];
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const address = server.address();
    const accepted = new Promise<Socket>((resolve) => server.once('connection', resolve));
    const near = connect({
      port: typeof address === 'object' && address ? address.port : 0,
      host: '127.0.0.1',
    });
    const far = await accepted;
    near.on('data', () => happened.push('read'));
    await new Promise<void>((resolve) => {
      const timer = new DeadlineTimer(() => {
        happened.push('rang');
        resolve();
      });
      timer.set(monotonicMs() + 5);
      far.write('sent during the pause');
      block(200);
    });
    expect(happened).toEqual(['read', 'rang']);
    near.destroy();
    far.destroy();
    await new Promise((resolve) => server.close(resolve));
  });
});
