// An adjustable wall clock for a process, loaded before the program in each thread. The file in CLOCK_OFFSET_FILE
// contains the offset in milliseconds as a double. It is read on every access, so a change takes effect at
// once in all threads, even if one of them is blocked.
'use strict';
const { openSync, readSync } = require('node:fs');

const path = process.env.CLOCK_OFFSET_FILE;
if (path) {
  const file = openSync(path, 'r');
  const off = new Float64Array(1);
  const bytes = new Uint8Array(off.buffer);
  const RealDate = Date;
  const realNow = Date.now;
  const skewedNow = () => {
    readSync(file, bytes, 0, bytes.length, 0);
    return realNow() + off[0];
  };

  const now = () => Math.trunc(skewedNow());
  globalThis.Date = new Proxy(RealDate, {
    construct: (target, args, made) => Reflect.construct(target, args.length === 0 ? [now()] : args, made),
    // Without `new`, `Date` returns a string.
    apply: (target) => new target(now()).toString(),
  });
  RealDate.now = now;
  RealDate.prototype.constructor = globalThis.Date;

  // The cluster starts its thread without the preloads of the application.
  const threads = require('node:worker_threads');
  threads.Worker = class extends threads.Worker {
    constructor(file, options) {
      super(file, { ...options, execArgv: [...(options?.execArgv ?? []), '--require', __filename] });
    }
  };
  require('node:module').syncBuiltinESMExports();
}
