// The least that Node needs for a lease: a worker thread renews it over TLS, and the main thread shows that it makes progress.
import { connect, createServer } from 'node:tls';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';

const RENEW_MS = 375;
const BEAT_MS = 500;
const { CLUSTER_SECRET: secret, BENCH_LEADER: leaderPort } = process.env;

if (isMainThread) {
  const beat = new Float64Array(new SharedArrayBuffer(8));
  setInterval(() => (beat[0] = Date.now()), BEAT_MS);
  new Worker(new URL(import.meta.url), { workerData: beat }).once('message', (port) =>
    process.send({ port }),
  );
  process.once('disconnect', () => process.exit());
} else {
  const psk = Buffer.from(secret, 'hex');
  const tls = { ciphers: 'TLS_AES_128_GCM_SHA256', minVersion: 'TLSv1.3', ca: [] };
  const send = (socket) => Date.now() - workerData[0] < 60_000 && socket.write(Buffer.alloc(24));
  const prepared = (socket) => socket.setNoDelay().on('error', () => socket.destroy());
  if (leaderPort === undefined) {
    const followers = [];
    const server = createServer({ ...tls, pskCallback: () => psk }, (socket) =>
      followers.push(prepared(socket).resume()),
    );
    server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));
    setInterval(() => followers.forEach(send), RENEW_MS);
  } else {
    const options = {
      ...tls,
      pskCallback: () => ({ psk, identity: 'bench' }),
      checkServerIdentity: () => undefined,
    };
    const socket = connect(Number(leaderPort), '127.0.0.1', options, () => parentPort.postMessage(0));
    prepared(socket).on('data', () => send(socket));
  }
}
