/** A request is not lost because its connection came just before the shutdown closed the server, as in a reload of PM2 (N2). */
import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { NestFactory } from '@nestjs/core';
import { ClusterModule } from '@nest-cluster/core';
import { isolatedCluster } from '@nest-cluster/testing';
import { loopbackCertificate } from '@nest-cluster/testing/internal';

const HOST = '127.0.0.1';
const REQUEST = 'GET / HTTP/1.1\r\nHost: shop\r\n\r\n';

describe.each(['HTTP', 'HTTPS'])('Express with %s', (protocol) => {
  async function accept() {
    const httpsOptions = protocol === 'HTTPS' ? loopbackCertificate() : undefined;
    const module = { module: class App {}, imports: [ClusterModule.forRoot(isolatedCluster())] };
    const app = await NestFactory.create(module, { logger: false, httpsOptions });
    app.getHttpAdapter().get('/', (_, response) => response.send('answered'));
    const server = await app.listen(0, HOST);
    const { port } = server.address();
    const client = httpsOptions ? connectTls(port, HOST, { ca: httpsOptions.cert }) : connect(port, HOST);
    await once(server, httpsOptions ? 'secureConnection' : 'connection');
    return { app, server, client };
  }

  it('answers the first request of a connection that it has accepted before it closed', async () => {
    const { app, server, client } = await accept();
    const close = server.close.bind(server);
    server.close = (done: () => void) => {
      client.write(REQUEST);
      return close(done);
    };
    const [answer] = await Promise.all([text(client), app.close()]);
    expect(answer).toContain('answered');
  });

  it('ends such a connection if no request comes', async () => {
    const { app, client } = await accept();
    const [answer] = await Promise.all([text(client), app.close()]);
    expect(answer).toBe('');
  });

  it('ends a connection at once whose requests are answered', async () => {
    const { app, server, client } = await accept();
    const requested = once(server, 'request');
    client.write(REQUEST);
    const [[{ socket }]] = await Promise.all([requested, once(client, 'data')]);
    server.closeIdleConnections();
    expect(socket.destroyed).toBe(true);
    await app.close();
  });
});
