/** Reads what the decorators of Nest's packages have noted on a method. Its keys are private, and most of the packages are optional. */
import { isObject } from '../support/unknown-value.js';
import { metadataOf } from '../methods/methods.js';

/** Value of `microservices:handler_type` for `@MessagePattern`. `@EventPattern` has another one. */
const MESSAGE_HANDLER = 1;

/** Nest looks for this metadata only on the outermost function of a method. */
const NEST_HANDLERS = {
  SCHEDULER_TYPE: '@Cron(), @Interval() or @Timeout()',
  EVENT_LISTENER_METADATA: '@OnEvent()',
  path: 'route decorator',
  'graphql:resolver_type': 'GraphQL decorator',
  'websockets:message_mapping': '@SubscribeMessage()',
  'microservices:handler_type': '@MessagePattern() or @EventPattern()',
};

/** True for `@Cron()`, `@Interval()` and `@Timeout()`. */
export function isNestTimer(method: object): boolean {
  return metadataOf(method, 'SCHEDULER_TYPE') !== undefined;
}

/** True for `@OnEvent()`. */
export function isLocalListener(method: object): boolean {
  return metadataOf(method, 'EVENT_LISTENER_METADATA') !== undefined;
}

/** The transport by which Nest calls this method, or `event` or `code`. */
export function originOf(method: object): 'http' | 'graphql' | 'rpc' | 'ws' | 'event' | 'code' {
  const has = (key: string) => metadataOf(method, key) !== undefined;
  if (has('path') && has('method')) return 'http';
  if (has('graphql:resolver_type')) return 'graphql';
  if (has('websockets:message_mapping')) return 'ws';
  if (!has('microservices:handler_type')) return 'code';
  return metadataOf(method, 'microservices:handler_type') === MESSAGE_HANDLER ? 'rpc' : 'event';
}

/** True for `@Sse()`. */
export function sendsEvents(method: object): boolean {
  return Boolean(metadataOf(method, '__sse__'));
}

/** The arguments of each `@OnEvent()` of the method. */
export function listLocalEvents(method: object): unknown[] {
  return [metadataOf(method, 'EVENT_LISTENER_METADATA') ?? []].flat();
}

/** The numbers by which Nest knows the decorators of the method's parameters, such as `@Res()`. Undefined if it has none. */
export function listParameterKinds(prototype: object, key: string | symbol): number[] | undefined {
  const parameters: unknown = Reflect.getMetadata('__routeArguments__', prototype.constructor, key);
  return isObject(parameters) ? Object.keys(parameters).map((each) => Number(each.split(':')[0])) : undefined;
}

/** Names the decorators of the method that Nest does not see, because another decorator has replaced its function. */
export function listHiddenDecorators(method: object): string[] {
  return Object.entries(NEST_HANDLERS)
    .filter(([key]) => !Reflect.hasMetadata(key, method) && metadataOf(method, key) !== undefined)
    .map(([, decorator]) => decorator);
}
