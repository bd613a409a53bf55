/**
 * Lets the handlers of gateways and microservices finish before the application's modules are destroyed (N2). A global interceptor
 * would miss hybrid applications and `handleDisconnect`, so this class wraps the functions that Nest gives to adapters and servers.
 */
import { Inject, Injectable, type OnModuleInit } from '@nestjs/common';
import { ApplicationConfig, ModulesContainer } from '@nestjs/core';
import { TransientSet } from '@nest-cluster/protocol';
import { defer, finalize, isObservable, tap, type Observable } from 'rxjs';
import type { Cancel, Runtime } from '../../support/runtime.js';
import { isPromiseLike } from '../../support/unknown-value.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { LocalNode } from '../local-node.js';
import { waitForOpen, STREAM_SHARE } from '../open-work.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { RUNTIME, RESOLVED_OPTIONS } from '../tokens.js';
import {
  wrapGateways,
  wrapMicroservices,
  type Handler,
  type WrapHandler,
} from '../../host/transport-handlers.js';

interface Work {
  /** Its Observable has emitted a value. */
  isStream: boolean;
}

/** Time for an application with a microservice to begin its hooks, in milliseconds. */
const INIT_MS = 3_000;

@Injectable()
export class OpenHandlers implements OnModuleInit {
  private readonly open = new TransientSet<Work>();
  private reminder: Cancel | undefined;
  private streamsUntil = Infinity;

  constructor(
    @Inject(ApplicationConfig) config: ApplicationConfig,
    @Inject(ModulesContainer) modules: ModulesContainer,
    @Inject(RESOLVED_OPTIONS) options: ResolvedOptions,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    const awaited = (): object[] =>
      node.shutdown.hasBegun
        ? [...this.open].filter(({ isStream }) => !isStream || runtime.mono() < this.streamsUntil)
        : [];
    const wait = waitForOpen('handlers of gateways and microservices', awaited, runtime);
    node.register('handlers', {
      closing: () => {
        this.reminder?.();
        this.streamsUntil = runtime.mono() + STREAM_SHARE * options.shutdownTimeoutMs;
      },
      drain: wait,
      settle: wait,
      finish: wait,
    });
    const track: WrapHandler = (handler) => this.track(handler);
    wrapGateways(config, modules, track);
    wrapMicroservices(modules, track, () => {
      if (node.state === 'new') this.remindOfInit();
    });
  }

  onModuleInit(): void {
    this.reminder?.();
  }

  private remindOfInit(): void {
    this.reminder ??= this.runtime.background(INIT_MS, () =>
      new TextLogger('Cluster').warn(
        'this node has not joined its cluster, because Nest has run no hooks; call app.init() or app.listen(), also after startAllMicroservices()',
      ),
    );
  }

  /** It returns a proxy, because Nest keeps properties on its handlers. */
  private track<Tracked extends Handler>(handler: Tracked): Tracked {
    return new Proxy(handler, {
      apply: (target, self, args) => this.follow(Reflect.apply(target, self, args)),
    });
  }

  private follow(result: unknown, work: Work = { isStream: false }): unknown {
    if (isObservable(result)) return this.followObservable(result, work);
    if (!isPromiseLike(result)) return result;
    this.open.add(work);
    return Promise.resolve(result)
      .then((value) => this.follow(value, work))
      .finally(() => this.open.delete(work));
  }

  private followObservable(source: Observable<unknown>, work: Work): Observable<unknown> {
    return defer(() => {
      this.open.add(work);
      return source.pipe(
        tap(() => (work.isStream = true)),
        finalize(() => this.open.delete(work)),
      );
    });
  }
}
