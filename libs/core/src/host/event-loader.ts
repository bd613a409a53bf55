/** Reaches into `@nestjs/event-emitter`. An application may have further emitters, which `@OnEvent()` does not listen to. */
import { isObject } from '../support/unknown-value.js';
import { peekProperty, prototypeOf } from '../methods/methods.js';

/** The emitter of `@OnEvent()`, if this provider is the one that connects those listeners. */
export function findLocalEmitter(provider: object): object | undefined {
  const emitter = 'loadEventListeners' in prototypeOf(provider) && peekProperty(provider, 'eventEmitter');
  return isObject(emitter) && 'emitAsync' in prototypeOf(emitter) ? emitter : undefined;
}
