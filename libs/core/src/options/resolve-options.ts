/**
 * Combines given options, environment and defaults into valid settings, or throws one error with all
 * problems. W2: without a secret or certificates only loopback may be bound, unless `insecure` is set.
 */
import {
  ClusterError,
  MEMBERSHIP_DEFAULTS,
  type LeadershipOptions,
  type MembershipOptions,
} from '@nest-cluster/protocol';
import { TIMER_MAX_MS } from '../support/runtime.js';
import type { Environment } from '../backend/cluster-strategy.js';
import { isHost, isLoopback, LOCALHOST, PORT_MAX, parseContactPoint } from '../support/contact-point.js';
import type { LeadershipOption, OwnLeadershipProvider } from '../backend/leadership-provider.js';
import type { DiskProvider } from '../backend/disk.js';
import type { StoreEngineSource } from '../backend/store-engine.js';
import type {
  BusSettings,
  ClusterOptions,
  ResolverSource,
  StoreLimits,
  StrategySource,
} from './cluster-options.js';
import { explainShortHistory } from './call-options.js';
import { DEFAULTS } from './defaults.js';
import { readClusterName } from './cluster-name.js';
import { defaultNodeName, everyAddress, isName, NAME_RULE } from './node-address.js';
import { describeProblems, type OptionReader } from './option-reader.js';
import { protectLinks, readSecurity, type Admission } from './read-security.js';
import { givenOfLeadership, readLeadershipProvider } from './read-leadership-provider.js';
import { readDisk } from './read-disk.js';
import { checkStoreEngine, readStoreEngine } from './read-store-engine.js';
import { readBus, readLeadership, readMembership, readStore, variableOf } from './read-settings.js';
import { adviseOnMissingSettings, isDefinition, readStrategy, partsOf } from './read-strategy.js';
import { unreadEnvFile } from './env-file.js';
import { unusedVariables } from './variables.js';
import { flagOf, namesMonths, numberOf, unquoted, choiceOf } from '../support/typed-value.js';
import { readSingleHost } from './single-host.js';
import { isolateTest } from './test-isolation.js';
import { BackendReader, type BackendSettings } from './backend-options.js';
import type { LinkSecurity } from '../backend/transport.js';

type Decided =
  | 'cluster'
  | 'role'
  | 'holdWork'
  | 'keepRunsMs'
  | 'singleHost'
  | 'insecure'
  | 'bind'
  | 'priority'
  | 'recovery'
  | 'minority'
  | 'lostMajority'
  | 'waitForQuorum'
  | 'discoveryTimeoutMs'
  | 'shutdownTimeoutMs'
  | 'thread';

/** May stay undefined here, because the strategy may provide them at start. */
type Open =
  | 'name'
  | 'size'
  | 'sizeMin'
  | 'votersMax'
  | 'port'
  | 'dataPort'
  | 'advertise'
  | 'advertiseData'
  | 'transport'
  | 'runtime';

/** The options that only one feature uses. It adds them here, and reads them in its `options`. */
export interface FeatureOptions {}

export type ReadOptions = (reader: OptionReader) => Partial<FeatureOptions>;

/** All options with variables and defaults applied. Inject it by `RESOLVED_OPTIONS`. */
export interface ResolvedOptions
  extends
    FeatureOptions,
    BackendSettings,
    Required<Pick<ClusterOptions, Decided>>,
    Pick<ClusterOptions, Open> {
  /** Finds other nodes. */
  readonly strategy: StrategySource;
  /** Authentication and encryption of links. */
  readonly security: LinkSecurity;
  /** Who may join the cluster. */
  readonly admission: Admission;
  /** All settings of leadership. */
  readonly leadership: LeadershipOptions;
  /** Elects the leader instead of the nodes; undefined for the election by quorum. */
  readonly leadershipProvider: OwnLeadershipProvider | undefined;
  /** Leadership options that were set, with their variables. */
  readonly leadershipGiven: ReadonlyMap<LeadershipOption, string>;
  /** All settings of membership. */
  readonly membership: MembershipOptions;
  /** All settings of the store. */
  readonly store: StoreLimits;
  /** All settings of messages between nodes. */
  readonly bus: BusSettings;
  /** Keeps the entries of the store; undefined if the nodes do. */
  readonly storeEngine: StoreEngineSource | undefined;
  /** Keeps the data of this node; undefined if only its memory does. */
  readonly disk: DiskProvider | undefined;
  /** Resolves concurrent writes; undefined if the latest write wins. */
  readonly storeResolver: ResolverSource | undefined;
  /** `singleHost` is set, and not only the default of development. */
  readonly isSingleHostKnown: boolean;
  /** Name of this node if neither an option nor the strategy sets one. Unique on this host. */
  readonly fallbackName: string;
  /** `CLUSTER_NODE_BASENAME`, which tells jobs the kind of this node. */
  readonly declaredBase?: string | undefined;
  /** Lines for the log about settings that have no effect, or that may be meant in another way. */
  readonly notes: readonly string[];
  /** The environment that the variables were read from. */
  readonly env: Environment;
}

const NO_STRATEGY: StrategySource = { name: 'none', discover: () => Promise.resolve([]) };

export function readThread(reader: BackendReader): ResolvedOptions['thread'] {
  return reader.choice(
    reader.at('thread', 'CLUSTER_THREAD'),
    ['worker', 'main'],
    reader.hasEngine ? 'main' : DEFAULTS.thread,
  );
}

/** Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function readOptions(
  options: ClusterOptions,
  variables: Environment,
  features: readonly ReadOptions[],
): ResolvedOptions {
  const { given, env, ignored } = isolateTest({ given: options, env: variables });
  const reader = new BackendReader(given, env);
  if (ignored.length > 0)
    reader.note(
      `a test ignores ${ignored.join(', ')} from the shell or .env; set CLUSTER_ISOLATE_TESTS=false to use them`,
    );
  const strategy = reader.hasEngine ? NO_STRATEGY : readStrategy(reader, env);
  const security: LinkSecurity = reader.hasEngine ? { kind: 'plain' } : readSecurity(reader);
  const insecure = reader.flag(reader.at('insecure', 'CLUSTER_INSECURE'), DEFAULTS.insecure);
  const role = reader.choice(
    reader.at('role', 'CLUSTER_ROLE'),
    ['member', 'client', 'observer'],
    DEFAULTS.role,
  );
  const port = (option: string, variable: string) =>
    reader.integer(reader.at(option, variable), 0, PORT_MAX, undefined);
  const ms = (option: 'discoveryTimeoutMs' | 'shutdownTimeoutMs', variable: string) =>
    reader.integer(
      reader.at(option, variable),
      option === 'shutdownTimeoutMs' ? 0 : 100,
      TIMER_MAX_MS,
      DEFAULTS[option],
    );
  const runtime = reader.at('runtime').given as ClusterOptions['runtime'];
  const storeEngine = readStoreEngine(reader);
  const leadershipProvider = readLeadershipProvider(reader, runtime);
  const isPlain =
    security.kind === 'plain' && !insecure && !leadershipProvider && strategy.name === DEFAULTS.strategy;
  const singleHost = readSingleHost(reader, env, isPlain);
  const disk = readDisk(reader, role, storeEngine);
  const settings: Omit<ResolvedOptions, 'admission'> = {
    strategy,
    security,
    insecure,
    env,
    notes: [],
    fallbackName: defaultNodeName(env),
    declaredBase: reader.variable('CLUSTER_NODE_BASENAME'),
    cluster: readClusterName(reader, env, reader.hasEngine || (storeEngine ?? disk) !== undefined),
    name: reader.text(reader.at('name', 'CLUSTER_NODE_NAME'), NAME_RULE, isName, undefined),
    role,
    holdWork: reader.flag(reader.at('holdWork', 'CLUSTER_HOLD_WORK'), false),
    keepRunsMs: readKeepRunsMs(reader),
    singleHost,
    isSingleHostKnown:
      singleHost && reader.given(reader.at('singleHost', 'CLUSTER_SINGLE_HOST')) !== undefined,
    size: reader.integer(reader.at('size', 'CLUSTER_SIZE'), 1, MEMBERSHIP_DEFAULTS.membersMax, undefined),
    sizeMin: reader.integer(
      reader.at('sizeMin', 'CLUSTER_SIZE_MIN'),
      1,
      MEMBERSHIP_DEFAULTS.membersMax,
      undefined,
    ),
    votersMax: reader.integer(
      reader.at('votersMax', 'CLUSTER_VOTERS_MAX'),
      1,
      MEMBERSHIP_DEFAULTS.membersMax,
      undefined,
    ),
    lostMajority: reader.choice(
      reader.at('lostMajority', 'CLUSTER_LOST_MAJORITY'),
      ['operator', 'discovery', 'size'],
      DEFAULTS.lostMajority,
    ),
    bind: readBind(reader, security, insecure, singleHost),
    port: port('port', 'CLUSTER_PORT'),
    advertise: readAdvertise(reader),
    advertiseData: reader.integer(
      reader.at('advertiseData', 'CLUSTER_ADVERTISE_DATA'),
      1,
      PORT_MAX,
      undefined,
    ),
    dataPort: port('dataPort', 'CLUSTER_DATA_PORT'),
    priority: reader.integer(reader.at('priority', 'CLUSTER_PRIORITY'), -1_000, 1_000, DEFAULTS.priority),
    recovery: reader.choice(
      reader.at('recovery', 'CLUSTER_RECOVERY'),
      ['automatic', 'manual'],
      DEFAULTS.recovery,
    ),
    minority: reader.choice(
      reader.at('minority', 'CLUSTER_MINORITY'),
      ['available', 'read-only'],
      DEFAULTS.minority,
    ),
    waitForQuorum: readWaitForQuorum(reader, role),
    discoveryTimeoutMs: ms('discoveryTimeoutMs', 'CLUSTER_DISCOVERY_TIMEOUT_MS'),
    shutdownTimeoutMs: ms('shutdownTimeoutMs', 'CLUSTER_SHUTDOWN_TIMEOUT_MS'),
    thread: readThread(reader),
    runtime,
    transport: reader.at('transport').given as ClusterOptions['transport'],
    leadership: { ...readLeadership(reader), ...(role !== 'member' && { candidate: false }) },
    leadershipProvider,
    leadershipGiven: givenOfLeadership(reader),
    membership: readMembership(reader),
    store: readStore(reader),
    bus: readBus(reader),
    storeEngine,
    disk,
    storeResolver: reader.at('store.resolver').given as ResolverSource | undefined,
    ...(Object.assign({}, ...features.map((read) => read(reader))) as FeatureOptions),
    ...reader.readBackend(),
  };
  checkRelations(reader, settings);
  reader.at('imports');
  const ofStrategy = isDefinition(strategy) ? strategy.problems(env) : [];
  const problems = [...reader.allProblems(), ...ofStrategy];
  const notes = notesOf(reader, settings);
  // A misspelt variable is often the cause of a missing one.
  if (problems.length > 0) {
    const advice = given.strategy === undefined ? [] : adviseOnMissingSettings(ofStrategy);
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      [describeProblems(problems), ...notes, ...advice].join('\n'),
    );
  }
  const resolved = {
    ...settings,
    ...(role === 'client' && clientSettings(settings, given)),
    notes,
    ...protectLinks(security, settings.cluster, insecure || reader.hasEngine),
  };
  // Hides secrets from logs and JSON.
  for (const secret of ['security', 'env', 'engine'] as const)
    Object.defineProperty(resolved, secret, { enumerable: false });
  return resolved;
}

/** A client has the variables of a server, whose name and ports it must not take. Discovery still needs `port`. */
function clientSettings(
  { advertise }: Pick<ResolvedOptions, 'advertise'>,
  given: ClusterOptions,
): Partial<ResolvedOptions> {
  const host = parseContactPoint(advertise ?? '', 1)?.host;
  return {
    name: given.role === undefined ? undefined : given.name,
    advertise: host?.includes(':') ? `[${host}]` : host,
    advertiseData: undefined,
    dataPort: undefined,
  };
}

function notesOf(reader: OptionReader, settings: Omit<ResolvedOptions, 'admission'>): readonly string[] {
  const { strategy, leadershipProvider, storeEngine, env, insecure, security } = settings;
  if (insecure && security.kind !== 'plain')
    reader.note('insecure (CLUSTER_INSECURE) has no effect: there is a secret or a certificate');
  const parts = [...partsOf(strategy), leadershipProvider?.name ?? '', storeEngine?.name ?? ''];
  const engine = settings.engine?.name;
  if (engine !== undefined) parts.push(`${engine}-lease`, `${engine}-engine`);
  return [
    ...reader.notes,
    ...(isDefinition(strategy) ? (strategy.notes?.(env) ?? []) : []),
    ...unusedVariables(env, [...reader.variables], parts),
    ...unreadEnvFile(env),
  ];
}

function checkRelations(reader: OptionReader, settings: Omit<ResolvedOptions, 'admission'>): void {
  const { thread, transport, leadership, membership } = settings;
  checkStoreEngine(reader, settings);
  checkVoting(reader, settings);
  if (leadership.renewMs >= leadership.leaseMs / 2) {
    const rule = `less than half of leadership.leaseMs, ${leadership.leaseMs / 2}`;
    reader.problem(reader.at('leadership.renewMs', 'CLUSTER_RENEW_MS'), rule);
  }
  if (membership.probeTimeoutMs >= membership.probeIntervalMs) {
    const rule = `less than membership.probeIntervalMs, ${membership.probeIntervalMs}`;
    reader.problem(
      reader.at('membership.probeTimeoutMs', variableOf('CLUSTER_MEMBERSHIP', 'probeTimeoutMs')),
      rule,
    );
  }
  if (membership.redialMinMs > membership.redialMaxMs) {
    const rule = `at most membership.redialMaxMs, ${membership.redialMaxMs}`;
    reader.problem(
      reader.at('membership.redialMinMs', variableOf('CLUSTER_MEMBERSHIP', 'redialMinMs')),
      rule,
    );
  }
  if (settings.runtime !== undefined && thread !== 'main')
    reader.problem(reader.at('thread', 'CLUSTER_THREAD'), "'main' if a runtime is given");
  if (transport !== undefined && thread !== 'main') {
    reader.problem(reader.at('thread', 'CLUSTER_THREAD'), "'main' if a transport is given");
  }
}

function readBind(
  reader: OptionReader,
  security: LinkSecurity,
  insecure: boolean,
  singleHost: boolean,
): string {
  const isSecured = security.kind !== 'plain';
  const setting = reader.at('bind', 'CLUSTER_BIND');
  const fallback = isSecured && !singleHost ? everyAddress() : '127.0.0.1';
  const hostOf = (value: unknown): string | undefined =>
    [
      unquoted(String(value))
        .replace(/^\[(.*)\]$/, '$1')
        .replace(/^localhost$/i, 'localhost'),
    ].find((host) => typeof value === 'string' && isHost(host));
  const bind = reader.read(setting, 'a host name or an address', hostOf, fallback);
  if (!isSecured && !insecure && !isLoopback(bind)) {
    reader.problem(
      setting,
      'a loopback address without a secret: set `secret` (CLUSTER_SECRET), ' +
        'or `insecure: true` (CLUSTER_INSECURE) to admit everyone who can reach the port',
    );
  } else if (singleHost && !isLoopback(bind)) {
    reader.problem(setting, 'a loopback address, because singleHost (CLUSTER_SINGLE_HOST) is set');
  }
  return bind === 'localhost' ? LOCALHOST : bind;
}

function readAdvertise(reader: OptionReader): string | undefined {
  const rule = 'a host, or host:port with IPv6 hosts in brackets';
  // A missing port is allowed.
  const holds = (text: string) => parseContactPoint(text, 1) !== undefined;
  return reader.text(reader.at('advertise', 'CLUSTER_ADVERTISE'), rule, holds, undefined);
}

function readWaitForQuorum(reader: OptionReader, role: ResolvedOptions['role']): number | boolean | 'leader' {
  const accept = (value: unknown): number | boolean | 'leader' | undefined => {
    // As texts, 0 and 1 are flags: no quorum forms within a millisecond.
    const flag = typeof value === 'number' ? undefined : (flagOf(value) ?? choiceOf(value, ['leader']));
    if (flag !== undefined) return flag;
    const ms = numberOf(value, 'milliseconds') ?? NaN;
    return Number.isInteger(ms) && ms >= 0 && ms <= TIMER_MAX_MS ? ms : undefined;
  };
  const setting = reader.at('waitForQuorum', 'CLUSTER_WAIT_FOR_QUORUM');
  return reader.read(
    setting,
    'true, false, leader, or a number of milliseconds',
    accept,
    role === 'client' ? DEFAULTS.clientWaitMs : DEFAULTS.waitForQuorum,
  );
}

function readKeepRunsMs(reader: OptionReader): number {
  const setting = reader.at('keepRunsMs', 'CLUSTER_KEEP_RUNS_MS');
  const line = explainShortHistory('keepRunsMs (CLUSTER_KEEP_RUNS_MS)', reader.given(setting));
  if (line) reader.note(line);
  const accept = (value: unknown): number | undefined => {
    const ms = numberOf(value, 'milliseconds') ?? -1;
    return ms >= 0 && Number.isSafeInteger(ms) && !namesMonths(value) ? ms : undefined;
  };
  return reader.read(setting, 'a whole number of milliseconds, or a fixed time such as 30d', accept, 0);
}

function checkVoting(
  reader: OptionReader,
  { size, sizeMin = 1, votersMax = Infinity }: Pick<ClusterOptions, 'size' | 'sizeMin' | 'votersMax'>,
): void {
  if (size !== undefined && sizeMin > size)
    reader.problem(reader.at('sizeMin', 'CLUSTER_SIZE_MIN'), `at most size, ${size}`);
  if (votersMax < (size ?? sizeMin))
    reader.problem(
      reader.at('votersMax', 'CLUSTER_VOTERS_MAX'),
      `at least ${size === undefined ? 'sizeMin' : 'size'}, ${size ?? sizeMin}`,
    );
}
