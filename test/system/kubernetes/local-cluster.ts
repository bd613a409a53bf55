/**
 * A Kubernetes API server of this test file, with etcd, on loopback. Nothing else runs: no object changes unless
 * a test changes it, and pods do not start.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import type { LoadKubeConfig } from '@nest-cluster/kubernetes';
import { loopbackCertificate } from '@nest-cluster/testing/internal';
import { freePorts } from '../../support/free-port.js';
import { until } from '../../support/until.js';
import { podAccess, sender } from './kubeconfig.js';

/** Folder with the programs, as other test tools for Kubernetes name and place it. */
const binaries = [
  process.env['KUBEBUILDER_ASSETS'] ?? '',
  ...(process.env['PATH'] ?? '').split(delimiter),
  '/usr/local/kubebuilder/bin',
].find(
  (folder) => folder !== '' && ['etcd', 'kube-apiserver'].every((name) => existsSync(join(folder, name))),
);

export const canRunCluster = binaries !== undefined;

export class LocalCluster {
  private pid = 0;
  private failure: string | undefined;

  private constructor(
    /** Has all rights. */
    readonly kubeConfig: LoadKubeConfig,
    private readonly process: ChildProcess,
  ) {
    process.on('message', ({ pid, failure }: { readonly pid?: number; readonly failure?: string }) => {
      this.pid = pid ?? this.pid;
      this.failure = failure;
    });
  }

  static async start(): Promise<LocalCluster> {
    const folder = await mkdtemp(join(tmpdir(), 'kubernetes-server-'));
    const { cert, key } = loopbackCertificate();
    const accounts = generateKeyPairSync('ec', {
      namedCurve: 'prime256v1',
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    });
    const token = randomBytes(16).toString('hex');
    const files = {
      'server.pem': cert,
      'server.key': key,
      'accounts.pem': accounts.publicKey,
      'accounts.key': accounts.privateKey,
      tokens: `${token},admin,admin,system:masters\n`,
    };
    for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text);
    const port = await freePorts(3, '127.0.0.1');
    const server = `https://127.0.0.1:${port}`;
    const caData = Buffer.from(cert).toString('base64');
    const { kubeConfig } = await podAccess(folder, { server, caData }, 'default', token);
    const script = join(__dirname, 'api-server-process.mjs');
    const child = fork(script, [binaries ?? '', folder, String(port)], { execArgv: [] });
    const cluster = new LocalCluster(kubeConfig, child);
    await cluster.ready();
    return cluster;
  }

  /** Resolves when the server responds and has loaded its Roles. */
  async ready(): Promise<void> {
    const send = sender(this.kubeConfig);
    const isReady = await until(
      'the API server is ready',
      async () => this.failure !== undefined || (await send('GET', '/readyz')).status === 200,
    );
    if (this.failure !== undefined || !isReady) throw new Error(this.failure);
  }

  /** `SIGSTOP` and `SIGCONT` suspend the API server. After `SIGKILL` it is started again. */
  signal(signal: NodeJS.Signals): void {
    process.kill(this.pid, signal);
  }

  /** Ends both processes and removes their data. */
  async close(): Promise<void> {
    const ended = this.process.exitCode === null && once(this.process, 'exit');
    if (this.process.connected) this.process.disconnect();
    await ended;
  }
}
