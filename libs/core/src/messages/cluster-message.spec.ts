import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { NodeInfo } from '@nest-cluster/protocol';
import { Received } from '../channels/bus/received.js';
import { ClusterMessage } from './cluster-message.js';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

function leaderRequest() {
  const received = new Received(
    {} as NodeInfo,
    'topic',
    { id: 1, route: { by: 'leader' }, caller: jest.fn() },
    '',
    '',
  );
  const work = new AbortController();
  return { received, work, message: new ClusterMessage(received, { token: 1, signal: work.signal }) };
}

describe('the signal of a request to the leader', () => {
  it('aborts when no caller waits, or when the node stops leading', () => {
    const abandoned = leaderRequest();
    abandoned.received.abort(new Error('no caller'));
    const deposed = leaderRequest();
    expect(deposed.message.signal).toBe(deposed.message.signal);
    deposed.work.abort(new Error('no leader'));
    const reasons = [abandoned, deposed].map(({ message }) => String(message.signal.reason));
    expect(reasons).toEqual(['Error: no caller', 'Error: no leader']);
  });

  it('is freed after the request, although the handler has left a listener on it', async () => {
    const listen = () => {
      const { signal } = leaderRequest().message;
      signal.addEventListener('abort', () => undefined);
      return new WeakRef(signal);
    };
    const signals = Array.from({ length: 10 }, listen);
    await new Promise((resolve) => setImmediate(resolve));
    collectGarbage();
    expect(signals.filter((signal) => signal.deref() !== undefined).length).toBeLessThan(2);
  });
});
