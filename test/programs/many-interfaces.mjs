// Prints on how many interfaces gossip receives its own datagrams. Run it in a network namespace of its own.
import { execFileSync } from 'node:child_process';

const { GossipSockets } = await import(
  new URL('../../libs/core/dist/strategies/gossip/sockets.js', import.meta.url).href
);
const count = Number(process.argv[2]);
const ip = (...args) => execFileSync('ip', args);
for (let at = 1; at <= count; at++) {
  ip('link', 'add', `more${at}`, 'type', 'bridge');
  ip('addr', 'add', `10.78.${at}.1/24`, 'dev', `more${at}`);
  ip('link', 'set', `more${at}`, 'up');
}

const heard = new Set();
const settings = { port: 45892, multicastAddress: '239.1.2.3', interfaces: [], broadcastOnly: false, ttl: 1 };
const sockets = new GossipSockets(settings, false, (_datagram, source) => heard.add(source));
const trouble = await sockets.refresh();
const end = Date.now() + 10_000;
while (heard.size < count && Date.now() < end) {
  sockets.send(() => Buffer.from('x'));
  await new Promise((resolve) => setTimeout(resolve, 50));
}
sockets.close();
console.log(JSON.stringify({ heard: heard.size, trouble }));
