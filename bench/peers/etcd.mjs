import { join } from 'node:path';
import { until } from '../processes.mjs';
import { freePorts, isOnPath, listens, memoryFolder, start } from './install.mjs';

/** Three members with their data in memory, or in this folder. */
export async function startEtcd(owned, folder) {
  return isOnPath('etcd') ? (await startMembers(owned, folder))[0].url : undefined;
}

/** Time from the kill of the leader until the other members know the next one, in milliseconds. */
export async function failOverEtcd(owned) {
  if (!isOnPath('etcd')) return undefined;
  const members = await startMembers(owned);
  const statusOf = async ({ url }) =>
    (await fetch(`${url}/v3/maintenance/status`, { method: 'POST', body: '{}' })).json();
  const follow = async (some, former) =>
    (await Promise.all(some.map(statusOf))).every(({ leader }) => leader !== undefined && leader !== former);
  await until(() => follow(members).catch(() => false));
  const all = await Promise.all(members.map(statusOf));
  const [{ child }] = members.splice(
    all.findIndex(({ header, leader }) => header.member_id === leader),
    1,
  );
  const begin = performance.now();
  child.kill('SIGKILL');
  await until(() => follow(members, all[0].leader));
  return performance.now() - begin;
}

async function startMembers(owned, folder = memoryFolder()) {
  const ports = await freePorts(6);
  const url = (index) => `http://127.0.0.1:${ports[index]}`;
  const members = [0, 1, 2].map((index) => `m${index}=${url(index + 3)}`).join();
  const started = [0, 1, 2].map((index) => {
    const args = {
      'data-dir': join(folder, `m${index}`),
      name: `m${index}`,
      'listen-client-urls': url(index),
      'advertise-client-urls': url(index),
      'listen-peer-urls': url(index + 3),
      'initial-advertise-peer-urls': url(index + 3),
      'initial-cluster': members,
      'log-level': 'error',
    };
    const list = Object.entries(args).flatMap(([name, value]) => [`--${name}`, value]);
    return { url: url(index), child: start(owned, 'etcd', list) };
  });
  await listens(ports[0]);
  return started;
}
