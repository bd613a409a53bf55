/** Classes of which Nest makes an instance for each request. */
import { Scope } from '@nestjs/common';
import { ContextIdFactory, ModuleRef } from '@nestjs/core';
import type { InstanceWrapper } from './late-providers.js';

/** Makes an instance and its scoped dependencies, which get this object as their `REQUEST`. */
export type ResolveScoped = (request: object) => Promise<object>;

/** Undefined unless the class is a request-scoped provider or controller. */
export function findResolver(wrapper: InstanceWrapper): ResolveScoped | undefined {
  const { host, token } = wrapper;
  if (host === undefined || wrapper.isDependencyTreeStatic()) return undefined;
  if (host.providers.get(token) !== wrapper && host.controllers.get(token) !== wrapper) return undefined;
  // Another module may have another class under the same token.
  const module = host.getProviderByKey<ModuleRef>(ModuleRef).instance;
  return (request) => {
    const context = ContextIdFactory.create();
    module.registerRequestByContextId(request, context);
    return module.resolve<object>(token, context, { strict: true });
  };
}

/** Says why the class is no singleton. */
export function explainScope(wrapper: InstanceWrapper): string {
  const path =
    findPath(wrapper, ({ scope }) => scope === Scope.REQUEST)?.map(({ name }) => String(name)) ?? [];
  if (path.length > 1) return `${path[0]} depends on ${path.slice(1).join(' -> ')}, which is request-scoped`;
  return `${String(wrapper.name)} is ${wrapper.isTransient ? 'transient' : 'request-scoped'}`;
}

/** The name of a durable provider among the class and its dependencies. No `ContextIdStrategy` is asked for a run. */
export function findDurable(wrapper: InstanceWrapper): string | undefined {
  const found = findPath(wrapper, (each) => each.durable === true && !each.isDependencyTreeStatic())?.at(-1);
  return found && String(found.name);
}

function findPath(
  wrapper: InstanceWrapper,
  isWanted: (wrapper: InstanceWrapper) => boolean,
  seen = new Set<InstanceWrapper>(),
): InstanceWrapper[] | undefined {
  if (isWanted(wrapper)) return [wrapper];
  seen.add(wrapper);
  const properties = wrapper.getPropertiesMetadata()?.map((property) => property.wrapper);
  for (const next of [wrapper.getCtorMetadata(), properties, wrapper.getEnhancersMetadata()].flat()) {
    const path = next && !seen.has(next) && findPath(next, isWanted, seen);
    if (path) return [wrapper, ...path];
  }
  return undefined;
}
