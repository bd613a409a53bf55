import { createHook } from 'node:async_hooks';

interface OpenResources {
  countSockets(): number;
  countTimers(): number;
}

/**
 * Follows what the calling spec opens. The counts of the whole process would include the timers of Jest's reporter, and the sockets of
 * earlier specs in the same worker.
 */
export function watchResources(): OpenResources {
  const sockets: { hasRef(): boolean | undefined }[] = [];
  const hook = createHook({
    init(_id, type, _trigger, resource) {
      if (['TCPWRAP', 'TCPSERVERWRAP', 'UDPWRAP'].includes(type))
        sockets.push(resource as (typeof sockets)[number]);
    },
  });
  const spies = [jest.spyOn(globalThis, 'setTimeout'), jest.spyOn(globalThis, 'setInterval')];
  beforeAll(() => void hook.enable());
  beforeEach(() => spies.forEach((spy) => spy.mockClear()));
  afterAll(() => void hook.disable());
  return {
    countSockets: () => sockets.filter((socket) => socket.hasRef()).length,
    countTimers: () =>
      spies.flatMap(({ mock }) => mock.results).filter(({ value }) => !Reflect.get(value, '_destroyed'))
        .length,
  };
}
