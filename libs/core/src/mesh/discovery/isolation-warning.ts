/** Warns in production if this node can meet no other host. Each replica would be a green cluster of its own, and run every job. */
import { isLoopback, parseContactPoint } from '../../support/contact-point.js';
import type { Cancel, Runtime } from '../../support/runtime.js';
import { describeDeployment } from '../../options/production.js';
import { DEFAULTS } from '../../options/defaults.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import type { ClusterWarnings } from '../../node/warnings/warnings.js';
import type { RunningMesh } from '../mesh-node.js';
import { ALONE_MS } from './no-peers-warning.js';

const DISCOVERY = 'a discovery that finds them (CLUSTER_STRATEGY)';

const adviceWith = (remedy: string): string =>
  'If the application has replicas elsewhere, each is a cluster of its own and runs every job. ' +
  `Set ${remedy}, or set CLUSTER_ENGINE to your PostgreSQL or Redis. ` +
  'If all processes run in this one machine or container, set CLUSTER_SINGLE_HOST=true';

export function warnOfIsolation(
  { env, isSingleHostKnown, admission, size = 1 }: ResolvedOptions,
  { plane, strategy }: RunningMesh,
  warnings: ClusterWarnings,
  runtime: Runtime,
): Cancel | undefined {
  const place = describeDeployment(env);
  if (isSingleHostKnown || place === undefined) return undefined;
  const warn = (problem: string, remedy: string, holds?: () => boolean): undefined => {
    warnings.raise('CLUSTER_ISOLATED', `this node runs in ${place}, and ${problem}. ${adviceWith(remedy)}`, {
      holds,
    });
  };
  if (admission.type === 'user' || admission.type === 'host')
    return warn('can meet no other host, because it has no secret', `CLUSTER_SECRET and ${DISCOVERY}`);
  if (isLoopback(parseContactPoint(plane.view().self.address)?.host ?? ''))
    return warn(
      'can meet no other host, because it has only a loopback address (CLUSTER_BIND, CLUSTER_ADVERTISE)',
      'an address that they can reach, in addition to CLUSTER_SECRET and a discovery',
    );
  // With a larger size, a node that is alone does not lead, and has a warning of its own.
  if (strategy.name !== DEFAULTS.strategy || size > 1) return undefined;
  const isAlone = (): boolean =>
    plane.view().members.every(({ node }) => node.name === plane.view().self.name);
  return runtime.background(ALONE_MS, () => {
    if (isAlone())
      warn(
        'has met no other node by multicast, which most cloud networks do not carry',
        `${DISCOVERY} in addition to CLUSTER_SECRET`,
        isAlone,
      );
  });
}
