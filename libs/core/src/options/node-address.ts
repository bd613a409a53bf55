/** Default bind address, advertised address and name of a node. */
import { hostname, networkInterfaces, type NetworkInterfaceInfo } from 'node:os';
import type { Environment } from '../backend/cluster-strategy.js';
import { isWildcard } from '../support/contact-point.js';
import { applicationName, isTestRunner, type ProcessPlace } from './application-name.js';
import { DEFAULTS } from './defaults.js';
import { SettingReader } from '../support/setting-reader.js';

/** Container bridges and interfaces, whose addresses are not reachable from other hosts. */
const LOCAL_INTERFACES = /^(docker|br-|veth|virbr|cni|flannel|cali)/;

const NAME_BYTES_MAX = 200;
export const NAME_RULE = `text of at most ${NAME_BYTES_MAX} bytes without spaces, control characters and invisible ones`;

/** Larger than all process ids in practice. */
const [OTHER_MIN, OTHER_MAX] = [10_000_000, 100_000_000];

let namesGiven = 0;

/** The wildcard address: IPv6 and IPv4 if the host has both. */
export function everyAddress(): '0.0.0.0' | '::' {
  return externalAddresses().some(({ family }) => family === 'IPv6') ? '::' : '0.0.0.0';
}

/**
 * Address at which others can reach this node now. Prefers an address of this
 * host that discovery lists; otherwise keeps the advertised one as long as the host has it.
 */
export function addressNow(advertised: string, port: number, found: readonly string[]): string {
  const own = externalAddresses().map(({ address, family }) =>
    family === 'IPv6' ? `[${address}]` : address,
  );
  const listed = own.filter((host) => found.includes(`${host}:${port}`));
  if (listed.includes(advertised) || own.length === 0) return advertised;
  return listed[0] ?? (own.includes(advertised) ? advertised : (addressToAdvertise('::') ?? advertised));
}

/** The address to advertise for this bind address; undefined if the bind address itself can be advertised. */
export function addressToAdvertise(bind: string): string | undefined {
  if (!isWildcard(bind)) return undefined;
  const candidates = externalAddresses();
  const best = candidates.find(({ family }) => family === 'IPv4') ?? candidates[0];
  if (best === undefined) return '127.0.0.1';
  return best.family === 'IPv6' ? `[${best.address}]` : best.address;
}

/**
 * `<basename>-<process id>@<host>`: unique among the processes of this host and the nodes of this process. A
 * container, where the process id is 1, keeps its name after a restart.
 */
export function defaultNodeName(env: Environment): string {
  const base = new SettingReader(env).variable('CLUSTER_NODE_BASENAME') || packageName(env);
  const process_ = process.pid === 1 ? '' : `-${process.pid}`;
  const which = namesGiven++ === 0 ? '' : `-${namesGiven}`;
  return `${base}${process_}${which}@${hostname()}`;
}

/** The application in a name from `defaultNodeName`; undefined for other names. */
export function baseOf(name: string): string | undefined {
  return /^(.+?)(?:-\d+){0,2}@./.exec(name)?.[1];
}

/** What nodes of one kind share. A strategy or the option `name` may have named the node without its `CLUSTER_NODE_BASENAME`. */
export function kindOfNode(name: string, declaredBase: string | undefined): string {
  const base = baseOf(name) ?? '';
  if (typeof declaredBase !== 'string') return base;
  const [named, declared] = [base, declaredBase].map(dropNumbers);
  return named === declared ? base : `${base}/${declaredBase}`;
}

/** `CLUSTER_NODE_BASENAME` or the package name, as the name from `defaultNodeName` has it. */
export function readBaseName(fallbackName: string): string {
  return dropNumbers(baseOf(fallbackName) ?? '');
}

/**
 * What a process shares with the one that replaces it in a deploy. A given name with a digit, such as that of a pod, may belong to one
 * process alone, so only the base name counts then.
 */
export function kindOfProcess(name: string, baseName: string): string {
  const named = baseOf(name) ?? baseName;
  return /\d/.test(named) || named === baseName ? baseName : `${named}/${baseName}`;
}

function dropNumbers(base: string): string {
  return base.replace(/(?=-)(?<!-\d+)(-\d+)+$/, '');
}

/** A replacement for a generated name that another process has. */
export function otherName(taken: string, random: () => number): string {
  const suffix = OTHER_MIN + Math.floor(random() * (OTHER_MAX - OTHER_MIN));
  return `${baseOf(taken) ?? taken}-${suffix}${taken.slice(taken.indexOf('@'))}`;
}

/**
 * The name of the application, so different applications on one machine or network do not mix. A test runner
 * gets its own cluster, so tests do not join the development server.
 */
export function defaultClusterName(env: Environment, place?: ProcessPlace): string {
  const found = applicationName(place);
  const name = isName(found) ? found : DEFAULTS.cluster;
  return isTestRunner(env, place) ? `${name}-test-${process.pid}` : name;
}

/**
 * True for the default name in this test runner, which no other process has. The name alone is no proof, because each container of a
 * cluster `shop-test-1` has the process id 1.
 */
export function isTestCluster(cluster: string, env: Environment = process.env): boolean {
  return cluster.endsWith(`-test-${process.pid}`) && isTestRunner(env);
}

function packageName(env: Environment): string {
  const name = env.npm_package_name ?? applicationName() ?? 'node';
  return name.replace(/^@[^/]*\//, '').replace(/\s/g, '-');
}

function externalAddresses(): NetworkInterfaceInfo[] {
  const all = Object.entries(networkInterfaces()).filter(([name]) => !LOCAL_INTERFACES.test(name));
  return all
    .flatMap(([, addresses]) => addresses ?? [])
    .filter(
      ({ internal, address }) => !internal && !address.startsWith('fe80:') && !address.startsWith('169.254.'),
    );
}

export function isName(text: unknown): text is string {
  return (
    typeof text === 'string' &&
    Buffer.byteLength(text) <= NAME_BYTES_MAX &&
    /^[^\s\p{Cc}\p{Cf}]+$/u.test(text)
  );
}
