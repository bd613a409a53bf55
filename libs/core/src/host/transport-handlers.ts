/** Wraps the functions that Nest gives to the adapters of gateways and to the servers of microservices. */
import type { WebSocketAdapter } from '@nestjs/common';
import type { ApplicationConfig, ModulesContainer } from '@nestjs/core';
import { isObject } from '../support/unknown-value.js';

export type Handler = (...args: never[]) => unknown;
export type WrapHandler = <Wrapped extends Handler>(handler: Wrapped) => Wrapped;

interface RpcServer {
  addHandler?(pattern: unknown, handler: Handler, ...rest: unknown[]): void;
}

export function wrapGateways(config: ApplicationConfig, modules: ModulesContainer, wrap: WrapHandler): void {
  // Nest or the application sets the adapter after the gateways are created, and before they are connected.
  const setAdapter = config.setIoAdapter.bind(config);
  config.setIoAdapter = (adapter) => {
    wrapMessages(adapter, wrap);
    wrapConnections(modules, wrap);
    setAdapter(adapter);
  };
}

/** `found` is called for each microservice of the application. */
export function wrapMicroservices(modules: ModulesContainer, wrap: WrapHandler, found: () => void): void {
  // Early versions of Nest 11 have no registry.
  modules.getRpcTargetRegistry?.<RpcServer>().subscribe((server) => {
    const add = server.addHandler?.bind(server);
    if (add) server.addHandler = (pattern, handler, ...rest) => add(pattern, wrap(handler), ...rest);
    found();
  });
}

function wrapMessages(adapter: WebSocketAdapter<unknown, unknown>, wrap: WrapHandler): void {
  const bind = adapter.bindMessageHandlers.bind(adapter);
  adapter.bindMessageHandlers = (client, handlers, transform): unknown =>
    bind(
      client,
      handlers.map((handler) => ({ ...handler, callback: wrap(handler.callback) })),
      transform,
    );
}

function wrapConnections(modules: ModulesContainer, wrap: WrapHandler): void {
  for (const { providers } of modules.values())
    for (const { metatype, instance } of providers.values()) {
      if (!metatype || !isObject(instance) || !Reflect.hasMetadata('websockets:is_gateway', metatype))
        continue;
      for (const name of ['handleConnection', 'handleDisconnect']) {
        const hook: unknown = Reflect.get(instance, name);
        if (typeof hook === 'function') Reflect.set(instance, name, wrap(hook as Handler));
      }
    }
}
