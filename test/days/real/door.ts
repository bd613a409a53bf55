/** Is loaded before a process that has a network of its own. It leads the port of `CLUSTER_ENGINE` to the socket file `DAYS_DOOR`. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';

const { CLUSTER_ENGINE: url = '', DAYS_DOOR: file = '' } = process.env;
const door = createServer({ noDelay: true }, (near) => pipeline(near, connect(file), near, () => undefined));
await once(door.listen(Number(new URL(url).port), '127.0.0.1'), 'listening');
