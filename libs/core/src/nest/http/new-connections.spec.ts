import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { connect, type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { loopbackCertificate } from '@nest-cluster/testing/internal';
import type { Runtime } from '../../ports/runtime.js';
import { spareNewConnections } from './new-connections.js';

const HOST = '127.0.0.1';

describe.each(['HTTP', 'HTTPS'])('a server for %s that closes (N2)', (protocol) => {
  async function accept() {
    const { key, cert } = loopbackCertificate();
    const isPlain = protocol === 'HTTP';
    const server = isPlain ? createHttpServer() : createHttpsServer({ key, cert });
    server.on('request', (_, response) => response.end('answered'));
    const timers: (() => void)[] = [];
    const background = (_: number, act: () => void) => timers.push(act);
    spareNewConnections(server, { background } as unknown as Runtime);
    await once(server.listen(0, HOST), 'listening');
    const { port } = server.address() as AddressInfo;
    const client = isPlain ? connect(port, HOST) : connectTls(port, HOST, { ca: cert });
    await once(server, isPlain ? 'connection' : 'secureConnection');
    return { server, client, timers };
  }

  it('answers the first request of a connection that it has accepted', async () => {
    const { server, client } = await accept();
    server.close();
    client.write('GET / HTTP/1.1\r\nHost: shop\r\nConnection: close\r\n\r\n');
    expect(await text(client)).toContain('answered');
  });

  it('ends such a connection later if no request comes', async () => {
    const { server, client, timers } = await accept();
    server.close();
    timers[0]!();
    expect(await text(client)).toBe('');
  });

  it('ends a connection at once whose requests are answered', async () => {
    const { server, client, timers } = await accept();
    client.write('GET / HTTP/1.1\r\nHost: shop\r\n\r\n');
    await once(client, 'data');
    await once(server.close(), 'close');
    expect(timers).toEqual([]);
  });
});
