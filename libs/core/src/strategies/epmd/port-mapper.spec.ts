import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { once } from 'node:events';
import { freePort } from '../../../../../scripts/free-port.js';
import { lookUp, names, register } from './epmd-client.js';
import { PortMapper } from './port-mapper.js';
import { until } from '../../support/until.fixture.js';
import type { HostPort } from '../../support/contact-point.js';

describe('PortMapper', () => {
  let address: HostPort;
  let mapper: PortMapper;
  const sockets: Socket[] = [];
  const extra = Buffer.from('{"any":"thing"}');

  const registered = async (name: string, port: number): Promise<Socket | undefined> => {
    const socket = await register(address, name, port, extra);
    if (socket) sockets.push(socket);
    return socket;
  };

  beforeEach(async () => {
    address = { host: '127.0.0.1', port: await freePort() };
    mapper = await PortMapper.listen(address.port, address.host);
  });

  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy();
    await mapper.close();
  });

  it('keeps a name as long as its connection is open', async () => {
    const shop = await registered('shop', 4001);
    await registered('bank', 4002);
    expect((await names(address)).toSorted()).toEqual(['bank', 'shop']);
    expect(await lookUp(address, 'shop')).toMatchObject({ name: 'shop', port: 4001, type: 72, extra });
    expect(await lookUp(address, 'nobody')).toBeUndefined();
    shop?.destroy();
    await until(async () => (await names(address)).length === 1);
    expect(await registered('shop', 4003)).toBeDefined();
  });

  it('registers a name for one node only', async () => {
    await registered('shop', 4001);
    expect(await registered('shop', 4002)).toBeUndefined();
    expect(await lookUp(address, 'shop')).toMatchObject({ port: 4001 });
  });

  it('closes connections with invalid data, and serves the others (W5)', async () => {
    await registered('shop', 4001);
    for (const rubbish of ['GET / HTTP/1.1\r\n\r\n', '\0\0', '\0\x01k', '\xff\xff\x78', '\0\x02x!']) {
      const socket = connect(address).on('error', () => undefined);
      socket.end(Buffer.from(rubbish, 'latin1'));
      socket.resume();
      await once(socket, 'close');
    }
    expect(await names(address)).toEqual(['shop']);
  });

  it('removes a registration if its connection sends more data', async () => {
    const socket = await registered('shop', 4001);
    socket?.write('more');
    await until(async () => (await names(address)).length === 0);
    expect(socket?.destroyed).toBe(true);
  });

  it('limits the number of names (W5)', async () => {
    // The system drops connections if it has to open all at once.
    for (let from = 0; from < 1_024; from += 64) {
      const some = Array.from({ length: 64 }, (_, n) => registered(`n${from + n}`, 4001));
      expect(await Promise.all(some)).not.toContain(undefined);
    }
    expect(await registered('one-more', 4001)).toBeUndefined();
    expect(await names(address)).toHaveLength(1_024);
  });

  it('exists once per port, and releases all resources', async () => {
    await expect(PortMapper.listen(address.port, address.host)).rejects.toThrow(/EADDRINUSE/);
    const socket = await registered('shop', 4001);
    await mapper.close();
    await until(() => Promise.resolve(socket?.destroyed === true));
    await expect(names(address)).rejects.toThrow(/ECONNREFUSED/);
  });
});
