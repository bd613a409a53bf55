/**
 * Address and credentials for the API server: the pod's service account, or a kubeconfig file. The client
 * library reads them, so everything that `kubectl` supports works. It is loaded on demand.
 */
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, dirname } from 'node:path';
import type { KubeConfig } from '@kubernetes/client-node' with { 'resolution-mode': 'import' };
import { ClusterError, type Environment } from '@nest-cluster/core';
import { isRecord, messageOf, savedText, unquoted } from '@nest-cluster/core/internal';

type Client = typeof import('@kubernetes/client-node');

/** Reads the configuration. Called again when the server rejects the credentials or does not respond. */
export type LoadKubeConfig = () => KubeConfig | Promise<KubeConfig>;

/** Loaded once, even if that fails. */
let client: Promise<Client> | undefined;

/** The default: the files in `KUBECONFIG` if it is set, else the service account of the pod. */
export function kubeConfigFrom(env: Environment): LoadKubeConfig {
  return async () => {
    client ??= loadClient();
    const { KubeConfig } = await client;
    const files = unquoted(env['KUBECONFIG'] ?? '')
      .split(delimiter)
      .filter((file) => file !== '');
    if (files.length > 0) return mergedFiles(files, KubeConfig);
    if (!env['KUBERNETES_SERVICE_HOST']) {
      throw invalid(
        'no Kubernetes API is configured: this process does not run in a pod (KUBERNETES_SERVICE_HOST is not set), and KUBECONFIG names no file',
      );
    }
    const config = new KubeConfig();
    config.loadFromCluster();
    return config;
  };
}

/**
 * Merges like kubectl: the first current context and the first entry with a name are used. Missing files are
 * skipped.
 */
function mergedFiles(files: readonly string[], KubeConfig: Client['KubeConfig']): KubeConfig {
  const found = files.filter((file) => existsSync(file));
  if (found.length === 0) throw invalid(`KUBECONFIG names no existing file: ${files.join(', ')}`);
  const configs = found.map((file) => configIn(file, KubeConfig));
  const config = new KubeConfig();
  config.loadFromOptions({
    clusters: firstOfEach(configs.flatMap(({ clusters }) => clusters)),
    users: firstOfEach(configs.flatMap(({ users }) => users)),
    contexts: firstOfEach(configs.flatMap(({ contexts }) => contexts)),
    currentContext: configs.find(({ currentContext }) => currentContext)?.currentContext,
  });
  return config;
}

function configIn(file: string, KubeConfig: Client['KubeConfig']): KubeConfig {
  const config = new KubeConfig();
  const bytes = readFileSync(file);
  try {
    const text = savedText(bytes);
    // The client library rejects empty files.
    if (text.replace(/^[ \t]*#.*/gm, '').trim() === '') return config;
    config.loadFromString(text);
  } catch (error) {
    throw invalid(`the kubeconfig ${file} cannot be read: ${faultOf(error)}`);
  }
  config.makePathsAbsolute(dirname(file));
  return config;
}

/** The parser's message shows the lines around the fault, and its reason may quote a value. Both can contain a token. */
function faultOf(error: unknown): string {
  if (!isRecord(error) || typeof error['reason'] !== 'string') return messageOf(error);
  const line = isRecord(error['mark']) ? ` in line ${Number(error['mark']['line']) + 1}` : '';
  return error['reason'].replace(/["!:][^]*/, '').trimEnd() + line;
}

function firstOfEach<Entry extends { readonly name: string }>(entries: readonly Entry[]): readonly Entry[] {
  const byName = new Map<string, Entry>();
  for (const entry of entries) if (!byName.has(entry.name)) byName.set(entry.name, entry);
  return [...byName.values()];
}

async function loadClient(): Promise<Client> {
  try {
    return await import('@kubernetes/client-node');
  } catch (cause) {
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      '@kubernetes/client-node cannot be loaded: npm install @kubernetes/client-node',
      { cause },
    );
  }
}

function invalid(message: string): ClusterError {
  return new ClusterError('CLUSTER_OPTIONS_INVALID', message);
}
