/** The options that only one backend has. With the other one, they are reported as unused, and are not checked. */
import type { ClusterEngine } from '../backend/cluster-engine.js';
import type { Environment } from '../backend/cluster-strategy.js';
import type { Setting } from '../support/setting-reader.js';
import { unquoted } from '../support/typed-value.js';
import { isRecord } from '../support/unknown-value.js';
import type { ClusterOptions } from './cluster-options.js';
import { SCHEDULE_DATA_BYTES } from './defaults.js';
import { OptionReader } from './option-reader.js';
import { readEngine } from './read-engine.js';

/** Options, and whole groups of them. */
const OF_MESH = new Set([
  'strategy',
  'discoveryIntervalMs',
  'discoveryTimeoutMs',
  'secret',
  'certificates',
  'insecure',
  'singleHost',
  'bind',
  'port',
  'dataPort',
  'advertise',
  'advertiseData',
  'transport',
  'thread',
  'membership',
  'size',
  'sizeMin',
  'votersMax',
  'lostMajority',
  'recovery',
  'minority',
  'leadership.provider',
  'store.engine',
  'store.disk',
  'store.resolver',
  'store.clockIntervalMs',
]);
const OF_BOTH = 'membership.rememberMs';
const MESH_FILES = [
  'CLUSTER_SECRET_FILE',
  'CLUSTER_TLS_CA_FILE',
  'CLUSTER_TLS_CERT_FILE',
  'CLUSTER_TLS_KEY_FILE',
];

const SESSION_MS = 10_000;

/** The settings that depend on the backend. */
export interface BackendSettings extends Required<
  Pick<ClusterOptions, 'sessionMs' | 'locks' | 'schedulesInMemory' | 'scheduleDataBytesMax'>
> {
  readonly schedules: ClusterOptions['schedules'];
  /** Decides everything; undefined in a mesh. */
  readonly engine: ClusterEngine | undefined;
  /** Lines for the log about options of the mesh that are set beside an engine. */
  readonly unusedWithEngine: readonly string[];
  /** The directory in which this node kept its data before it got an engine. */
  readonly meshDirectory: string | undefined;
}

export class BackendReader extends OptionReader {
  /** True even if the engine is invalid, so that its problem is not reported among those of a mesh. */
  readonly hasEngine: boolean;
  private readonly unused = new Set<string>();

  constructor(options: object, env: Environment) {
    super(options, env);
    const { given, variable } = super.at('engine', 'CLUSTER_ENGINE');
    this.hasEngine = (given !== undefined && given !== '') || super.variable(variable) !== undefined;
  }

  override at(option: string, variable?: string): Setting {
    const setting = super.at(option, variable);
    const isOfMesh = OF_MESH.has(option) || (OF_MESH.has(option.split('.')[0] ?? '') && option !== OF_BOTH);
    if (!this.hasEngine || !isOfMesh) return setting;
    if (this.given(setting) !== undefined) this.unused.add(variable ? `${option} (${variable})` : option);
    return { option, given: undefined };
  }

  /** Call it after all other options have been read. */
  readBackend(): BackendSettings {
    const session = this.at('sessionMs', 'CLUSTER_SESSION_MS');
    const locks = this.at('locks', 'CLUSTER_LOCKS');
    if (this.hasEngine) {
      this.at('strategy', 'CLUSTER_STRATEGY');
      this.at('secret', 'CLUSTER_SECRET');
      this.at('certificates');
      for (const variable of MESH_FILES) if (this.variable(variable)) this.unused.add(variable);
    } else
      for (const setting of [session, locks])
        if (this.given(setting) !== undefined)
          this.note(`${setting.option} (${setting.variable}) has no effect without engine (CLUSTER_ENGINE)`);
    return {
      engine: readEngine(this),
      sessionMs: this.integer(session, 1_000, 3_600_000, SESSION_MS),
      locks: this.choice(locks, ['exclusive', 'best-effort'], 'exclusive'),
      ...this.readSchedules(),
      meshDirectory: this.hasEngine ? this.readMeshDirectory() : undefined,
      unusedWithEngine: Array.from(
        this.unused,
        (name) =>
          `${name} has no effect: it belongs to the mesh, and this node talks only to its engine (CLUSTER_ENGINE)`,
      ),
    };
  }

  private readSchedules(): Pick<BackendSettings, 'schedules' | 'schedulesInMemory' | 'scheduleDataBytesMax'> {
    const kind = this.at('schedules', 'CLUSTER_SCHEDULES');
    const size = this.at('scheduleDataBytesMax', 'CLUSTER_SCHEDULE_DATA_BYTES_MAX');
    const schedules =
      this.given(kind) === undefined ? undefined : this.choice(kind, ['mirrored', 'indexed'], 'mirrored');
    const mayBeIndexed = schedules ? schedules === 'indexed' : this.hasEngine;
    if (!mayBeIndexed && this.given(size) !== undefined)
      this.problem(
        size,
        "left out without schedules: 'indexed' (CLUSTER_SCHEDULES), because only the index holds larger data",
      );
    const { usual, largest } = SCHEDULE_DATA_BYTES;
    const schedulesInMemory = this.flag(this.at('schedulesInMemory', 'CLUSTER_SCHEDULES_IN_MEMORY'), false);
    return { schedules, schedulesInMemory, scheduleDataBytesMax: this.integer(size, usual, largest, usual) };
  }

  private readMeshDirectory(): string | undefined {
    const { given, variable } = super.at('store.disk', 'CLUSTER_STORE_DIRECTORY');
    const directory = isRecord(given) ? given['directory'] : unquoted(this.variable(variable) ?? '');
    return typeof directory === 'string' && directory !== '' ? directory : undefined;
  }
}
