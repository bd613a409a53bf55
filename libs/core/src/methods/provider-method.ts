/** Decorators whose method calls a provider of the cluster before it runs. */
import { Inject, type Type } from '@nestjs/common';
import type { ModuleRef } from '@nestjs/core';
import { ClusterError } from '@nest-cluster/protocol';
import { findGatePass, HAS_GATE, type PassGate } from './method-gate.js';
import { copyIdentity, declareMethod, peekProperty } from './methods.js';
import { InstanceMap } from './instance-map.js';

export interface ProviderUse<Provider> {
  /** The name of the decorator, what its method needs, and its fake, for errors. */
  readonly decorator: string;
  readonly needs: string;
  readonly fake: string;
  readonly provider: Type<Provider>;
  /** Nest injects the provider into each instance under this key. */
  readonly property: symbol;
}

const applications = new InstanceMap<ModuleRef>();

/** Nest injects no property into a value, or into the result of a factory. */
export function bindApplication(instance: object, application: ModuleRef): void {
  applications.set(instance, application);
}

/** Replaces the method by `around`, whose `work` calls the method. The provider may be a mock. */
export function wrapMethod<Provider>(
  { decorator, needs, fake, provider, property }: ProviderUse<Provider>,
  around: (
    provider: Partial<Provider>,
    args: unknown[],
    work: () => unknown,
    pass: PassGate | undefined,
    label: string,
  ) => Promise<unknown>,
): MethodDecorator {
  return (target, name, descriptor) => {
    const method: unknown = descriptor?.value;
    if (typeof target === 'function' || typeof method !== 'function')
      throw new ClusterError(
        'CLUSTER_HANDLER_INVALID',
        `${decorator} is used on ${String(name)}, which is not a method of an instance`,
      );
    const label = `${target.constructor.name}.${String(name)}()`;
    const wrapper = function (this: object, ...args: unknown[]): Promise<unknown> {
      const injected = (peekProperty(this, property) ??
        applications.get(this)?.get(provider, { strict: false })) as Partial<Provider> | undefined;
      if (injected === undefined)
        throw new ClusterError(
          'CLUSTER_NOT_STARTED',
          `${String(name)}() needs ${needs}, and Nest did not create its instance. Make it a provider, and call it in onApplicationBootstrap() or later. In a unit test, bind it to ${fake} of @nest-cluster/testing`,
        );
      return around(
        injected,
        args,
        () => Reflect.apply(method, this, args),
        findGatePass(wrapper, args[0]),
        label,
      );
    };
    copyIdentity(method, wrapper);
    declareMethod(target, name, wrapper).marks.set(HAS_GATE, true);
    Object.assign(descriptor, { value: wrapper });
    Inject(provider)(target, property);
  };
}
