/**
 * The application's own parts: decorated handlers, its strategy, leadership provider and conflict resolver.
 * Nest instantiates classes.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import { LOCALHOST } from '../support/contact-point.js';
import type { OwnLeadershipProvider } from '../backend/leadership-provider.js';
import { loopbackOf, readFacts, type LoadedStrategy } from '../options/strategy-facts.js';
import { HandlerExplorer } from '../node/events/handler.explorer.js';
import { HooksReminder } from '../node/warnings/hooks-reminder.js';
import { unusedOptions } from '../options/read-leadership-provider.js';
import { adaptToRole } from '../options/guest-facts.js';
import { withProcessList } from '../options/single-host.js';
import { isDefinition } from '../options/read-strategy.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import type { ConflictResolver } from '../store/conflict-resolver.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';
import { NODE_RUNTIME, type Runtime } from '../support/runtime.js';
import { bindApplication } from '../methods/provider-method.js';
import { LocalNode } from '../node/local-node.js';
import { LeaderOnlyExplorer } from '../leadership/leader-only.explorer.js';
import { needsLeader } from '../leadership/leader-only.rules.js';
import type { ApplicationSetup } from '../node/backend.js';

@Injectable()
export class ApplicationParts implements ApplicationSetup {
  private readonly hooks: HooksReminder;
  private checkWork: ((work: string) => void) | undefined;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(ModuleRef) private readonly moduleRef: ModuleRef,
    @Inject(HandlerExplorer) private readonly explorer: HandlerExplorer,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(LeaderOnlyExplorer) private readonly leaderOnly: LeaderOnlyExplorer,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    this.hooks = new HooksReminder(warnings, runtime);
    explorer.inspect({ decorated: (instance) => bindApplication(instance, moduleRef) });
    node.register('reminder', { opened: () => this.remindOfHooks(), closing: () => this.hooks.stop() });
  }

  /** Connects the handlers. Throws `CLUSTER_HANDLER_INVALID` for a handler that could never be called. */
  explore(): void {
    this.explorer.explore();
    // After an early join, the backend is open already.
    if (this.leaderOnly.work !== undefined) this.checkWork?.(this.leaderOnly.work);
  }

  endListeners(): void {
    this.explorer.endListeners();
  }

  checkLeaderWork(check: (work: string) => void): void {
    this.checkWork = check;
    if (this.leaderOnly.work !== undefined) check(this.leaderOnly.work);
    this.explorer.inspect({ handler: (method, label) => void (needsLeader(method) && check(label)) });
  }

  /** The bootstrap hooks have ended, so the application can enable its shutdown hooks now. */
  private remindOfHooks(): void {
    if (this.options.role === 'client') return;
    if (this.explorer.hasHandlers || this.leaderOnly.work !== undefined) this.hooks.start();
  }

  async strategy(): Promise<LoadedStrategy> {
    const { strategy: given, env, bind, discoveryTimeoutMs, port, advertise, role } = this.options;
    // These may be set in code, and a strategy sees only the environment.
    const own = { CLUSTER_PORT: port?.toString(), CLUSTER_ADVERTISE: advertise, CLUSTER_ROLE: role };
    const strategy =
      typeof given === 'function'
        ? await this.moduleRef.create(given)
        : isDefinition(given)
          ? withProcessList(given.create({ ...env, ...own }), this.options)
          : given;
    this.explorer.include(strategy);
    const facts = await readFacts(strategy, discoveryTimeoutMs, this.runtime);
    for (const problem of facts.problems)
      this.warnings.raise('CLUSTER_DISCOVERY_LIMITED', `strategy ${strategy.name}: ${problem}`, {
        about: problem,
      });
    const loopback =
      facts.host && bind === LOCALHOST && (await loopbackOf(facts.host, discoveryTimeoutMs, this.runtime));
    return { strategy, facts: await adaptToRole(loopback ? { ...facts, loopback } : facts, this.options) };
  }

  /** The configured leadership provider, or the election by quorum. Warns of options that it does not use. */
  leadership(quorum: OwnLeadershipProvider): OwnLeadershipProvider {
    const { leadershipProvider: provider = quorum, leadershipGiven } = this.options;
    for (const unused of unusedOptions(provider, leadershipGiven))
      this.warnings.raise('CLUSTER_OPTION_UNUSED', unused, { about: unused });
    return provider;
  }

  async resolver(): Promise<ConflictResolver | undefined> {
    const { storeResolver } = this.options;
    const resolver =
      typeof storeResolver === 'function' ? await this.moduleRef.create(storeResolver) : storeResolver;
    if (resolver !== undefined) this.explorer.include(resolver);
    return resolver;
  }
}
