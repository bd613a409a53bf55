// A node with group members that is controlled by the parent process. Each message { id, act, args } results
// in { id, result } or { id, error }. It checks that joined and left events alternate for each member.
import 'reflect-metadata';
import { createHash } from 'node:crypto';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterBus, ClusterEvents, ClusterModule, ClusterStore } from '@nest-cluster/core';

class GroupModule {}
Module({ imports: [ClusterModule.forRoot()] })(GroupModule);

const app = await NestFactory.createApplicationContext(GroupModule, { logger: ['error', 'warn', 'log'] });
app.enableShutdownHooks();
process.once('disconnect', () => void app.close().finally(() => process.exit(0)));
const bus = app.get(ClusterBus);
const cluster = app.get(Cluster);
const store = app.get(ClusterStore);

const present = new Map();
const history = { joined: 0, left: 0, heardAt: 0, broken: [] };
const events = app.get(ClusterEvents);
events.subscribe('groupJoined', ({ group, member, node }) => {
  history.joined++;
  history.heardAt = Date.now();
  if (present.has(member)) history.broken.push(`${member} joined ${group} twice`);
  present.set(member, node);
});
events.subscribe('groupLeft', ({ group, member }) => {
  history.left++;
  history.heardAt = Date.now();
  if (!present.delete(member)) history.broken.push(`${member} left ${group} and was not there`);
});

const leaves = [];
const acts = {
  state: () => ({ self: cluster.self.name, state: cluster.state, ready: store.ready }),
  /** Adds this number of members to a hundred rooms. */
  join(count) {
    for (let at = 0; at < count; at++)
      leaves.push(bus.join(`room:${at % 100}`, { user: `${cluster.self.name}-${at}` }));
  },
  joinOne: (group) => void leaves.push(bus.join(group)),
  /** Removes the most recent members. */
  leave(count) {
    for (const leave of leaves.splice(-count)) leave();
  },
  size: (group) => bus.members(group).length,
  /** Number of members that this node sees, and a hash of them. */
  members() {
    const seen = bus
      .groups()
      .flatMap((group) =>
        bus.members(group).map(({ id, node, metadata }) => JSON.stringify([group, id, node, metadata])),
      );
    return { size: seen.length, hash: createHash('sha256').update(seen.sort().join()).digest('hex') };
  },
  history: () => ({ ...history, present: present.size }),
  setForNode: (key, value) => store.set(key, value, { lifetime: 'node' }),
  get: (key) => store.get(key),
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
