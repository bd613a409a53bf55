/** Reads the settings of leadership, membership, store and bus. */
import {
  LEADERSHIP_DEFAULTS,
  MEMBERSHIP_DEFAULTS,
  type LeadershipOptions,
  type MembershipOptions,
} from '@nest-cluster/protocol';
import { TIMER_MAX_MS } from '../support/runtime.js';
import type { BusSettings, StoreLimits } from './cluster-options.js';
import { DEFAULTS } from './defaults.js';
import type { OptionReader } from './option-reader.js';
import { jsonTextsOf } from '../support/typed-value.js';
import { containerBytes, usableBytes } from '../support/memory.js';

const VALUE_BYTES_MAX = 16 * 1_048_576;

/**
 * Scales renewal interval and stall limit with the lease. The stall limit never gets shorter than its default
 * (L8).
 */
export function readLeadership(reader: OptionReader): LeadershipOptions {
  const defaults = LEADERSHIP_DEFAULTS;
  const ms = (name: string, variable: string, min: number, fallback: number) =>
    reader.integer(reader.at(`leadership.${name}`, variable), min, 3_600_000, fallback);
  const leaseMs = ms('leaseMs', 'CLUSTER_LEASE_MS', 200, defaults.leaseMs);
  return {
    leaseMs,
    renewMs: ms('renewMs', 'CLUSTER_RENEW_MS', 10, Math.round(leaseMs / 4)),
    stallMs: ms('stallMs', 'CLUSTER_STALL_MS', 100, Math.max(defaults.stallMs, Math.round(leaseMs * 0.6))),
    candidate: reader.flag(reader.at('leadership.candidate', 'CLUSTER_CANDIDATE'), defaults.candidate),
    stableViewMs: ms('stableViewMs', 'CLUSTER_STABLE_VIEW_MS', 0, defaults.stableViewMs),
  };
}

export function readMembership(reader: OptionReader): MembershipOptions {
  const at = (name: keyof MembershipOptions) =>
    reader.at(`membership.${name}`, variableOf('CLUSTER_MEMBERSHIP', name));
  const whole = (name: keyof MembershipOptions, min: number, max: number) =>
    reader.integer(at(name), min, max, MEMBERSHIP_DEFAULTS[name]);
  const stretch = (value: unknown) => {
    const factor = Number(value);
    return factor >= 1 && factor <= 100 ? factor : undefined;
  };
  const { suspicionStretch } = MEMBERSHIP_DEFAULTS;
  return {
    probeIntervalMs: whole('probeIntervalMs', 10, 600_000),
    probeTimeoutMs: whole('probeTimeoutMs', 5, 600_000),
    indirectProbes: whole('indirectProbes', 0, 32),
    suspicionMs: whole('suspicionMs', 10, 3_600_000),
    suspicionStretch: reader.read(
      at('suspicionStretch'),
      'a number from 1 to 100',
      stretch,
      suspicionStretch,
    ),
    gossipIntervalMs: whole('gossipIntervalMs', 10, 600_000),
    gossipFanout: whole('gossipFanout', 1, 64),
    pushPullIntervalMs: whole('pushPullIntervalMs', 10, 3_600_000),
    degradedAfterMs: whole('degradedAfterMs', 100, 3_600_000),
    redialMinMs: whole('redialMinMs', 10, 3_600_000),
    redialMaxMs: whole('redialMaxMs', 10, 3_600_000),
    rememberMs: whole('rememberMs', 1_000, TIMER_MAX_MS),
    membersMax: whole('membersMax', 2, 65_536),
  };
}

export function readStore(reader: OptionReader): StoreLimits {
  const whole = (name: Exclude<keyof StoreLimits, 'conditional' | 'bytesMax'>, min: number, max: number) =>
    reader.integer(
      reader.at(`store.${name}`, variableOf('CLUSTER_STORE', name)),
      min,
      max,
      DEFAULTS.store[name],
    );
  return {
    maxValueBytes: whole('maxValueBytes', 1, VALUE_BYTES_MAX),
    writeTimeoutMs: whole('writeTimeoutMs', 10, 3_600_000),
    writesMax: whole('writesMax', 1, 10_000_000),
    clockIntervalMs: whole('clockIntervalMs', 20, 60_000),
    bytesMax: readBudget(reader),
    conditional: readPrefixes(reader),
  };
}

/** A quarter, because a merge of two full sides of a partition needs twice the budget, and the application needs memory as well. */
function readBudget(reader: OptionReader): number {
  const usable = usableBytes();
  const setting = reader.at('store.bytesMax', 'CLUSTER_STORE_BYTES_MAX');
  const bytesMax = reader.integer(setting, 4_096, Number.MAX_SAFE_INTEGER, Math.floor(usable / 4));
  if (bytesMax > usable)
    reader.note(
      `${setting.option} (${setting.variable}) has no effect: this process runs out of memory at ${usable} bytes`,
    );
  const isOnFargate = reader.raw('AWS_EXECUTION_ENV') === 'AWS_ECS_FARGATE';
  if (isOnFargate && containerBytes() === undefined && reader.given(setting) === undefined)
    reader.note(
      'this process cannot see the memory limit of its Fargate task, so the store may outgrow it. ' +
        `Set "memory" in the container definition too, or set ${setting.variable} to a quarter of the task's memory`,
    );
  return bytesMax;
}

/** `seat:*` is how `keys()` and `subscribe()` write a prefix. */
function readPrefixes(reader: OptionReader): readonly string[] {
  const setting = reader.at('store.conditional', 'CLUSTER_STORE_CONDITIONAL');
  const prefixes = reader
    .list(setting, 'a list of prefixes', () => true)
    .map((item) => item.replace(/(?<!\*)\*+$/, ''));
  const name = `${setting.option} (${setting.variable})`;
  if (prefixes.some((prefix) => /[*|^,"']/.test(prefix)))
    reader.note(
      `${name} lists prefixes, not patterns: * | ^ and quotes or commas inside one match only themselves`,
    );
  const given = reader.given(setting);
  if (typeof given === 'string' && jsonTextsOf(given) === undefined && /\w[ ;]+\w/.test(given))
    reader.note(`${name} is split at spaces and semicolons; write ["a b:"] for a prefix that contains one`);
  return prefixes;
}

export function readBus(reader: OptionReader): BusSettings {
  const setting = reader.at('bus.bodyBytesMax', 'CLUSTER_BUS_BODY_BYTES_MAX');
  return { bodyBytesMax: reader.integer(setting, 1, VALUE_BYTES_MAX, DEFAULTS.bus.bodyBytesMax) };
}

/** `probeIntervalMs` is set by `CLUSTER_MEMBERSHIP_PROBE_INTERVAL_MS`. */
export function variableOf(prefix: string, name: string): string {
  return `${prefix}_${name.replace(/[A-Z]/g, '_$&').toUpperCase()}`;
}
