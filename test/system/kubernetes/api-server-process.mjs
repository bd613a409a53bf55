/**
 * Runs etcd and a Kubernetes API server on loopback for the process that has started this one. Ends them and
 * removes their folder as soon as that process disconnects, even if it was killed. Restarts an API server that
 * was killed, and reports its process id.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const [binaries, folder, firstPort] = process.argv.slice(2);
const [port, clientPort, peerPort] = [0, 1, 2].map((offset) => Number(firstPort) + offset);
const file = (name) => join(folder, name);
const running = new Map();
let isClosing = false;

function start(name, settings) {
  const log = openSync(file(`${name}.log`), 'a');
  const args = Object.entries(settings).map(([option, value]) => `--${option}=${value}`);
  const child = spawn(join(binaries, name), args, { stdio: ['ignore', log, log] });
  running.set(name, child);
  child.once('exit', (code, signal) => {
    if (isClosing) return;
    if (signal !== null) return start(name, settings);
    process.send({
      failure: `${name} ended with ${code}: ${readFileSync(file(`${name}.log`))
        .toString()
        .slice(-2_000)}`,
    });
    void close();
  });
  if (name === 'kube-apiserver') process.send({ pid: child.pid });
}

async function close() {
  if (isClosing) return;
  isClosing = true;
  for (const child of running.values()) {
    const ended = child.exitCode === null && child.signalCode === null && once(child, 'exit');
    child.kill('SIGKILL');
    await ended;
  }
  rmSync(folder, { recursive: true, force: true });
  process.exit();
}

for (const event of ['disconnect', 'SIGINT', 'SIGTERM']) process.on(event, close);

const clients = `http://127.0.0.1:${clientPort}`;
const peers = `http://127.0.0.1:${peerPort}`;
start('etcd', {
  'data-dir': file('etcd'),
  'unsafe-no-fsync': true,
  'listen-client-urls': clients,
  'advertise-client-urls': clients,
  'listen-peer-urls': peers,
  'initial-advertise-peer-urls': peers,
  'initial-cluster': `default=${peers}`,
});
start('kube-apiserver', {
  'etcd-servers': clients,
  'bind-address': '127.0.0.1',
  'advertise-address': '127.0.0.1',
  'endpoint-reconciler-type': 'none',
  'secure-port': port,
  'service-cluster-ip-range': '10.96.0.0/16',
  'tls-cert-file': file('server.pem'),
  'tls-private-key-file': file('server.key'),
  'service-account-issuer': 'https://kubernetes.test',
  'service-account-key-file': file('accounts.pem'),
  'service-account-signing-key-file': file('accounts.key'),
  'token-auth-file': file('tokens'),
  'authorization-mode': 'RBAC',
  // Without a controller manager, namespaces get no service account for pods.
  'disable-admission-plugins': 'ServiceAccount',
});
