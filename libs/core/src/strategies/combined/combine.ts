/**
 * Asks several strategies at the same time (D1). What any of them finds is reported as soon as it answers.
 *
 * Failures: if some strategies fail or do not answer, `discover` rejects with the reason of each, after the others'
 * contact points were reported. So the error is counted, and earlier contact points stay in use (D3).
 */
import { orAborted, timeoutSignal, withAnySignal } from '../../support/abort.js';
import type {
  ClusterStrategy,
  ContactPoint,
  Environment,
  Identity,
  StrategyContext,
  StrategyDefinition,
} from '../../backend/cluster-strategy.js';
import { messageOf, retryAfterOf } from '../../support/unknown-value.js';
import { runtimeOf } from '../../support/runtime.js';

/** Part of the time limit that each strategy has. The rest is for the report of those that did not answer. */
const SHARE = 0.9;
/** Time limit without a `timeoutMs` in the context, in milliseconds. */
const TIMEOUT_MS = 10_000;

/**
 * Uses several strategies at once, such as `combine(dns({ query }), gossip())`. If several know the voters, or the name
 * and host of this node, the first one decides.
 */
export function combine(
  ...strategies: readonly (StrategyDefinition | ClusterStrategy)[]
): StrategyDefinition {
  const created = (env: Environment): readonly ClusterStrategy[] =>
    strategies.map((each) => ('create' in each ? each.create(env) : each));
  return {
    name: nameOf(strategies),
    problems: (env) => strategies.flatMap((each) => ('problems' in each ? each.problems(env) : [])),
    notes: (env) => strategies.flatMap((each) => ('problems' in each ? (each.notes?.(env) ?? []) : [])),
    create: (env) => new CombinedStrategy(created(env)),
  };
}

class CombinedStrategy implements ClusterStrategy {
  readonly name: string;
  /** A node can use any free port only if each strategy reports it to the others. */
  readonly carriesPort: boolean;
  /** Each strategy may know only a part of the nodes. */
  readonly listsAll: boolean;
  readonly listenMs: number;
  readonly voters?: () => readonly string[];
  private readonly parts: readonly Part[];
  private context: StrategyContext | undefined;

  constructor(private readonly strategies: readonly ClusterStrategy[]) {
    this.name = nameOf(strategies);
    this.carriesPort = strategies.every(({ carriesPort }) => carriesPort === true);
    this.listsAll = strategies.every(({ listsAll }) => listsAll === true);
    this.listenMs = Math.max(0, ...strategies.map(({ listenMs = 0 }) => listenMs));
    this.parts = strategies.map((strategy) => new Part(strategy));
    const informed = strategies.find((strategy) => strategy.voters !== undefined);
    if (informed !== undefined) this.voters = () => informed.voters?.() ?? [];
  }

  async identity(): Promise<Identity> {
    const known = await Promise.all(this.strategies.map(async (strategy) => strategy.identity?.()));
    return Object.assign({}, ...known.toReversed()) as Identity;
  }

  start(context: StrategyContext): void {
    this.context = context;
  }

  async discover(signal: AbortSignal): Promise<readonly ContactPoint[]> {
    const { context } = this;
    if (context === undefined) return [];
    const ask = async (part: Part): Promise<readonly ContactPoint[]> => {
      const contacts = await part.discover(context, signal);
      if (this.context === context) context.found(contacts);
      return contacts;
    };
    const answers = await Promise.allSettled(this.parts.map(ask));
    const failures = answers.flatMap((answer, index) =>
      answer.status === 'rejected' ? [`${this.strategies[index]?.name}: ${messageOf(answer.reason)}`] : [],
    );
    if (failures.length > 0) {
      const asked = answers.map(
        (answer) => (answer.status === 'rejected' && retryAfterOf(answer.reason)) || 0,
      );
      throw Object.assign(new Error(failures.join('; ')), { retryAfterMs: Math.max(...asked) });
    }
    return answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
  }

  /** One of several lists may stay empty, such as that of a service without replicas. */
  explainEmptyList(): string | undefined {
    return this.strategies.map((strategy) => strategy.explainEmptyList?.()).find(Boolean);
  }

  async stop(): Promise<void> {
    this.context = undefined;
    const stopped = await Promise.allSettled(this.parts.map((part) => part.stop()));
    for (const result of stopped) if (result.status === 'rejected') throw result.reason;
  }
}

/** One of the strategies. It starts with its first question, and again if that fails. */
class Part {
  private starting: Promise<void> | undefined;

  constructor(private readonly strategy: ClusterStrategy) {}

  async discover(context: StrategyContext, signal: AbortSignal): Promise<readonly ContactPoint[]> {
    const limitMs = Math.ceil((context.timeoutMs ?? TIMEOUT_MS) * SHARE);
    const limit = timeoutSignal(limitMs, runtimeOf(context));
    try {
      return await withAnySignal([signal, limit], (either) =>
        orAborted(this.startAndDiscover(context, either), either),
      );
    } catch (error) {
      throw limit.aborted ? new Error(`no answer within ${limitMs} ms`, { cause: error }) : error;
    }
  }

  async stop(): Promise<void> {
    const { starting } = this;
    this.starting = undefined;
    // After a failed start there is nothing to stop.
    const hasStarted = await starting?.then(
      () => true,
      () => false,
    );
    if (hasStarted === true) await this.strategy.stop?.();
  }

  private async startAndDiscover(
    context: StrategyContext,
    signal: AbortSignal,
  ): Promise<readonly ContactPoint[]> {
    const starting = (this.starting ??= (async () => this.strategy.start?.(context))());
    try {
      await starting;
    } catch (error) {
      if (this.starting === starting) this.starting = undefined;
      throw error;
    }
    return this.starting === starting ? this.strategy.discover(signal) : [];
  }
}

function nameOf(strategies: readonly { readonly name: string }[]): string {
  return strategies.map(({ name }) => name).join('-');
}
