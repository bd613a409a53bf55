// The systems that are compared with this one, for each benchmark. Those that cannot be had are left out with a message.
import { fileURLToPath } from 'node:url';
import { startEtcd } from './etcd.mjs';
import { startHazelcast } from './hazelcast.mjs';
import { freePorts, installPackages } from './install.mjs';
import { buildMemberlist } from './memberlist.mjs';
import { prepareMnesia } from './mnesia.mjs';
import { startJetStream, startNats } from './nats.mjs';
import { startRedis, startReplicatedRedis } from './redis.mjs';

const MOLECULER = fileURLToPath(new URL('../cluster/moleculer.mjs', import.meta.url));

/** Systems with a key-value store on three nodes. */
export const storePeers = (owned) =>
  available(owned, [
    { system: 'redis', title: 'Redis, WAIT 1', open: startReplicatedRedis },
    { system: 'etcd', title: 'etcd, in memory', open: startEtcd },
    { system: 'nats', title: 'NATS KV, in memory', open: startJetStream },
    { system: 'hazelcast', title: 'Hazelcast map', open: startHazelcast },
    { system: 'mnesia', title: 'Mnesia, transactions', open: prepareMnesia },
    { system: 'dirty', title: 'Mnesia, sync_dirty', open: prepareMnesia },
  ]);

/** Systems with conditional writes and locks. */
export const coordinationPeers = (owned) =>
  available(owned, [
    { system: 'redis', title: 'Redis, one server', open: startRedis },
    { system: 'etcd', title: 'etcd, three in memory', open: startEtcd },
    { system: 'hazelcast', title: 'Hazelcast CP, three', open: startHazelcast },
  ]);

/** Systems with messages. */
export const messagePeers = (owned) =>
  available(owned, [
    { system: 'moleculer', title: 'Moleculer, TCP', open: moleculerUrls },
    { system: 'nats', title: 'NATS core', open: startNats },
    { system: 'redis', title: 'Redis pub/sub', open: startRedis },
  ]);

/** Systems whose nodes find each other. `commands(size)` returns the command of each node by its index. */
export async function membershipPeers() {
  installPackages();
  const memberlist = buildMemberlist();
  return [
    ...(memberlist === undefined ? [] : [{ title: 'memberlist', commands: memberlist }]),
    { title: 'Moleculer', commands: moleculerCommands },
  ];
}

async function moleculerCommands(size) {
  const ports = await freePorts(size);
  const urls = ports.map((port, index) => `127.0.0.1:${port}/n${index}`);
  return (index) => ({ program: process.execPath, args: [MOLECULER, `n${index}`, ...urls] });
}

/** Moleculer needs no server. */
async function moleculerUrls() {
  const names = ['sender', 'one', 'two'];
  const ports = await freePorts(names.length);
  return names.map((name, index) => `127.0.0.1:${ports[index]}/${name}`).join();
}

async function available(owned, systems) {
  installPackages();
  const peers = [];
  for (const { system, title, open } of systems) {
    const server = await open(owned);
    if (server !== undefined) peers.push({ system, title, env: { BENCH_SERVER: server } });
  }
  return peers;
}
