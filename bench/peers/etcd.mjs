import { join } from 'node:path';
import { SERVER_ENV } from '../../scripts/engines.ts';
import { freePorts, isOnPath, listens, memoryFolder, start } from './install.mjs';

/** How the log of a member names itself and its leader. */
const LEADER_LINE = /raft\.node: (\w+) (?:elected leader|changed leader from \w+ to|(lost) leader) (\w+)/;

/** Three members with their data in memory, or in this folder. */
export async function startEtcd(owned, folder) {
  if (!isOnPath('etcd')) return undefined;
  const ports = await freePorts(6);
  const argsOf = describeMembers(ports, folder);
  for (const index of [0, 1, 2]) start(owned, 'etcd', [...argsOf(index), '--log-level=error']);
  await listens(ports[0]);
  return `http://127.0.0.1:${ports[0]}`;
}

/**
 * Returns the command of each member of a `Group` by its index. The group reads the log, because polling would add to the idle cost.
 *
 * @type {(size: number) => Promise<(index: number) => import('../cluster/group.mjs').Command>}
 */
export async function etcdCommands(size) {
  const argsOf = describeMembers(await freePorts(2 * size));
  return (index) => ({
    program: 'etcd',
    args: [...argsOf(index), '--logger=zap', '--log-outputs=stdout'],
    env: SERVER_ENV,
    readLine(line) {
      const [isNews, name, hasLost, leader] = LEADER_LINE.exec(line) ?? [];
      return isNews ? { name, leader: hasLost ? 'none' : leader } : {};
    },
  });
}

/**
 * The first half of the ports is for clients. Returns the arguments of each member by its index.
 *
 * @type {(ports: number[], folder?: string) => (index: number) => string[]}
 */
function describeMembers(ports, folder = memoryFolder()) {
  const urls = ports.map((port) => `http://127.0.0.1:${port}`);
  const peerUrls = urls.slice(urls.length / 2);
  return (index) => [
    `--data-dir=${join(folder, `m${index}`)}`,
    `--name=m${index}`,
    `--listen-client-urls=${urls[index]}`,
    `--advertise-client-urls=${urls[index]}`,
    `--listen-peer-urls=${peerUrls[index]}`,
    `--initial-advertise-peer-urls=${peerUrls[index]}`,
    `--initial-cluster=${peerUrls.map((url, at) => `m${at}=${url}`).join()}`,
  ];
}
