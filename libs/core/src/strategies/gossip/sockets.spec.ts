/** The answers of Windows are those of Microsoft's documentation, and those of macOS come from the source of its kernel. */
import { Socket } from 'node:dgram';
import { GossipSockets } from './sockets.js';

const SETTINGS = {
  port: 0,
  multicastAddress: '230.1.1.251',
  interfaces: ['127.0.0.1'],
  ttl: 0,
  broadcastOnly: false,
};
const refuseWith = (code: string) => (): never => {
  throw Object.assign(new Error(`addMembership ${code}`), { code });
};

let sockets: GossipSockets;
let join: jest.SpyInstance;

beforeEach(() => {
  sockets = new GossipSockets(SETTINGS, true, () => undefined);
  join = jest.spyOn(Socket.prototype, 'addMembership');
});

afterEach(() => {
  sockets.close();
  jest.restoreAllMocks();
});

it.each([
  ['Linux and macOS', 'EADDRINUSE'],
  ['Windows', 'EADDRNOTAVAIL'],
])('keeps an interface whose second join is refused as on %s', async (_, code) => {
  join.mockReturnValueOnce(undefined).mockImplementation(refuseWith(code));
  for (let round = 0; round < 3; round++) expect(await sockets.refresh()).toBeUndefined();
  expect(join).toHaveBeenCalledTimes(3);
});

it.each([
  ['Linux', 'ENODEV'],
  ['Windows and macOS', 'EADDRNOTAVAIL'],
])('reports a first join that is refused as on %s, until it succeeds', async (_, code) => {
  join.mockImplementation(refuseWith(code));
  for (let round = 0; round < 2; round++) await expect(sockets.refresh()).rejects.toThrow(code);
  join.mockReturnValue(undefined);
  expect(await sockets.refresh()).toBeUndefined();
});
