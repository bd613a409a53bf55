/**
 * The signal of work that needs a lease. Timers are late after a pause of the process, so the signal itself looks at the clock when
 * it is read (L9). `review` aborts the controller if the lease has ended. It must not read the signal.
 */
export function leaseSignal({ signal }: AbortController, review: () => void): AbortSignal {
  return Object.defineProperties(signal, {
    aborted: {
      get: () => {
        review();
        return Reflect.get(AbortSignal.prototype, 'aborted', signal);
      },
    },
    throwIfAborted: {
      value: () => {
        review();
        AbortSignal.prototype.throwIfAborted.call(signal);
      },
    },
  });
}
