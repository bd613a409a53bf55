/** Kubeconfig files for tests, and requests with their credentials. */
import { chmod, writeFile } from 'node:fs/promises';
import { request } from 'node:https';
import { join } from 'node:path';
import { KubeConfig, type Cluster } from '@kubernetes/client-node';
import type { LoadKubeConfig } from '@nest-cluster/kubernetes';

export interface ApiObject {
  readonly metadata: {
    readonly resourceVersion: string;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly spec?: Readonly<Record<string, unknown>>;
  readonly kind?: string;
  /** In a list. */
  readonly items?: readonly unknown[];
  /** In an error response. */
  readonly reason?: string;
  readonly message?: string;
}

/** Returns the status, and the object if there is one. */
export type Send = (
  method: string,
  path: string,
  body?: object,
) => Promise<{ readonly status: number; readonly object: ApiObject }>;

export function load(file: string): LoadKubeConfig {
  return () => {
    const config = new KubeConfig();
    config.loadFromFile(file);
    return config;
  };
}

/** Credentials in files, like those of a pod: the token can be replaced at any time. */
export interface PodAccess {
  readonly kubeConfigFile: string;
  readonly kubeConfig: LoadKubeConfig;
  setToken(token: string): Promise<void>;
}

export async function podAccess(
  folder: string,
  cluster: Omit<Cluster, 'name' | 'skipTLSVerify'>,
  namespace: string,
  token: string,
): Promise<PodAccess> {
  const tokenFile = join(folder, `token-of-${namespace}`);
  const kubeConfigFile = join(folder, `config-of-${namespace}`);
  const setToken = (next: string): Promise<void> => writeFile(tokenFile, next);
  await setToken(token);
  const config = new KubeConfig();
  config.loadFromOptions({
    clusters: [{ ...cluster, name: 'test', skipTLSVerify: false }],
    users: [{ name: 'pod', authProvider: { name: 'tokenFile', config: { tokenFile } } }],
    contexts: [{ name: 'test', cluster: 'test', user: 'pod', namespace }],
    currentContext: 'test',
  });
  await writeFile(kubeConfigFile, config.exportConfig());
  await chmod(kubeConfigFile, 0o600);
  return { kubeConfigFile, kubeConfig: load(kubeConfigFile), setToken };
}

export function sender(kubeConfig: LoadKubeConfig): Send {
  return async (method, path, body) => {
    const config = await kubeConfig();
    const text = body === undefined ? '' : JSON.stringify(body);
    // Node sends no length with a DELETE on its own, and servers then ignore its body.
    const type = method === 'PATCH' ? 'application/json-patch+json' : 'application/json';
    const headers = { 'content-type': type, 'content-length': Buffer.byteLength(text) };
    const options = { method, headers };
    await config.applyToHTTPSOptions(options);
    return await new Promise((resolve, reject) => {
      const sent = request(new URL(path, config.getCurrentCluster()?.server), options, (response) => {
        let answer = '';
        response.on('data', (chunk) => (answer += String(chunk)));
        response.on('end', () => resolve({ status: response.statusCode ?? 0, object: read(answer) }));
      });
      sent.once('error', reject).end(text);
    });
  };
}

/** The items of a watch are its events. Health checks respond with plain text. */
function read(text: string): ApiObject {
  if (text.startsWith('{"type"'))
    return {
      metadata: NO_VERSION,
      items: text
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as unknown),
    };
  return text.startsWith('{') ? (JSON.parse(text) as ApiObject) : { metadata: NO_VERSION, message: text };
}

const NO_VERSION = { resourceVersion: '' };
