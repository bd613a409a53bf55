/** Real etcd servers: a single one, or a cluster. */
import { freePorts } from '../../support/free-port.js';
import { until } from '../../support/until.js';
import { describeWith, installedProgram, ServerProcess } from './server-process.js';

/** Undefined if etcd is not installed. */
export const ETCD = installedProgram('etcd', '/usr/local/kubebuilder/bin');
export const describeEtcd = describeWith('etcd', ETCD !== undefined);

export const urlOf = ({ port }: { readonly port: number }): string => `http://127.0.0.1:${port}`;

/** One server. `flags` are added to its command line. */
export async function startEtcd(...flags: readonly string[]): Promise<ServerProcess> {
  return await startMember('single', 'http://127.0.0.1:0', 'single=http://127.0.0.1:0', flags);
}

/** Servers that elect a leader among themselves. */
export async function startEtcdCluster(size: number): Promise<readonly ServerProcess[]> {
  const first = await freePorts(size, '127.0.0.1');
  const members = Array.from({ length: size }, (_, index) => ({
    name: `member-${index}`,
    peer: `http://127.0.0.1:${first + index}`,
  }));
  const cluster = members.map(({ name, peer }) => `${name}=${peer}`).join(',');
  return await Promise.all(members.map(({ name, peer }) => startMember(name, peer, cluster)));
}

/** A learner, and the server that it follows. */
export async function startEtcdWithLearner(): Promise<readonly ServerProcess[]> {
  const port = await freePorts(2, '127.0.0.1');
  const [one, other] = [urlOf({ port }), urlOf({ port: port + 1 })];
  const voter = await startMember('voter', one, `voter=${one}`);
  await until('the learner is added', () =>
    ask(urlOf(voter), '/v3/cluster/member/add', { peerURLs: [other], isLearner: true }),
  );
  const flags = ['--initial-cluster-state=existing'];
  return [await startMember('learner', other, `voter=${one},learner=${other}`, flags), voter];
}

/** Sends a request of an operator. Rejects with the text of an answer other than 200. */
export async function ask(url: string, path: string, body: object, token?: string): Promise<EtcdAnswer> {
  const response = await fetch(url + path, {
    method: 'POST',
    body: JSON.stringify(body),
    headers: token === undefined ? {} : { Authorization: token },
    signal: AbortSignal.timeout(5_000),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
  return JSON.parse(text) as EtcdAnswer;
}

export interface EtcdAnswer {
  readonly header: { readonly revision: string; readonly member_id: string };
  /** Of a status. */
  readonly leader?: string;
  /** Of an authentication. */
  readonly token?: string;
  readonly kvs?: readonly { readonly value: string; readonly lease?: string }[];
}

export const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function startMember(
  name: string,
  peer: string,
  cluster: string,
  flags: readonly string[] = [],
): Promise<ServerProcess> {
  if (ETCD === undefined) throw new Error('etcd is not installed');
  return await ServerProcess.start({
    program: ETCD,
    args: (port, folder) => [
      `--name=${name}`,
      `--data-dir=${folder}/data`,
      `--initial-cluster=${cluster}`,
      `--listen-client-urls=${urlOf({ port })}`,
      `--advertise-client-urls=${urlOf({ port })}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      ...flags,
    ],
    isReady: async (port) =>
      (await ask(urlOf({ port }), '/v3/kv/range', { key: base64('a'), serializable: name === 'learner' })) !==
      undefined,
  });
}
