/** A request is not lost because its connection came just before the shutdown closed the server, as in a reload of PM2 (N2). */
import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { NestFactory } from '@nestjs/core';
import { ClusterModule } from '@nest-cluster/core';
import { isolatedCluster } from '@nest-cluster/testing';

it('answers the first request of a connection that Express has accepted before it closed', async () => {
  const module = { module: class App {}, imports: [ClusterModule.forRoot(isolatedCluster())] };
  const app = await NestFactory.create(module, { logger: false });
  app.getHttpAdapter().get('/', (_, response) => response.send('answered'));
  const server = await app.listen(0, '127.0.0.1');
  const client = connect(server.address().port, '127.0.0.1');
  await once(server, 'connection');
  const close = server.close.bind(server);
  server.close = (done: () => void) => {
    client.write('GET / HTTP/1.1\r\nHost: shop\r\n\r\n');
    return close(done);
  };
  const [answer] = await Promise.all([text(client), app.close()]);
  expect(answer).toContain('answered');
});
