/** Reports variables that have no effect: misspelt ones, those of parts that are not in use, and those of Erlang's libraries. */
import type { Environment } from '../backend/cluster-strategy.js';
import { didYouMean } from '../support/nearest-name.js';

/** The variables that strategies, leases and engines read, after `CLUSTER_`. Their packages may not be installed. */
const OF_PARTS: Readonly<Record<string, string>> = {
  gossip: 'GOSSIP_PORT GOSSIP_ADDRESS GOSSIP_INTERFACE GOSSIP_TTL GOSSIP_BROADCAST_ONLY',
  static: 'HOSTS',
  file: 'HOSTS_FILE',
  dns: 'DNS_QUERY DNS_TYPE DNS_PORT DNS_SERVERS',
  epmd: 'EPMD_HOSTS EPMD_PORT',
  statefulset: 'NAMESPACE SERVICE STATEFULSET DOMAIN',
  kubernetes:
    'KUBERNETES_SELECTOR KUBERNETES_NAMESPACE KUBERNETES_LOOKUP KUBERNETES_MODE KUBERNETES_NODE_BASENAME ' +
    'KUBERNETES_POD_NAME KUBERNETES_WATCH_SILENCE_MS DOMAIN',
  'kubernetes-lease': 'KUBERNETES_NAMESPACE KUBERNETES_LEASE KUBERNETES_LEASE_SECONDS',
  ec2: 'EC2_TAG EC2_VALUE',
  ecs: 'ECS_CLUSTER ECS_SERVICE',
  ...ofSystem('etcd', 'ETCD_ENDPOINTS ETCD_USERNAME ETCD_PASSWORD ETCD_PREFIX'),
  ...ofSystem(
    'nats',
    'NATS_SERVERS NATS_TOKEN NATS_USER NATS_PASSWORD NATS_REPLICAS NATS_DOMAIN NATS_MAX_BYTES',
  ),
  ...ofSystem('postgres', 'POSTGRES_URL POSTGRES_SCHEMA'),
  'postgres-engine': 'POSTGRES_LISTEN_URL',
  ...ofSystem('redis', 'REDIS_URL REDIS_PREFIX'),
};

/** Variables that no option of `ClusterModule` stands for. */
const OTHERS = named(
  'SECRET_FILE TLS_CA_FILE TLS_CERT_FILE TLS_KEY_FILE NODE_BASENAME ISOLATE_TESTS MANAGEMENT_TOKEN MANAGEMENT_READ_ONLY_TOKEN',
);

/** Kubernetes sets these in every container, for each Service whose name starts with `cluster`. */
const SERVICE_LINK = /_SERVICE_(HOST|PORT)(_|$)|_PORT_\d+_(TCP|UDP|SCTP)/;

/** `read`: the variables of the module's options. `parts`: names of the strategies, the lease and the engine in use. */
export function unusedVariables(
  env: Environment,
  read: readonly string[],
  parts: readonly string[],
): string[] {
  const used = new Set([...read, ...OTHERS, ...parts.flatMap(variablesOf)]);
  return Object.entries(env).flatMap(([name, value = '']) => {
    const isLink = SERVICE_LINK.test(name) || (name.endsWith('_PORT') && /^(tcp|udp|sctp):/.test(value));
    const why = used.has(name.trim()) || isLink || value.trim() === '' ? undefined : whyUnused(name, read);
    return why === undefined ? [] : [`${name} has no effect: ${why}`];
  });
}

export function variablesOf(part: string): readonly string[] {
  return Object.hasOwn(OF_PARTS, part) ? named(OF_PARTS[part] ?? '') : [];
}

/** Undefined for a variable of another program. */
function whyUnused(name: string, read: readonly string[]): string | undefined {
  if (/^(ERLANG|RELEASE)_COOKIE$/.test(name)) return 'the secret of this cluster is in CLUSTER_SECRET';
  const [, rest] = /^\s*(?:LIB|NEST_?)?CLUSTER[_.-](.*)/i.exec(name) ?? [];
  if (rest === undefined) return undefined;
  const parts = Object.keys(OF_PARTS);
  const owners = parts.filter((part) => variablesOf(part).includes(name));
  if (owners.length > 0)
    return `it is for ${owners.join(' or ')}, which this node does not use (CLUSTER_STRATEGY, CLUSTER_LEADERSHIP, CLUSTER_STORE)`;
  return `it is unknown${didYouMean(`CLUSTER_${rest}`, [...read, ...OTHERS, ...parts.flatMap(variablesOf)])}`;
}

function ofSystem(system: string, names: string): Record<string, string> {
  return { [system]: names, [`${system}-lease`]: `${names} ${system.toUpperCase()}_LEASE_MS` };
}

function named(names: string): readonly string[] {
  return names.split(' ').map((name) => `CLUSTER_${name}`);
}
