/** A new namespace with one of the shipped folders. Only the image differs from what users apply. */
import { randomBytes } from 'node:crypto';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../applications.js';
import { keepEvidence } from '../evidence.js';
import { nameImage } from '../images.js';
import type { Tool } from '../tool.js';
import { Trial, type Release } from '../trial.js';
import { PATIENCE_MS, waitFor } from '../wait.js';
import { Witness } from '../witness/witness.js';
import type { KubernetesSetup } from './setups.js';

const TIMEOUT = `--timeout=${PATIENCE_MS / 1_000}s`;

interface Pod {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string };
  readonly status: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] };
}

const makeSecret = (): string => randomBytes(32).toString('hex');
const isServing = ({ metadata, status }: Pod): boolean =>
  metadata.deletionTimestamp === undefined &&
  status.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';

export class Namespace {
  readonly kubectl: Tool;
  private readonly id = `platforms-${randomBytes(4).toString('hex')}`;
  private trial: Trial | undefined;

  constructor(
    kubectl: Tool,
    private readonly setup: KubernetesSetup,
    private readonly overlay: string,
  ) {
    this.kubectl = kubectl.extend(['--namespace', this.id]);
    cpSync(join(ROOT, 'deploy'), join(overlay, 'deploy'), { recursive: true });
  }

  /** Creates all that the guide expects beforehand, and starts the witness. */
  async beginTrial(): Promise<Trial> {
    const { kubectl, setup } = this;
    await kubectl.run('create', 'namespace', this.id);
    // The API refuses pods until a controller has made this account.
    await waitFor('the namespace has its account', () =>
      kubectl.run('get', 'serviceaccounts', '--output=name'),
    );
    const isOnEngine = setup.application === 'shop';
    const password = makeSecret();
    const secrets = isOnEngine
      ? [`password=${password}`, `engine=postgres://postgres:${password}@db:5432/postgres`]
      : [`cluster-secret=${makeSecret()}`];
    const literals = [...secrets, `management-token=${makeSecret()}`].map((each) => `--from-literal=${each}`);
    await kubectl.run('create', 'secret', 'generic', setup.application, ...literals);
    for (const file of ['witness.yaml', ...(isOnEngine ? ['engine.yaml'] : [])])
      await kubectl.run('apply', '--filename', join(ROOT, 'test/platforms/kubernetes', file));
    await kubectl.run('wait', 'pods', '--all', '--for=condition=Ready', TIMEOUT);
    const witness = await Witness.start((command) =>
      kubectl.start('exec', '--stdin', 'witness', '--', ...command),
    );
    this.trial = new Trial(setup.name, witness, setup);
    return this.trial;
  }

  async apply(release: Release): Promise<void> {
    const { folder, application, image } = this.setup;
    const [newName, newTag] = nameImage(application, release).split(':');
    const kustomization = { resources: [`deploy/${folder}`], images: [{ name: image, newName, newTag }] };
    writeFileSync(join(this.overlay, 'kustomization.yaml'), JSON.stringify(kustomization));
    await this.kubectl.run('apply', '--kustomize', this.overlay);
  }

  async scale(count: number): Promise<void> {
    await this.kubectl.run('scale', this.setup.workload, `--replicas=${count}`);
  }

  /** Waits until the rollout has ended, that many pods are ready, and all others have gone. Resolves with their names. */
  async waitForPods(count: number): Promise<string[]> {
    const { workload, selector } = this.setup;
    await this.kubectl.run('rollout', 'status', workload, TIMEOUT);
    return waitFor(`${count} pods are ready`, async () => {
      const list = await this.kubectl.run('get', 'pods', '--selector', selector, '--output=json');
      const { items } = JSON.parse(list) as { readonly items: readonly Pod[] };
      return items.length === count && items.every(isServing) && items.map(({ metadata }) => metadata.name);
    });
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
