/**
 * Finds nodes by a registry that all of them can reach (D1, D2). Each node publishes its address there, renews the
 * entry while it runs, and deletes it when it stops (D4). The entry of a crashed node expires.
 *
 * With a secret, entries are encrypted. Others who can write to the registry cannot add addresses, and cannot
 * read them.
 *
 * Failures: while the registry does not respond, `discover` rejects, and earlier contact points stay in use (D3).
 * Nodes that know each other do not need it.
 */
import { answerWithin, orAborted, timeoutSignal } from '../../support/abort.js';
import type { ClusterStrategy, ContactPoint, StrategyContext } from '../../backend/cluster-strategy.js';
import { contactPoint, isHost, isPort } from '../../support/contact-point.js';
import type { ContactRegistry } from '../../backend/contact-registry.js';
import { repeatRounds } from '../../support/regular-task.js';
import { inBackground, runtimeOf } from '../../support/runtime.js';
import { TextSeal } from '../text-seal.js';
import { isRecord, messageOf } from '../../support/unknown-value.js';

/** Time until the entry of a crashed node expires, in milliseconds. */
const TTL_MS = 30_000;
/** Intervals of renewals, and of retries after a failure, in milliseconds. */
const RENEW_MS = 10_000;
const RETRY_MS = 1_000;
const REQUEST_TIMEOUT_MS = 5_000;
/** When the node stops: maximum wait for a renewal that is under way, and for the delete, in milliseconds. */
const LAST_RENEWAL_MS = 1_000;
const DELETE_MS = 2_000;
/** Maximum number and length of entries that are read (W5). */
const ENTRIES_MAX = 4_096;
const ENTRY_LENGTH_MAX = 2_048;

/**
 * A strategy that finds the other nodes in a `ContactRegistry`. `name` is shown in logs and metrics, such as
 * `redis`. `connect` receives the name of the cluster.
 */
export function registryStrategy(
  name: string,
  connect: (cluster: string) => Promise<ContactRegistry> | ContactRegistry,
): ClusterStrategy {
  return new RegistryStrategy(name, connect);
}

class RegistryStrategy implements ClusterStrategy {
  readonly listsAll = true;
  readonly carriesPort = true;
  private session: RegistrySession | undefined;

  constructor(
    readonly name: string,
    private readonly connect: (cluster: string) => Promise<ContactRegistry> | ContactRegistry,
  ) {}

  async start(context: StrategyContext): Promise<void> {
    await this.stop();
    this.session = new RegistrySession(this.name, await this.connect(context.cluster), context);
  }

  async discover(signal: AbortSignal): Promise<readonly ContactPoint[]> {
    signal.throwIfAborted();
    return (await this.session?.contacts(signal)) ?? [];
  }

  explainEmptyList(): string {
    return `The entry of this node is missing in ${this.name} until its next renewal. Check that nothing deletes or evicts entries there`;
  }

  async stop(): Promise<void> {
    const { session } = this;
    this.session = undefined;
    await session?.close();
  }
}

/** The connection to the registry, from start to stop. */
class RegistrySession {
  private readonly closing = new AbortController();
  private readonly seal: TextSeal;
  private readonly tasks: readonly Promise<void>[];
  /** The last renewal, which may still run after its timeout. */
  private renewal: Promise<void> = Promise.resolve();
  /** Resolves when the first renewal has ended, whatever its result. */
  private readonly firstRenewal: Promise<void>;
  /** Why the last renewal failed. */
  private problem: string | undefined;

  constructor(
    private readonly name: string,
    private readonly registry: ContactRegistry,
    private readonly context: StrategyContext,
  ) {
    this.seal = new TextSeal(context.cluster, context.secrets, 'registry');
    const { promise, resolve: renewed } = Promise.withResolvers<void>();
    this.firstRenewal = promise;
    this.tasks = [this.publish(renewed), this.watch()];
  }

  async contacts(signal: AbortSignal): Promise<readonly ContactPoint[]> {
    // Of two nodes that start at once, at least one then sees the other.
    await orAborted(this.firstRenewal, signal);
    const entries = await orAborted(this.registry.list(signal), signal);
    const contacts = entries.slice(0, ENTRIES_MAX).flatMap((entry) => this.contactOf(entry) ?? []);
    if (this.problem === undefined) return contacts;
    // The others may not find this node, but it finds them.
    this.context.found(contacts);
    throw new Error(`this node's address cannot be published: ${this.problem}`);
  }

  async close(): Promise<void> {
    this.closing.abort();
    await Promise.all(this.tasks);
    // It would publish the entry again after the delete.
    await orAborted(this.renewal, timeoutSignal(LAST_RENEWAL_MS, runtimeOf(this.context))).catch(
      () => undefined,
    );
    const signal = timeoutSignal(DELETE_MS, runtimeOf(this.context));
    // Without a response, the entry expires.
    await orAborted(this.registry.delete(this.context.self.incarnation, signal), signal).catch(
      () => undefined,
    );
    await this.registry.close?.();
  }

  private async publish(renewed: () => void): Promise<void> {
    const { host, port, incarnation } = this.context.self;
    const entry = this.seal.seal(JSON.stringify({ host, port }));
    await this.repeat(RENEW_MS, async (closing) => {
      try {
        const put = (signal: AbortSignal): Promise<void> =>
          (this.renewal = this.registry.put(incarnation, entry, TTL_MS, signal));
        await answerWithin(REQUEST_TIMEOUT_MS, this.name, put, [closing], runtimeOf(this.context));
        this.problem = undefined;
      } catch (error) {
        this.problem = messageOf(error);
        throw error;
      } finally {
        renewed();
      }
    });
  }

  /** Without it, new nodes are found by the next discovery. So failures need no report. */
  private async watch(): Promise<void> {
    const { registry, context } = this;
    if (registry.watch === undefined) return;
    await this.repeat(RETRY_MS, async (closing) => {
      await registry.watch?.(() => !closing.aborted && context.wake(), closing);
    });
  }

  /** Until the session is closed. */
  private repeat(pauseMs: number, act: (closing: AbortSignal) => Promise<void>): Promise<void> {
    const { signal } = this.closing;
    return repeatRounds(signal, inBackground(runtimeOf(this.context)), () =>
      act(signal).then(
        () => pauseMs,
        () => RETRY_MS,
      ),
    );
  }

  private contactOf(entry: string): ContactPoint | undefined {
    const opened = entry.length > ENTRY_LENGTH_MAX ? undefined : this.seal.open(entry);
    if (opened && 'reason' in opened && opened.reason === 'unknownKey') {
      this.context.rejected('unknownKey', `an entry in ${this.name}: ${opened.detail}`);
      return undefined;
    }
    const contact = opened && 'text' in opened ? parse(opened.text) : undefined;
    if (contact === undefined)
      this.context.rejected('registryInvalid', `an entry in ${this.name} that no node of this cluster wrote`);
    return contact;
  }
}

function parse(text: string): ContactPoint | undefined {
  try {
    const value: unknown = JSON.parse(text);
    const { host, port } = isRecord(value) ? value : {};
    return isHost(host) && isPort(port) ? contactPoint(host, port) : undefined;
  } catch {
    return undefined;
  }
}
