/** The three ways of `docs/deploy/kubernetes.md`, as `nest add` writes them, and as `deploy/` has them. */

export interface KubernetesSetup {
  readonly name: string;
  readonly way: 'engine' | 'statefulset' | 'deployment';
  /** The options that choose the way. Without them, the manifests are those of `deploy/`. */
  readonly nestAdd?: readonly string[];
  /** Setups with the same application share their images. */
  readonly application: string;
  /** The name of the image in the manifest. */
  readonly image: string;
  /** The name of the workload, its container and its Secret. */
  readonly app: string;
  readonly workload: string;
  readonly selector: string;
  readonly url: string;
  readonly nodes: number;
  readonly scaledNodes: number;
  readonly keepsData: boolean;
}

type Way = KubernetesSetup['way'];

function describeWay(way: Way, app: string) {
  return {
    way,
    app,
    workload: `${way === 'statefulset' ? way : 'deployment'}/${app}`,
    selector: `${way === 'engine' ? 'app' : 'app.kubernetes.io/name'}=${app}`,
    url: `http://${app}-http`,
    nodes: 3,
    scaledNodes: way === 'deployment' ? 5 : 4,
    keepsData: way !== 'deployment',
  };
}

function describeAdded(way: Way, nestAdd: readonly string[]): KubernetesSetup {
  const image = `nest-cluster-platforms-${way}`;
  return { ...describeWay(way, 'shop'), name: `kubernetes-${way}`, nestAdd, application: way, image };
}

function describeDemo(way: Way): KubernetesSetup {
  return {
    ...describeWay(way, 'demo'),
    name: `shipped-${way}`,
    application: 'demo',
    image: 'nest-cluster-demo',
  };
}

export const KUBERNETES_SETUPS: readonly KubernetesSetup[] = [
  describeAdded('statefulset', ['--strategy', 'statefulset']),
  describeAdded('deployment', ['--strategy', 'kubernetes']),
  describeAdded('engine', ['--strategy', 'postgres', '--kubernetes']),
  describeDemo('statefulset'),
  describeDemo('deployment'),
  {
    ...describeWay('engine', 'shop'),
    name: 'shipped-engine',
    application: 'shop',
    image: 'shop',
    url: 'http://shop',
    nodes: 2,
  },
];
