import * as fc from 'fast-check';
import type { GossipMessage } from './datagram.js';
import { DatagramSeal } from './datagram.js';
import { broadcastOf } from './interfaces.js';

const message: GossipMessage = {
  kind: 'ask',
  cluster: 'shop',
  incarnation: 'ab'.repeat(16),
  name: 'n1@here',
  host: 'fd00::2',
  port: 4001,
  sent: 1_700_000_000_000,
  counter: 1,
};
const sealed = new DatagramSeal('shop', ['secret']);
const open = new DatagramSeal('shop', []);

describe('a gossip datagram (W4, W5)', () => {
  it('survives sealing and opening, with and without a secret', () => {
    expect(sealed.open(sealed.seal(message))).toEqual({ message });
    expect(open.open(open.seal(message))).toEqual({ message });
  });

  it('differs each time, so equal queries cannot be recognized', () => {
    expect(sealed.seal(message).equals(sealed.seal(message))).toBe(false);
  });

  it('is rejected if a single bit differs, and never causes an exception', async () => {
    const genuine = sealed.seal(message);
    await fc.assert(
      fc.property(fc.nat(genuine.length * 8 - 1), (bit) => {
        const forged = Buffer.from(genuine);
        forged.writeUInt8(forged.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
        expect(sealed.open(forged)).toHaveProperty('reason');
      }),
    );
  });

  it('is rejected with a reason if it is random data', async () => {
    const header = open.seal(message).subarray(0, 33);
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 2_000 }), fc.boolean(), (bytes, withHeader) => {
        const datagram = withHeader ? Buffer.concat([header, bytes]) : Buffer.from(bytes);
        for (const seal of [open, sealed]) expect(seal.open(datagram)).toHaveProperty('reason');
      }),
    );
  });

  it.each([
    ['an invalid host', { host: 'evil host/..' }],
    ['an invalid port', { port: 0 }],
    ['an invalid incarnation', { incarnation: 'x' }],
    ['an overlong name', { name: 'n'.repeat(300) }],
    ['an invalid counter', { counter: -1 }],
  ])('is rejected for %s', (_, wrong) => {
    expect(open.open(open.seal({ ...message, ...wrong }))).toMatchObject({ reason: 'gossipInvalid' });
  });

  it('of another cluster is distinguished from one with another secret', () => {
    const otherSecret = new DatagramSeal('shop', ['other']);
    expect(sealed.open(new DatagramSeal('bank', ['secret']).seal(message))).toMatchObject({
      reason: 'gossipOtherCluster',
    });
    expect(sealed.open(otherSecret.seal(message))).toMatchObject({ reason: 'unknownKey' });
    expect(sealed.open(open.seal(message))).toMatchObject({ reason: 'unknownKey' });
    expect(open.open(sealed.seal(message))).toMatchObject({ reason: 'unknownKey' });
  });
});

describe('broadcastOf', () => {
  it('sets all host bits', () => {
    expect(broadcastOf('192.0.2.2', '255.255.255.0')).toBe('192.0.2.255');
    expect(broadcastOf('10.1.2.3', '255.240.0.0')).toBe('10.15.255.255');
    expect(broadcastOf('10.0.0.1', '255.255.255.255')).toBe('255.255.255.255');
  });
});

it('opens a datagram that the release of protocol 5 sealed', () => {
  const stored =
    'TkNMRwIcForbANII5LwlD00wrhGNeaCBlVia4uWPb2QAm7s90W69PfAziKOrhb/RXGdZ50FPTbCX9ByYA9YCH1sLSwOfuCpj' +
    'vF1sADMj6qLzQSspQoEAVLc6kBFC+22OH0fDa2XERKEBtPIe56wRyiFX4+X5LHV59pj/gNTFrjVtjIYOnu6Mfm46tps94nfz' +
    'Nt6c5y8Xo7YHckxBENsGeceBT/yesKzKagH7ZxO97q+QnBtRy8AUdlFWDlC92A==';
  const sender = { incarnation: 'a'.repeat(32), name: 'n', host: '10.0.0.1', port: 7 };
  expect(
    new DatagramSeal('orders', ['a passphrase of a release']).open(Buffer.from(stored, 'base64')),
  ).toEqual({ message: { kind: 'ask', cluster: 'orders', ...sender, sent: 8, counter: 9 } });
});
