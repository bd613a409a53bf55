/** Nest tells nobody of the values and the results of factories that it provides after the start. These functions watch for them. */
import type { DiscoveryService, LazyModuleLoader } from '@nestjs/core';
import { isObject } from '../support/unknown-value.js';

export type InstanceWrapper = ReturnType<DiscoveryService['getProviders']>[number];

const watched = new WeakSet<InstanceWrapper>();

/** Calls `made` for each object of a request-scoped or transient factory, also for those that singletons already have. */
export function watchFactory(wrapper: InstanceWrapper, made: (instance: object) => void): void {
  const { metatype: factory } = wrapper;
  if (!factory || !wrapper.isFactory || wrapper.isAlias || watched.has(wrapper)) return;
  watched.add(wrapper);
  const report = (result: unknown): unknown => {
    if (isObject(result)) made(result);
    return result;
  };
  for (const host of wrapper.getStaticTransientInstances()) report(host?.instance);
  wrapper.metatype = new Proxy(factory, {
    apply: async (target, self, args) => report(await Reflect.apply(target, self, args)),
  });
}

/** Calls `loaded` before the application gets a lazy module. */
export function watchLazyModules(loader: LazyModuleLoader, loaded: () => void): void {
  const load = loader.load.bind(loader);
  const known = new WeakSet<object>();
  loader.load = async (...args) => {
    const module = await load(...args);
    // Applications load the same module for each request.
    if (!isObject(module) || known.has(module)) return module;
    known.add(module);
    loaded();
    return module;
  };
}
