import { getMaxListeners } from 'node:events';
import { codeOf as errorCodeOf } from '../../../src/support/unknown-value.js';
import { BusStage, type StagedNode } from '../../../src/channels/bus/bus-stage.fixture.js';
import { WAITING_MAX } from '../../../src/channels/bus/inbox.js';
import { LARGE_ROOM_BYTES, LOST_TOPICS_MAX, QUEUE_BYTES_MAX } from '../../../src/channels/bus/outbox.js';
import type { Received } from '../../../src/channels/bus/received.js';

const BY_NAME = { by: 'name' } as const;

function cast(...names: string[]): { stage: BusStage; a: StagedNode; b: StagedNode; c: StagedNode } {
  const stage = new BusStage(...names);
  const [a, b, c = a] = stage.nodes;
  if (a === undefined || b === undefined || c === undefined) throw new Error('a stage needs two nodes');
  return { stage, a, b, c };
}

const ask = (to: StagedNode, topic: string, timeoutMs = 1_000, signal?: AbortSignal) => ({
  to: to.info,
  topic,
  timeoutMs,
  signal,
});

/** The error code of a rejected request. */
const codeOf = async (request: Promise<unknown>): Promise<string | undefined> => {
  try {
    await request;
    return 'answered';
  } catch (error) {
    return errorCodeOf(error);
  }
};

/** Handles topic `t`. Each message waits for `free`. */
function slowHandler(node: StagedNode): { ran: unknown[]; free: () => void; remove: () => void } {
  const ran: unknown[] = [];
  let free: () => void = () => undefined;
  const remove = node.handle('t', ({ body }) => {
    ran.push(body);
    return new Promise<void>((resolve) => (free = resolve));
  });
  return { ran, free: () => free(), remove };
}

describe('messages', () => {
  it.each<[string, (cast: { stage: BusStage; a: StagedNode; b: StagedNode }) => unknown]>([
    ['a millisecond', ({ stage }) => stage.time.pass(1)],
    ['any other message', ({ a, b }) => a.bus.post(b.info, 'other', 0)],
    ['the leave', ({ a }) => a.bus.stopGathering()],
  ])('that may wait do so only in a flood, in order, and until %s (B1)', async (_, end) => {
    const { stage, a, b } = cast('a', 'b');
    const bodies: unknown[] = [];
    b.handle('t', ({ body }) => void bodies.push(body));
    stage.link();
    let sent = 0;
    for (const pauseMs of [1, 0])
      for (let left = 50; left > 0; left--) {
        await stage.time.pass(pauseMs);
        a.bus.publish('t', sent++, false, true);
        await stage.time.pass();
        if (pauseMs > 0) expect(bodies).toHaveLength(sent);
      }
    expect(bodies.length).toBeLessThan(sent);
    await end({ stage, a, b });
    await stage.time.pass();
    expect(bodies).toEqual(Array.from({ length: sent }, (_, at) => at));
  });

  it('wait for the link to a live node (B1)', async () => {
    const { stage, a, b } = cast('a', 'b');
    const bodies: unknown[] = [];
    b.handle('t', ({ body }) => void bodies.push(body));
    a.bus.publish('t', 1, false);
    a.bus.post(b.info, 't', 2);
    await stage.time.pass(10);
    expect(bodies).toEqual([]);
    stage.link();
    await stage.time.pass(10);
    expect(bodies).toEqual([1, 2]);
  });

  it('are lost only for a peer that does not read, and it receives their number (B1)', async () => {
    const { stage, a, b, c } = cast('a', 'b', 'c');
    const counts = { b: 0, c: 0 };
    b.handle('t', () => void counts.b++);
    c.handle('t', () => void counts.c++);
    stage.link();
    await stage.time.pass(1);
    a.stuff(b, true);
    const body = 'x'.repeat(100_000);
    const count = 400;
    for (let sent = 0; sent < count; sent++) {
      a.bus.publish('t', body, false);
      await stage.time.pass();
    }
    expect(counts).toEqual({ b: 0, c: count });
    expect(a.reported).toEqual(['b stalled']);
    await expect(a.bus.request(ask(b, 't'), null, BY_NAME)).rejects.toMatchObject({ code: 'CLUSTER_BUSY' });
    a.stuff(b, false);
    await stage.time.pass(1);
    const missed = count - counts.b;
    expect(counts.b * body.length).toBeLessThan(QUEUE_BYTES_MAX + 2 * body.length);
    expect(b.reported).toEqual([`missed ${missed} of t from a`]);
    expect(a.reported).toEqual(['b stalled', `b resumed after ${missed}`]);
    expect(a.bus.counters().topics.get('t')).toMatchObject({ sent: count, dropped: missed });
    a.bus.publish('t', 1, false);
    await stage.time.pass(1);
    expect(counts).toEqual({ b: count - missed + 1, c: count + 1 });
  });

  it('that are large have a bounded room of their own, which ends when they are read (B1)', async () => {
    const { stage, a, b } = cast('a', 'b');
    let received = 0;
    b.handle('t', () => void received++);
    stage.link();
    await stage.time.pass(1);
    const sendBurst = async (count: number, bytes: number): Promise<number> => {
      received = 0;
      a.stuff(b, true);
      const body = new Uint8Array(bytes);
      for (let sent = 0; sent < count; sent++) a.bus.publish('t', body, false);
      a.bus.publish('t', 'small', false);
      a.stuff(b, false);
      await stage.time.pass(1);
      return received;
    };
    const MIB = 2 ** 20;
    expect([await sendBurst(12, 2 * MIB), await sendBurst(3, 15 * MIB)]).toEqual([13, 4]);
    expect((await sendBurst(60, 2 * MIB)) * 2 * MIB).toBeLessThanOrEqual(
      QUEUE_BYTES_MAX + 1.5 * LARGE_ROOM_BYTES + 2 * MIB,
    );
    expect((await sendBurst(60, MIB / 2)) * (MIB / 2)).toBeLessThanOrEqual(QUEUE_BYTES_MAX + MIB / 2);
  });

  it('that a node misses are reported for all its topics, however many it has (B1)', async () => {
    const { stage, a, b } = cast('a', 'b');
    const topics = Array.from({ length: LOST_TOPICS_MAX + 5 }, (_, n) => `t${n}`);
    for (const topic of topics) b.handle(topic, () => undefined);
    stage.link();
    await stage.time.pass(1);
    a.stuff(b, true);
    for (let bytes = 0; bytes <= QUEUE_BYTES_MAX; bytes += 1_000_000)
      a.bus.post(b.info, 't0', 'x'.repeat(1_000_000));
    await stage.time.pass(1);
    for (const topic of topics) a.bus.publish(topic, 1, false);
    a.stuff(b, false);
    await stage.time.pass(1);
    expect(b.reported).toEqual(topics.map((topic) => `missed 1 of ${topic} from a`));
  });

  it('are handled one at a time and in order per sender and topic, and concurrently otherwise', async () => {
    const { stage, a, b, c } = cast('a', 'b', 'c');
    const log: string[] = [];
    const handle = async ({ from, body }: Received) => {
      log.push(`${from.name}${String(body)}`);
      await new Promise<void>((resolve) => void stage.time.after(10, resolve));
      log.push('.');
    };
    c.handle('t', handle);
    stage.link();
    for (let n = 0; n < 3; n++) a.bus.post(c.info, 't', n);
    b.bus.post(c.info, 't', 0);
    await stage.time.pass(100);
    expect(log.join(' ')).toBe('a0 b0 . a1 . . a2 .');
  });

  it('are handled concurrently if the handler allows it', async () => {
    const { stage, a, b } = cast('a', 'b');
    let [running, most] = [0, 0];
    const work = async () => {
      most = Math.max(most, ++running);
      await new Promise<void>((resolve) => void stage.time.after(10, resolve));
      running--;
    };
    b.handle('t', work, 3);
    stage.link();
    for (let n = 0; n < 10; n++) a.bus.post(b.info, 't', n);
    await stage.time.pass(100);
    expect([running, most]).toEqual([0, 3]);
  });

  it('are dropped above a limit if the handler is too slow, and it receives their number', async () => {
    const { stage, a, b } = cast('a', 'b');
    let free: () => void = () => undefined;
    let handled = 0;
    b.handle('t', () => (handled++ === 0 ? new Promise<void>((resolve) => (free = resolve)) : undefined));
    stage.link();
    for (let n = 0; n < WAITING_MAX + 6; n++) a.bus.post(b.info, 't', n);
    await stage.time.pass(1);
    // Reported at once, because a handler that hangs never catches up.
    const tooSlow = `${WAITING_MAX} of t from a wait`;
    expect(b.reported).toEqual([tooSlow]);
    free();
    await stage.time.pass(1);
    expect([handled, b.reported]).toEqual([WAITING_MAX + 1, [tooSlow, 'missed 5 of t from a']]);
  });

  it('reach healthy handlers while another handler hangs with as many messages as this node keeps (B1)', async () => {
    const { stage, a, b, c } = cast('a', 'b', 'c');
    const handled: unknown[] = [];
    b.handle('stuck', () => new Promise<never>(() => undefined));
    b.handle('fine', async ({ body }) => void handled.push((body as string).length));
    stage.link();
    const large = 'x'.repeat(1_000_000);
    for (let n = 0; n < 80; n++) {
      a.bus.post(b.info, 'stuck', large);
      await stage.time.pass();
    }
    for (let n = 0; n < 20; n++) c.bus.post(b.info, 'fine', 'x'.repeat(1_000 + n));
    await stage.time.pass(10);
    expect(handled).toEqual(Array.from({ length: 20 }, (_, n) => 1_000 + n));
  });

  it('are counted as missed even while one call of the handler hangs', async () => {
    const { stage, a, b } = cast('a', 'b');
    let free: () => void = () => undefined;
    const work = [new Promise<never>(() => undefined), new Promise<void>((resolve) => (free = resolve))];
    b.handle('t', () => work.shift(), 2);
    stage.link();
    for (let n = 0; n < WAITING_MAX + 7; n++) a.bus.post(b.info, 't', n);
    await stage.time.pass(1);
    free();
    await stage.time.pass(1);
    expect(b.reported.at(-1)).toEqual('missed 5 of t from a');
  });

  it('do not reach a handler after it was removed, not even those that were waiting', async () => {
    const { stage, a, b } = cast('a', 'b');
    const { ran, free, remove } = slowHandler(b);
    stage.link();
    a.bus.post(b.info, 't', 1);
    a.bus.post(b.info, 't', 2);
    const asked = codeOf(a.bus.request(ask(b, 't'), 3, BY_NAME));
    await stage.time.pass(1);
    remove();
    free();
    await stage.time.pass(1);
    expect([ran, await asked]).toEqual([[1], 'CLUSTER_NO_HANDLER']);
  });

  it.each([
    ['its handler was removed', (_node: StagedNode, remove: () => void) => remove()],
    ['the bus has ended', (node: StagedNode) => node.bus.end('over')],
  ])('of a node that left do not run after %s', async (_, stop) => {
    const { stage, a, b } = cast('a', 'b');
    const { ran, free, remove } = slowHandler(b);
    stage.link();
    for (const body of [1, 2, 3]) a.bus.post(b.info, 't', body);
    await stage.time.pass(1);
    b.event({ type: 'nodeDown', node: a.info, reason: 'left' });
    free();
    await stage.time.pass(1);
    stop(b, remove);
    free();
    await stage.time.pass(1);
    expect(ran).toEqual([1, 2]);
  });

  it('reach all methods of one topic, but a request with several methods fails (B2)', async () => {
    const { stage, a, b } = cast('a', 'b');
    const log: string[] = [];
    b.handle('t', () => void log.push('one'));
    const end = b.handle('t', () => void log.push('two'));
    stage.link();
    a.bus.post(b.info, 't', 0);
    const refused = codeOf(a.bus.request(ask(b, 't'), 0, BY_NAME));
    await stage.time.pass(1);
    expect(await refused).toBe('CLUSTER_NO_HANDLER');
    end();
    a.bus.post(b.info, 't', 0);
    await stage.time.pass(1);
    expect(log).toEqual(['one', 'two', 'one']);
  });
});

describe('requests', () => {
  it('fail when the node goes down, the connection breaks, or after the timeout (B2)', async () => {
    const { stage, a, b, c } = cast('a', 'b', 'c');
    const aborted: string[] = [];
    const hang = ({ signal }: Received) =>
      new Promise<void>((resolve) =>
        signal.addEventListener('abort', () => {
          aborted.push((signal.reason as { code: string }).code);
          resolve();
        }),
      );
    b.handle('hang', hang, 10);
    c.handle('hang', hang, 10);
    stage.link();
    const codes: string[] = [];
    const request = (to: StagedNode, timeoutMs?: number) =>
      a.bus.request(ask(to, 'hang', timeoutMs), null, BY_NAME).catch((error: { code: string }) => {
        codes.push(error.code);
      });
    const all = [request(b), request(b, 50), request(c)];
    await stage.time.pass(100);
    expect([codes, aborted]).toEqual([['CLUSTER_CALL_TIMEOUT'], ['CLUSTER_CALL_TIMEOUT']]);
    a.event({ type: 'nodeDown', node: b.info, reason: 'failed' });
    a.listener?.closed(c.info.incarnation);
    c.listener?.closed(a.info.incarnation);
    await stage.time.pass();
    await Promise.all(all);
    expect(codes.slice(1)).toEqual(['CLUSTER_NODE_DOWN', 'CLUSTER_NODE_DOWN']);
    expect(aborted.slice(1)).toEqual(['CLUSTER_NODE_DOWN']);
    await request(b);
    expect(codes.at(-1)).toBe('CLUSTER_NODE_UNKNOWN');
  });

  it('are settled, and handlers are aborted, when the bus ends', async () => {
    const { stage, a, b } = cast('a', 'b');
    let signal: AbortSignal | undefined;
    b.handle('hang', (message) => {
      ({ signal } = message);
      return new Promise(() => undefined);
    });
    stage.link();
    const waiting = codeOf(a.bus.request(ask(b, 'hang'), null, BY_NAME));
    await stage.time.pass(1);
    a.bus.end('over');
    expect(await waiting).toBe('CLUSTER_STOPPED');
    b.bus.end('over');
    expect(signal?.aborted).toBe(true);
  });

  it('can share a signal, and Node does not warn of a leak', async () => {
    const { stage, a, b } = cast('a', 'b');
    b.handle('t', () => new Promise(() => undefined));
    stage.link();
    const caller = new AbortController();
    const asked = Array.from({ length: 20 }, () =>
      codeOf(a.bus.request(ask(b, 't', 1_000, caller.signal), null, BY_NAME)),
    );
    // Node warns above this number of listeners.
    expect(getMaxListeners(caller.signal)).toBe(Infinity);
    caller.abort(Object.assign(new Error('enough'), { code: 'ENOUGH' }));
    expect(new Set(await Promise.all(asked))).toEqual(new Set(['ENOUGH']));
  });

  it('only accept an answer from the requested node', async () => {
    const { stage, a, b, c } = cast('a', 'b', 'c');
    b.handle('t', () => new Promise(() => undefined));
    c.handle('t', () => 'forged');
    stage.link();
    const waiting = codeOf(a.bus.request(ask(b, 't', 10), null, BY_NAME));
    await stage.time.pass(1);
    // An answer from c with the id of a request to b.
    await expect(
      Promise.race([a.bus.request(ask(c, 't', 5), null, BY_NAME), stage.time.pass(2)]),
    ).resolves.toBe('forged');
    await stage.time.pass(100);
    expect(await waiting).toBe('CLUSTER_CALL_TIMEOUT');
  });

  it.each([
    ['a result whose `then` throws', () => trap('then')],
    ['an error whose `code` throws', () => Promise.reject(trap('code'))],
    ['a revoked proxy', revoked],
    ['a revoked proxy that is thrown', throwRevoked],
    ['a revoked proxy that is thrown later', () => Promise.reject(revoked())],
  ])('fail for %s, and the handler continues', async (_, handle) => {
    const { stage, a, b } = cast('a', 'b');
    b.handle('t', ({ body }) => (body === 'bad' ? handle() : body));
    stage.link();
    const first = codeOf(a.bus.request(ask(b, 't'), 'bad', BY_NAME));
    const second = a.bus.request(ask(b, 't'), 'good', BY_NAME);
    await stage.time.pass(10);
    expect([await first, await second]).toEqual(['CLUSTER_HANDLER_FAILED', 'good']);
  });

  it('fail when their answer is dropped, because the caller does not read', async () => {
    const { stage, a, b } = cast('a', 'b');
    const large = 'x'.repeat(1_000_000);
    b.handle('t', () => large, 100);
    stage.link();
    await stage.time.pass(1);
    b.stuff(a, true);
    const asked = Array.from({ length: 50 }, () => codeOf(a.bus.request(ask(b, 't'), null, BY_NAME)));
    await stage.time.pass(10);
    b.stuff(a, false);
    await stage.time.pass(10);
    const codes = await Promise.all(asked);
    expect(new Set(codes)).toEqual(new Set(['answered', 'CLUSTER_HANDLER_FAILED']));
  });

  it('do not start once no caller waits for them', async () => {
    const { stage, a, b } = cast('a', 'b');
    const ran: unknown[] = [];
    let free: () => void = () => undefined;
    b.handle('t', ({ body }) => {
      ran.push(body);
      return new Promise<void>((resolve) => (free = resolve));
    });
    stage.link();
    a.bus.request(ask(b, 't'), 1, BY_NAME).catch(() => undefined);
    const late = codeOf(a.bus.request(ask(b, 't', 10), 2, BY_NAME));
    await stage.time.pass(20);
    expect(await late).toBe('CLUSTER_CALL_TIMEOUT');
    free();
    await stage.time.pass(20);
    expect(ran).toEqual([1]);
  });
});

/** An object with a getter that throws. */
function trap(name: string): object {
  return Object.defineProperty({}, name, {
    get: () => {
      throw new Error(`read ${name}`);
    },
  });
}

function throwRevoked(): never {
  throw revoked();
}

function revoked(): object {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  return proxy;
}
