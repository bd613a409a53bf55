/**
 * Refuses leader work in a mesh that cannot rule out a second leader (L16). No protocol helps nodes that never meet, and only
 * the application can say how many there are.
 */
import { ClusterError } from '@nest-cluster/protocol';
import { isTestCluster } from '../options/node-address.js';
import { describeDeployment, signOfProduction } from '../options/production.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import type { LoadedStrategy } from '../options/strategy-facts.js';

const DEVELOPMENT = 'If this container is for development, set NODE_ENV=development. ';
const CHOICES = `Choose one setup:
- Any number of replicas on your PostgreSQL, Redis, NATS or etcd:
    CLUSTER_NAME=<name> CLUSTER_ENGINE=postgres://user:password@host/database
- A fixed number of replicas that reach each other:
    CLUSTER_NAME=<name> CLUSTER_SIZE=3 CLUSTER_SECRET=<openssl rand -hex 32> CLUSTER_STRATEGY=dns CLUSTER_DNS_QUERY=<name with the address of each replica> CLUSTER_STORE_DIRECTORY=<volume>
- A single replica, or processes on one machine. Only if each deploy stops the old container or machine before it starts the new one:
    CLUSTER_SINGLE_HOST=true CLUSTER_STORE_DIRECTORY=<volume>, and for several processes CLUSTER_SIZE=<their number>`;

/** Throws `CLUSTER_OPTIONS_INVALID` if each replica could do `work`, which names a part of the application that needs one leader. */
export function checkSetup(options: ResolvedOptions, loaded: LoadedStrategy, work: string): void {
  const reason = explainSecondLeader(options, loaded, describeDeployment(options.env));
  if (reason === undefined) return;
  const mayBeDevelopment = !signOfProduction(options.env) && !explainSecondLeader(options, loaded, undefined);
  throw new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    `${work} needs one leader, but each replica could lead and run every job, because ${reason}. ${mayBeDevelopment ? DEVELOPMENT : ''}${CHOICES}`,
  );
}

function explainSecondLeader(
  options: ResolvedOptions,
  { strategy, facts }: LoadedStrategy,
  deployment: string | undefined,
): string | undefined {
  const { admission, cluster, role, isSingleHostKnown, size, leadershipProvider } = options;
  if (role !== 'member' || isSingleHostKnown || isTestCluster(cluster)) return undefined;
  if (size !== undefined || facts.voters?.length || leadershipProvider !== undefined) return undefined;
  if (admission.type === 'user' || admission.type === 'host')
    return deployment && `this node runs in ${deployment}, and meets no other host without a secret`;
  if (facts.listsAll || (admission.type === 'anybody' && deployment === undefined)) return undefined;
  return `CLUSTER_SIZE is not set, and discovery by ${strategy.name} may miss running nodes`;
}
