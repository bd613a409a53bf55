/** The three ways of `docs/deploy/kubernetes.md`, each a folder of `deploy`. */
import type { Application } from '../images.js';

export interface KubernetesSetup {
  readonly name: string;
  readonly folder: string;
  readonly application: Application;
  /** The name of the image in the manifest. */
  readonly image: string;
  readonly workload: string;
  readonly selector: string;
  readonly url: string;
  readonly nodes: number;
  readonly scaledNodes: number;
  readonly keepsData: boolean;
}

const DEMO = {
  application: 'demo',
  image: 'nest-cluster-demo',
  selector: 'app.kubernetes.io/name=demo',
  url: 'http://demo-http',
  nodes: 3,
} as const;

export const KUBERNETES_SETUPS: readonly KubernetesSetup[] = [
  {
    name: 'kubernetes-engine',
    folder: 'engine',
    application: 'shop',
    image: 'shop',
    workload: 'deployment/shop',
    selector: 'app=shop',
    url: 'http://shop',
    nodes: 2,
    scaledNodes: 4,
    keepsData: true,
  },
  {
    ...DEMO,
    name: 'kubernetes-statefulset',
    folder: 'statefulset',
    workload: 'statefulset/demo',
    scaledNodes: 4,
    keepsData: true,
  },
  {
    ...DEMO,
    name: 'kubernetes-deployment',
    folder: 'deployment',
    workload: 'deployment/demo',
    scaledNodes: 5,
    keepsData: false,
  },
];
