/**
 * Tells a node that the start or the shutdown of its application has failed (N16). Nest has no hook for either, so the methods that
 * run them are wrapped once for the process. Each wrapper rejects as before, after the node has left.
 */
import { NestApplication, NestApplicationContext, type ModulesContainer } from '@nestjs/core';
import { isObject } from '../support/unknown-value.js';
import { peekProperty } from '../methods/methods.js';

export interface FailureListener {
  failed(phase: 'start' | 'shutdown'): Promise<void>;
  /** A server is about to listen. An error keeps it from that. */
  listens(): void;
  /** The server could not listen. The application may try again, also with the server itself, which `isServing` then shows. */
  couldNotListen(isServing?: () => boolean): void;
}

type Method = (this: object, ...args: unknown[]) => unknown;
type Around = (call: () => unknown, listener: FailureListener, application: object) => Promise<unknown>;

const listeners = new WeakMap<object, FailureListener>();
let isWatching = false;

export function watchFailures(modules: ModulesContainer, listener: FailureListener): void {
  listeners.set(modules, listener);
  if (isWatching) return;
  isWatching = true;
  const [context, http] = [NestApplicationContext.prototype, NestApplication.prototype];
  wrapMethod(context, 'callInitHook', reportIn('start'));
  wrapMethod(context, 'callBootstrapHook', (call, each, application) => {
    watchMicroservice(application, each);
    return reportIn('start')(call, each, application);
  });
  wrapMethod(http, 'init', reportIn('start'));
  wrapMethod(http, 'listen', async (call, each, application) => {
    each.listens();
    try {
      return await call();
    } catch (error) {
      each.couldNotListen(() => isListening((application as NestApplication).getHttpServer()));
      throw error;
    }
  });
  // Nest 11 skips all further hooks after an error.
  for (const name of ['callDestroyHook', 'callBeforeShutdownHook', 'callShutdownHook'])
    wrapMethod(context, name, reportIn('shutdown'));
}

function isListening(server: unknown): boolean {
  return isObject(server) && 'listening' in server && server.listening === true;
}

function reportIn(phase: 'start' | 'shutdown'): Around {
  return async (call, listener) => {
    try {
      return await call();
    } catch (error) {
      await listener.failed(phase);
      throw error;
    }
  };
}

function wrapMethod(prototype: object, name: string, around: Around): void {
  const original: unknown = Reflect.get(prototype, name);
  if (typeof original !== 'function') return;
  const wrapper: Method = function (...args) {
    const call = (): unknown => Reflect.apply(original, this, args);
    const container = peekProperty(this, 'container') as { getModules?(): object } | undefined;
    const listener = listeners.get(container?.getModules?.() ?? this);
    return listener ? around(call, listener, this) : call();
  };
  Reflect.set(prototype, name, wrapper);
}

/** The class of a microservice is in an optional package, and its `listen()` is running already. */
function watchMicroservice(application: object, listener: FailureListener): void {
  const server = peekProperty(application, 'serverInstance');
  const listen = isObject(server) && peekProperty(server, 'listen');
  if (!isObject(server) || typeof listen !== 'function') return;
  Reflect.set(server, 'listen', (done: (error?: unknown, ...rest: unknown[]) => void): unknown => {
    listener.listens();
    const report: typeof done = (error, ...rest) => {
      if (error) listener.couldNotListen();
      done(error, ...rest);
    };
    return Reflect.apply(listen, server, [report]);
  });
}
