/** A new namespace with the manifests of a setup. Only the image differs from what users apply. */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { ROOT } from '../applications.js';
import { keepEvidence } from '../evidence.js';
import { nameImage } from '../images.js';
import type { Tool } from '../tool.js';
import { Trial, type Release } from '../trial.js';
import { PATIENCE_MS, waitFor } from '../wait.js';
import { Witness } from '../witness/witness.js';
import type { Machines } from './machines.js';
import type { KubernetesSetup } from './setups.js';

export const TIMEOUT = `--timeout=${PATIENCE_MS / 1_000}s`;

interface Pod {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string };
  readonly spec: { readonly nodeName?: string };
  readonly status: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] };
}

/** The folders that `kubectl apply -k` takes. */
export interface Folders {
  readonly base: string;
  readonly production: string;
  /** An empty folder for the overlay that names another image. */
  readonly scratch: string;
}

const makeSecret = (): string => randomBytes(32).toString('hex');
const conditionOf = ({ status }: Pod, wanted: string): string | undefined =>
  status.conditions?.find(({ type }) => type === wanted)?.status;
const isServing = (pod: Pod): boolean =>
  pod.metadata.deletionTimestamp === undefined && conditionOf(pod, 'Ready') === 'True';

export class Namespace {
  readonly kubectl: Tool;
  private readonly id = `platforms-${randomBytes(4).toString('hex')}`;
  private trial: Trial | undefined;
  private isInProduction = false;

  constructor(
    kubectl: Tool,
    private readonly setup: KubernetesSetup,
    private readonly folders: Folders,
  ) {
    this.kubectl = kubectl.extend(['--namespace', this.id]);
  }

  /** Creates all that the guide expects beforehand, and starts the witness. */
  async beginTrial(machines: Machines | undefined): Promise<Trial> {
    const { kubectl, setup } = this;
    await kubectl.run('create', 'namespace', this.id);
    // The API refuses pods until a controller has made this account.
    await waitFor('the namespace has its account', () =>
      kubectl.run('get', 'serviceaccounts', '--output=name'),
    );
    const isOnEngine = setup.way === 'engine';
    const password = makeSecret();
    const secrets = isOnEngine
      ? [`password=${password}`, `engine=postgres://postgres:${password}@db:5432/postgres`]
      : [`cluster-secret=${makeSecret()}`];
    const literals = [...secrets, `management-token=${makeSecret()}`].map((each) => `--from-literal=${each}`);
    await kubectl.run('create', 'secret', 'generic', setup.app, ...literals);
    for (const file of ['witness.yaml', ...(isOnEngine ? ['engine.yaml'] : [])]) {
      const objects = readFileSync(join(ROOT, 'test/platforms/kubernetes', file), 'utf8')
        .replace('image: application', `image: ${nameImage(setup, 'first')}`)
        .replace(/^ {2}containers:/m, machines ? `  nodeName: ${machines.controlPlane}\n$&` : '$&');
      await kubectl.feed(objects, 'apply', '--filename', '-');
    }
    await kubectl.run('wait', 'pods', '--all', '--for=condition=Ready', TIMEOUT);
    const witness = await Witness.start((command) =>
      kubectl.start('exec', '--stdin', 'witness', '--', ...command),
    );
    this.trial = new Trial(setup.name, witness, setup);
    return this.trial;
  }

  /** Chooses what `apply` takes. In production, the API refuses pods that are not restricted, and the application can write only to /tmp. */
  async chooseOverlay(isInProduction: boolean): Promise<void> {
    const { kubectl, setup } = this;
    this.isInProduction = isInProduction;
    const level = `pod-security.kubernetes.io/enforce=${isInProduction ? 'restricted' : 'privileged'}`;
    await kubectl.run('label', 'namespace', this.id, level, '--overwrite');
    const stringData = { LEDGER_FILE: isInProduction ? '/tmp/ledger.txt' : 'ledger.txt' };
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: `${setup.app}-env` }, stringData };
    await kubectl.feed(JSON.stringify(secret), 'apply', '--filename', '-');
  }

  async apply(release: Release): Promise<void> {
    const { setup, folders } = this;
    const folder = this.isInProduction ? folders.production : folders.base;
    const [newName, newTag] = nameImage(setup, release).split(':');
    const images = [{ name: setup.image, newName, newTag }];
    const kustomization = { resources: [relative(folders.scratch, folder)], images };
    writeFileSync(join(folders.scratch, 'kustomization.yaml'), JSON.stringify(kustomization));
    const namesImage = setup.nestAdd !== undefined && release === 'first';
    await this.kubectl.run('apply', '--kustomize', namesImage ? folder : folders.scratch);
  }

  async scale(count: number): Promise<void> {
    await this.kubectl.run('scale', this.setup.workload, `--replicas=${count}`);
  }

  /**
   * Waits until the rollout has ended, that many pods are ready, and all others have gone. Resolves with their names. In production, it
   * rejects if two voters share a machine.
   */
  async waitForPods(count: number): Promise<string[]> {
    await this.kubectl.run('rollout', 'status', this.setup.workload, TIMEOUT);
    const pods = await waitFor(`${count} pods are ready`, async () => {
      const items = await this.listPods();
      return items.length === count && items.every(isServing) && items;
    });
    const places = pods.map(({ spec }) => spec.nodeName);
    if (this.isInProduction && this.setup.way !== 'engine' && new Set(places).size < count)
      throw new Error(`two voters share a machine: the pods are on ${places.join(', ')}`);
    return pods.map(({ metadata }) => metadata.name);
  }

  /** Waits until that many pods have a machine, or have been refused one. */
  async waitForScheduler(count: number): Promise<void> {
    await waitFor(`the scheduler has seen ${count} pods`, async () => {
      const pods = await this.listPods();
      return pods.length === count && pods.every((pod) => conditionOf(pod, 'PodScheduled') !== undefined);
    });
  }

  /** The machines by the names of the pods. */
  async locatePods(): Promise<Map<string, string | undefined>> {
    return new Map((await this.listPods()).map(({ metadata, spec }) => [metadata.name, spec.nodeName]));
  }

  /** Tells whether this pod gets an answer from the application at that address. */
  async canReach(pod: string, address: string): Promise<boolean> {
    const script = `fetch('http://${address}:3000', { signal: AbortSignal.timeout(5000) }).then(() => 'yes', () => 'no').then(console.log)`;
    return (await this.kubectl.run('exec', pod, '--', 'node', '--eval', script)) === 'yes';
  }

  private async listPods(): Promise<readonly Pod[]> {
    const list = await this.kubectl.run('get', 'pods', '--selector', this.setup.selector, '--output=json');
    return (JSON.parse(list) as { readonly items: readonly Pod[] }).items;
  }

  /** Asks as `kubectl drain` does. Resolves with false if a disruption budget refuses. */
  async evictPod(name: string): Promise<boolean> {
    const eviction = JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } });
    const path = `/api/v1/namespaces/${this.id}/pods/${name}/eviction`;
    try {
      await this.kubectl.feed(eviction, 'create', '--raw', path, '--filename', '-');
      return true;
    } catch (error) {
      if (String(error).includes('disruption budget')) return false;
      throw error;
    }
  }

  keepEvidence(): Promise<void> {
    const { kubectl, setup } = this;
    const logs = [
      'logs',
      '--selector',
      setup.selector,
      '--prefix',
      '--timestamps',
      '--tail=-1',
      '--ignore-errors',
    ];
    return keepEvidence(setup.name, this.trial?.witness, [
      kubectl.run('get', 'pods', '--output=wide'),
      kubectl.run('events'),
      kubectl.run(...logs),
      kubectl.run(...logs, '--previous'),
    ]);
  }

  async remove(): Promise<void> {
    this.trial?.stop();
    await this.kubectl.run('delete', 'namespace', this.id, '--ignore-not-found', TIMEOUT);
  }
}
