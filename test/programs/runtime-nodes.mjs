// Two nodes in one process, for other runtimes than Node. Arguments: a port, a folder, and the names of certificates in it.
import 'reflect-metadata';
import { readFileSync } from 'node:fs';
import { NestFactory } from '@nestjs/core';
import { ClusterModule, ClusterStore, staticHosts } from '@nest-cluster/core';

const [first, folder, ...names] = process.argv.slice(2);
const read = (file) => readFileSync(`${folder}/${file}`, 'utf8');
const securityOf = (name) =>
  name === undefined
    ? { secret: 'the secret of this test only' }
    : { certificates: { ca: read('ca.crt'), cert: read(`${name}.crt`), key: read(`${name}.key`) } };
const ports = [Number(first), Number(first) + 2];
const hosts = ports.map((port) => `127.0.0.1:${port}`);

// In Bun, the clock of a thread starts with that thread. The workers start more than a lease after this one.
await new Promise((resolve) => setTimeout(resolve, 3_000));

const apps = await Promise.all(
  ports.map((port, index) => {
    const options = {
      name: `node-${port}`,
      bind: '127.0.0.1',
      port,
      size: ports.length,
      ...securityOf(names[index]),
    };
    const module = {
      module: class App {},
      imports: [ClusterModule.forRoot(staticHosts({ hosts }), options)],
    };
    return NestFactory.createApplicationContext(module, { logger: ['warn', 'error'], abortOnError: false });
  }),
);
const [one, other] = apps.map((app) => app.get(ClusterStore));
await Promise.all([one.whenReady(), other.whenReady()]);
await one.set('shared', 'yes', { ack: 'all' });
await other.set('decided', 'by a leader', { if: 'absent' });
console.log('shared:', other.peek('shared'));
await Promise.all(apps.map((app) => app.close()));
