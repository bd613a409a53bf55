import { ModulesContainer } from '@nestjs/core';
import type { TestNode } from '@nest-cluster/testing';

/** The packages do not export the classes that mutants change, so they are looked up by name in a running node. Providers go first. */
export function listPrototypes(node: TestNode, ...further: readonly object[]): ReadonlyMap<string, object> {
  const providers = [...node.get(ModulesContainer).values()].flatMap((module) => [
    ...module.providers.values(),
  ]);
  const objects = new Set<unknown>([...further, ...providers.map(({ instance }) => instance)]);
  const prototypes = new Map<string, object>();
  for (const object of objects) {
    if (typeof object !== 'object' || object === null || ArrayBuffer.isView(object)) continue;
    for (let each = Reflect.getPrototypeOf(object); each !== null; each = Reflect.getPrototypeOf(each))
      if (!prototypes.has(each.constructor?.name)) prototypes.set(each.constructor?.name, each);
    if (object instanceof Map) for (const value of object.values()) objects.add(value);
    else for (const { value } of Object.values(Object.getOwnPropertyDescriptors(object))) objects.add(value);
  }
  return prototypes;
}
