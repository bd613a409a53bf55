const REVIEW = Symbol('review');

type LeaseSignal = AbortSignal & { readonly [REVIEW]: () => void };

/** All signals share this getter. With one of its own, each would become a slow kind of object in V8. */
const REVIEWING: PropertyDescriptorMap = {
  aborted: {
    get(this: LeaseSignal): boolean {
      this[REVIEW]();
      return Reflect.get(AbortSignal.prototype, 'aborted', this);
    },
  },
  ...reviewWhenCombined(),
};

/**
 * `AbortSignal.any()` skips the getter of `aborted`, but it first asks each signal whether that is a timeout. The hooks of a signal for its
 * listeners ask too, where an abort would come before the new listener is in place. They serve only timeouts and combined signals, so those
 * of `EventTarget` take their place.
 */
function reviewWhenCombined(): PropertyDescriptorMap {
  const descriptors: PropertyDescriptorMap = {};
  for (const key of [AbortSignal.any([]), AbortSignal.prototype].flatMap(Object.getOwnPropertySymbols)) {
    if (key.description === 'kTimeout')
      descriptors[key] = {
        get(this: LeaseSignal): boolean {
          this[REVIEW]();
          return false;
        },
      };
    else if (key.description === 'kNewListener' || key.description === 'kRemoveListener')
      descriptors[key] = { value: Reflect.get(EventTarget.prototype, key) };
  }
  return descriptors;
}

/**
 * The signal of work that needs a lease. Timers are late after a pause of the process, so the signal itself looks at the clock when
 * it is read (L9). `review` aborts the controller if the lease has ended. It must not read the signal.
 */
export function leaseSignal({ signal }: AbortController, review: () => void): AbortSignal {
  Object.defineProperty(signal, REVIEW, { value: review });
  Object.defineProperty(signal, 'throwIfAborted', {
    value: () => {
      review();
      AbortSignal.prototype.throwIfAborted.call(signal);
    },
  });
  return Object.defineProperties(signal, REVIEWING);
}

/** Work whose signal is made when it is first read. Signals are costly, and short work rarely looks at its own. */
export class LeasedWork {
  private made: AbortSignal | undefined;

  constructor(
    readonly token: number,
    private readonly controller: AbortController,
    private readonly review: () => void,
  ) {}

  get signal(): AbortSignal {
    return (this.made ??= leaseSignal(this.controller, this.review));
  }
}
