/** What the template of the manifests is told about an application. */

import { STORE_ENV } from './store-env.js';

/** A StatefulSet with disks, a Deployment with a Lease, or a Deployment on an engine. */
export type Setup = 'statefulset' | 'deployment' | 'engine';

export interface Workload {
  readonly setup: Setup;
  readonly name: string;
  /** The value of `CLUSTER_NAME`. */
  readonly cluster: string;
  readonly image: string;
  readonly size: number;
  readonly port: number;
  /** The probes are `live` and `ready` below this path. */
  readonly healthPath: string;
  /** Further variables of the pods on an engine. */
  readonly variables: Readonly<Record<string, string>>;
  /**
   * The manifests are those of `deploy/`. We know what the demo needs, so its pods are restricted without an overlay. The example on an
   * engine has an autoscaler, and stands beside the Service of its reader.
   */
  readonly isExample: boolean;
}

/** The texts of files by their paths. */
export type Files = Readonly<Record<string, string>>;

export function onlyIf(condition: boolean, lines: string): string {
  return condition ? lines : '';
}

export function renderOwnVariables(name: string): string {
  return `\
          # Each key of this Secret becomes a variable: node ${STORE_ENV} ${name}-env
          envFrom:
            - secretRef:
                name: ${name}-env
                optional: true
`;
}
