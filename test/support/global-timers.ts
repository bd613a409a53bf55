/** Lets `Date` and the global timers, which `@nestjs/schedule` uses, follow virtual time. */
import { AsyncResource } from 'node:async_hooks';
import type { Cancel, Runtime } from '@nest-cluster/core/internal';

const REAL = { Date, setTimeout, setInterval, clearTimeout, clearInterval };

/** Has the private fields of Node's handles that the cluster uses. */
class Handle {
  _destroyed = false;
  cancel: Cancel | undefined;

  constructor(public _onTimeout: () => void) {}

  unref(): this {
    return this;
  }
}

/** Each timer is late by the next result of `drawLateMs`. An interval keeps that phase. */
export function followVirtualTime(runtime: Runtime, drawLateMs: () => number = () => 0): void {
  const start =
    (repeats: boolean) =>
    (act: () => void, ms = 0) => {
      const handle = new Handle(act);
      const fire = AsyncResource.bind(() => {
        if (repeats) handle.cancel = runtime.after(ms, fire);
        handle._onTimeout();
      });
      handle.cancel = runtime.after(ms + drawLateMs(), fire);
      return handle;
    };
  const clear = (handle: unknown): void => {
    if (!(handle instanceof Handle)) return REAL.clearTimeout(handle as NodeJS.Timeout);
    handle.cancel?.();
    handle._destroyed = true;
  };
  Object.assign(globalThis, {
    Date: new Proxy(REAL.Date, {
      construct: (type, args) => Reflect.construct(type, args.length > 0 ? args : [runtime.wall()]) as Date,
      get: (type, key): unknown => (key === 'now' ? runtime.wall : Reflect.get(type, key)),
    }),
    setTimeout: start(false),
    setInterval: start(true),
    clearTimeout: clear,
    clearInterval: clear,
  });
}

export function followRealTime(): void {
  Object.assign(globalThis, REAL);
}
