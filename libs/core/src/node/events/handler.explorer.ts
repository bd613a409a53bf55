/**
 * Finds decorated methods once the application is built. Connects handlers to the events, or to the feature
 * that has registered their kind. Modules that are loaded later are explored on load. N4: a
 * handler must be a method of a singleton, unless it is a job or runs schedules. All others on request-scoped or
 * transient classes are rejected in one error.
 */
import { types } from 'node:util';
import { Inject, Injectable } from '@nestjs/common';
import { DiscoveryService, LazyModuleLoader, ModulesContainer } from '@nestjs/core';
import { ClusterError } from '@nest-cluster/protocol';
import type { Abortable } from '../../methods/application-call.js';
import type { ClusterEvent } from './cluster-event.js';
import type { EventDispatcher } from './event-dispatcher.js';
import {
  subscriptionsOf,
  type EventSubscription,
  type HandlerInstances,
  type Subscription,
  type HandlerKinds,
} from './handler.decorators.js';
import { keyMatcher } from '../../support/key-pattern.js';
import {
  callMethod,
  classNameOf,
  methodsOf,
  peekProperty,
  prototypeOf,
  declarationOf,
} from '../../methods/methods.js';
import { OWN_EVENTS, RUNTIME } from '../tokens.js';
import { isObject, messageOf } from '../../support/unknown-value.js';
import { NODE_RUNTIME, type Runtime } from '../../support/runtime.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { watchFactory, watchLazyModules, type InstanceWrapper } from '../../host/late-providers.js';
import { explainScope, findDurable, findResolver } from '../../host/scoped-classes.js';
import { listHiddenDecorators } from '../../host/handler-metadata.js';

/** A decorated method, and its object. */
export interface HandlerTarget {
  readonly instance: object;
  readonly method: object;
}

interface Handler {
  readonly target: HandlerTarget;
  /** The module that owns the handler; it ends with this module. Undefined without one. */
  readonly owner: InstanceWrapper['host'];
  readonly label: string;
  readonly subscription: Subscription;
  readonly handle: (event: object) => unknown;
}

/** A handler that ends in two steps. */
export interface HandlerEnds {
  readonly withModule: () => void;
  readonly withServers: () => void;
}

/** Connects a decorated method. Returns a function that ends it with its module, or its two ends. */
type Connect<Kind> = (
  subscription: Kind,
  label: string,
  handle: Handler['handle'],
  target: HandlerTarget,
) => (() => void) | HandlerEnds;

/** A decorated method, with one of its decorators for events. */
export interface EventHandler extends EventSubscription, HandlerTarget {
  readonly label: string;
  /** Whether the pattern of the decorator selects this event. */
  readonly matches: (event: ClusterEvent) => boolean;
  readonly call: (event: ClusterEvent) => unknown;
}

/** Takes a handler that needs more than a queue, and returns a function that ends it. Returns undefined for any other. */
type Route = (handler: EventHandler) => (() => void) | undefined;

/** Sees what the application consists of. */
export interface Inspector {
  /** Each class, whatever its scope. */
  type?(type: object): void;
  /** Each singleton, once. */
  instance?(instance: object): void;
  /** Each singleton and each result of a factory, if it has one of our decorators. */
  decorated?(instance: object): void;
  /** Each handler, before it is connected. An error keeps it from that. */
  handler?(method: object, label: string): void;
}

const ENDS_WITH_SERVERS: ReadonlySet<string> = new Set([
  'storeWritten',
  'storeDeleted',
  'groupJoined',
  'groupLeft',
]);

@Injectable()
export class HandlerExplorer implements HandlerInstances {
  private readonly logger = new TextLogger('ClusterEvents');
  private readonly seen = new WeakSet<object>();
  /** Prototypes of instances that were already reported as unusable, or that are made for each run. */
  private readonly useless = new WeakSet<object>();
  /** Instances created after the start, not explored yet. */
  private readonly late = new Set<object>();
  /** The decorated methods by prototype, because a factory may run for each request. */
  private readonly methods = new WeakMap<object, ReturnType<typeof methodsOf>>();
  private isExplored = false;
  private readonly kinds = new Map<string, Connect<never>>();
  private readonly inspectors: Inspector[] = [];
  private readonly routes: Route[] = [];
  private readonly lastEnds: (() => void)[] = [];
  hasHandlers = false;
  private findAlias: ((event: ClusterEvent) => string | undefined) | undefined;

  constructor(
    @Inject(DiscoveryService) private readonly discovery: DiscoveryService,
    @Inject(ModulesContainer) private readonly modules: ModulesContainer,
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(LazyModuleLoader) private readonly lazyModules: LazyModuleLoader,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {}

  /** `findAlias` returns a second name by which a pattern can select the event. */
  registerAliases(findAlias: (event: ClusterEvent) => string | undefined): void {
    this.findAlias = findAlias;
  }

  register<Kind extends keyof HandlerKinds>(kind: Kind, connect: Connect<HandlerKinds[Kind]>): void {
    this.kinds.set(kind, connect);
  }

  addRoute(route: Route): void {
    this.routes.push(route);
  }

  inspect(inspector: Inspector): void {
    this.inspectors.push(inspector);
  }

  /** Throws `CLUSTER_HANDLER_INVALID` for handlers that could never be called. */
  explore(): void {
    if (!this.isExplored) watchLazyModules(this.lazyModules, () => this.exploreLazyModules());
    this.isExplored = true;
    const misplaced = new Map<string, string>();
    const handlers: Handler[] = [];
    for (const wrapper of this.wrappers()) {
      const instance: unknown = wrapper.instance;
      if (typeof wrapper.metatype === 'function')
        for (const inspector of this.inspectors) inspector.type?.(wrapper.metatype);
      if (!isSingleton(wrapper)) handlers.push(...this.connectScoped(wrapper, misplaced));
      else if (isObject(instance)) handlers.push(...this.connect(instance, wrapper.host));
    }
    if (misplaced.size > 0) {
      throw new ClusterError(
        'CLUSTER_HANDLER_INVALID',
        `handlers of cluster events and messages need a singleton, but these belong to a request-scoped or transient class: ${[...misplaced.keys()].join(', ')}. ` +
          `${[...new Set(misplaced.values())].join('. ')}. ` +
          'Move them to a provider of the default scope that injects nothing request-scoped.',
      );
    }
    for (const handler of handlers) this.subscribe(handler);
    for (const wrapper of this.wrappers()) {
      if (!isSingleton(wrapper)) watchFactory(wrapper, (instance) => this.takeResult(instance));
    }
  }

  /** Nest has closed its servers. Until then, requests may read what listeners keep current (N2). */
  endListeners(): void {
    for (const end of this.lastEnds.splice(0)) end();
  }

  /** Adds an object that is not a provider but exists as long as the application. */
  include(instance: object): void {
    for (const handler of this.connect(instance, undefined)) this.subscribe(handler);
  }

  built(instance: object): void {
    if (!this.isExplored || this.useless.has(prototypeOf(instance))) return;
    // The injector has not finished the instance yet.
    if (this.late.size === 0) this.runtime.soon(() => this.exploreLate());
    this.late.add(instance);
  }

  /** Instances of classes report themselves. A factory without a result is scoped, or belongs to a module that is still loading. */
  private exploreLazyModules(): void {
    for (const wrapper of this.discovery.getProviders()) {
      if (!wrapper.isNotMetatype || wrapper.isAlias) continue;
      const instance: unknown = wrapper.instance;
      if (isObject(instance)) this.takeResult(instance);
      else watchFactory(wrapper, (result) => this.takeResult(result));
    }
  }

  private takeResult(instance: object): void {
    if (this.seen.has(instance)) return;
    if (this.bindMethods(instance).some(([, method]) => subscriptionsOf(method).length > 0))
      this.built(instance);
  }

  /** Returns the methods that have our decorators. */
  private bindMethods(instance: object): ReturnType<typeof methodsOf> {
    const prototype = prototypeOf(instance);
    const methods = this.methods.getOrInsertComputed(prototype, () =>
      methodsOf(prototype).filter(([, method]) => declarationOf(method)),
    );
    if (methods.length > 0) for (const inspector of this.inspectors) inspector.decorated?.(instance);
    return methods;
  }

  private exploreLate(): void {
    for (const wrapper of this.wrappers()) {
      const instance: unknown = wrapper.instance;
      if (!isObject(instance) || !this.late.has(instance) || !isSingleton(wrapper)) continue;
      this.late.delete(instance);
      for (const handler of this.connect(instance, wrapper.host)) this.subscribeLate(handler);
    }
    for (const instance of this.late) {
      const prototype = prototypeOf(instance);
      if (this.seen.has(instance) || this.useless.has(prototype)) continue;
      this.useless.add(prototype);
      this.logger.warn(
        `handlers of ${classNameOf(instance)} are never called on an instance that is not a singleton provider of a module; inject the class instead of creating it`,
      );
    }
    this.late.clear();
  }

  /** No caller can handle an error after the start. */
  private subscribeLate(handler: Handler): void {
    try {
      this.subscribe(handler);
    } catch (error) {
      this.logger.error(messageOf(error));
    }
  }

  private wrappers(): readonly InstanceWrapper[] {
    const enhancers = [...this.modules.values()].flatMap(({ injectables, middlewares }) => [
      ...injectables.values(),
      ...middlewares.values(),
    ]);
    return [...this.discovery.getProviders(), ...this.discovery.getControllers(), ...enhancers];
  }

  /** Returns nothing for an instance that is already connected. */
  private connect(instance: object, owner: Handler['owner']): Handler[] {
    if (this.seen.has(instance)) return [];
    this.seen.add(instance);
    const methods = this.bindMethods(instance);
    for (const inspector of this.inspectors) inspector.instance?.(instance);
    return methods.flatMap(([name, method]) => {
      const subscriptions = subscriptionsOf(method);
      if (subscriptions.length > 0) this.hasHandlers = true;
      const label = `${classNameOf(instance)}.${String(name)}()`;
      this.checkVisible(instance, name, method, label);
      return subscriptions.map((subscription) => ({
        owner,
        target: { instance, method },
        label,
        subscription,
        handle: (event: object): unknown => callMethod(instance, name, [event]),
      }));
    });
  }

  /** Each run gets an instance of its own. Adds the methods for which that is impossible to `misplaced`, with the reason. */
  private connectScoped(wrapper: InstanceWrapper, misplaced: Map<string, string>): Handler[] {
    const prototype: unknown = wrapper.metatype?.prototype;
    if (!isObject(prototype) || this.seen.has(wrapper)) return [];
    const handlers: Handler[] = [];
    for (const [name, method] of methodsOf(prototype))
      for (const subscription of subscriptionsOf(method)) {
        const instance = Object.create(prototype) as object;
        const label = `${classNameOf(instance)}.${String(name)}()`;
        const resolve = 'allowsScope' in subscription && findResolver(wrapper);
        if (!resolve || !subscription.allowsScope) {
          misplaced.set(
            label,
            (resolve ? `The options of ${label} need the instance, but ` : '') + explainScope(wrapper),
          );
          continue;
        }
        const durable = findDurable(wrapper);
        if (durable !== undefined)
          this.logger.warn(
            `${label} needs the durable provider ${durable}, which is built anew for each run, because no ContextIdStrategy is asked. Keep what runs must share, such as a pool, in a singleton`,
          );
        const handle = async (tick: Partial<Abortable>): Promise<unknown> => {
          const own = await resolve(tick);
          // A slow factory may have outlasted the right to this run.
          tick.signal?.throwIfAborted();
          if (typeof Reflect.get(own, name) === 'function') return callMethod(own, name, [tick]);
          throw new ClusterError(
            'CLUSTER_HANDLER_INVALID',
            `${label} is hidden by a property of its instance; rename one of them`,
          );
        };
        handlers.push({ owner: wrapper.host, target: { instance, method }, label, subscription, handle });
        this.hasHandlers = true;
        this.seen.add(wrapper);
        this.useless.add(prototype);
      }
    return handlers;
  }

  private checkVisible(instance: object, name: PropertyKey, method: object, label: string): void {
    const isHidden = typeof peekProperty(instance, name) !== 'function';
    if (isHidden && types.isProxy(instance)) {
      if (subscriptionsOf(method).length > 0)
        this.logger.error(
          `${label} is never called while its proxy hides it; move it to a provider that is not a proxy`,
        );
    } else if (isHidden)
      this.logger.error(
        `${label} is never called, because a decorator or a property has replaced it by something that is not a function; remove that decorator, or rename the property`,
      );
    for (const decorator of listHiddenDecorators(method))
      this.logger.error(
        `Nest never calls ${label}, because another decorator hides its ${decorator}; move that to the top`,
      );
  }

  private subscribe({ owner, label, subscription, handle, target }: Handler): void {
    for (const inspector of this.inspectors) inspector.handler?.(target.method, label);
    const connect = this.kinds.get(subscription.type);
    // The key of the map says which kind of subscription this is.
    const end = connect
      ? connect(subscription as never, label, handle, target)
      : this.subscribeTo(subscription as EventSubscription, label, handle, target);
    // Store, bus and leadership outlive the modules that use them (N2). Resources of the handler may be closed by then.
    const endWithModule = (onModuleDestroy: () => void): void =>
      void owner?.addProvider({ provide: Symbol(label), useValue: { onModuleDestroy } });
    if (typeof end !== 'function') {
      endWithModule(end.withModule);
      this.lastEnds.push(end.withServers);
    } else if (connect) endWithModule(end);
    else if (owner && ENDS_WITH_SERVERS.has(subscription.type)) this.lastEnds.push(end);
  }

  private subscribeTo(
    subscription: EventSubscription,
    label: string,
    handle: Handler['handle'],
    target: HandlerTarget,
  ): () => void {
    const { type, pattern } = subscription;
    const matchesName = keyMatcher(pattern);
    const matches = (event: ClusterEvent): boolean => {
      const subject = subjectOf(event);
      if (subject === undefined || matchesName(subject)) return true;
      const alias = this.findAlias?.(event);
      return alias !== undefined && matchesName(alias);
    };
    for (const route of this.routes) {
      const end = route({ ...subscription, ...target, label, matches, call: handle });
      if (end !== undefined) return end;
    }
    const queue = this.events.createQueue(type, handle, label);
    return this.events.attach(type, {
      pattern,
      // Other events must not take the room of those that match.
      deliver: (event) => void (matches(event) && queue.deliver(event)),
      close: () => queue.close(),
    });
  }
}

/** The value that a pattern is matched against. */
function subjectOf(event: ClusterEvent): string | undefined {
  if ('key' in event) return event.key;
  if ('election' in event) return event.election;
  if ('group' in event) return event.group;
  if ('job' in event) return event.job;
  // Messages that were lost under the topic `*` may have had any topic, so each handler must learn of them.
  return 'topic' in event && event.topic !== '*' ? event.topic : undefined;
}

function isSingleton(wrapper: InstanceWrapper): boolean {
  return wrapper.isDependencyTreeStatic() && !wrapper.isTransient;
}
