// Counts the calls of calling-node.mjs. It has its own process, because the start of a node blocks that of the test.
import { once } from 'node:events';
import { createServer } from 'node:http';

const EXPORT_MS = 300;
const counts = { arrivals: [], starts: [], failures: [], open: 0, mostOpen: 0 };

const server = createServer(({ url }, response) => {
  const [, kind, detail] = url.split('/');
  if (kind === 'paced') {
    counts.arrivals.push(Date.now());
    counts.starts.push(Number(detail));
  }
  if (kind === 'failed') counts.failures.push(detail);
  if (kind !== 'export') return void response.end();
  counts.mostOpen = Math.max(counts.mostOpen, ++counts.open);
  setTimeout(() => {
    counts.open--;
    response.end();
  }, EXPORT_MS);
}).listen(0, '127.0.0.1');
await once(server, 'listening');

process.once('disconnect', () => process.exit(0));
process.on('message', ({ id, act }) =>
  process.send({ id, result: act === 'port' ? server.address().port : counts }),
);
