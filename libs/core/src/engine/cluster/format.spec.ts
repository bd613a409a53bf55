import { lockRegisterOf, type Incarnation } from '@nest-cluster/protocol';
import {
  decodeGate,
  decodeLock,
  decodeMembers,
  decodePacket,
  decodeWake,
  encodeEntry,
  encodePacket,
  encodeWake,
  PACKET_HEADER_MAX,
  storedKeyOf,
  type Decode,
} from './format.js';

// Engines hold these texts. Add those of a new format, and never change these.
const FORMAT_1 = {
  member:
    '[1,{"type":"member","node":{"name":"a","address":"host:0","priority":0,"incarnation":"0f1e","dataPort":0,"startedAt":1893456020000,"protocol":7},' +
    '"sessionMs":10000,"hasLeft":false,"version":33,"sum":65,"page":{"index":0,"version":32,"entries":[["topic:news","n"]]}}]',
  page: '[1,{"type":"page","owner":"0f1e","page":{"index":1,"version":33,"entries":[["topic:prices","n"]]}}]',
  grant:
    '[1,{"name":"lock:a","owner":{"node":"0f1e","value":"n","ttlMs":10000,"stamp":1,"token":{"offset":1893456020000000},"grantedAt":1893456030000,"renewedAt":1893456030000,"isReleased":false},"queue":[]}]',
  renewal:
    '[1,{"name":"lock:a","owner":{"node":"0f1e","value":"n","ttlMs":10000,"stamp":2,"token":1893456020000002,"grantedAt":1893456030000,"renewedAt":1893456030000,"isReleased":false},"queue":[["2d3c",4]]}]',
  gate: '[1,{"era":"server 0","offset":1893456020000000}]',
  packet: '[1,"whole","0f1e",9,33,4,[["2d3c",2]],[1,0]]|AQID',
};

describe('the format of data in an engine', () => {
  it.each<[keyof typeof FORMAT_1, Decode<object>]>([
    ['member', decodeMembers],
    ['page', decodeMembers],
    ['grant', decodeLock],
    ['renewal', decodeLock],
    ['gate', decodeGate],
  ])('reads and writes a stored %s', (name, decode) => {
    expect(Buffer.from(encodeEntry(decode(Buffer.from(FORMAT_1[name])))).toString()).toBe(FORMAT_1[name]);
  });

  it('keeps the token of a grant through its renewal', () => {
    const tokenOf = (text: string, revision: number) =>
      lockRegisterOf({ content: decodeLock(Buffer.from(text)), revision })?.revision;
    expect([tokenOf(FORMAT_1.grant, 2), tokenOf(FORMAT_1.renewal, 9)]).toEqual([
      1893456020000002, 1893456020000002,
    ]);
  });

  it('reads and writes a stored packet', () => {
    const packet = decodePacket(FORMAT_1.packet);
    expect(packet).toEqual({
      kind: 'whole',
      from: '0f1e',
      serial: 9,
      version: 33,
      shared: 4,
      direct: [['2d3c', 2]],
      start: [1, 0],
      body: 'AQID',
    });
    expect(encodePacket(packet)).toBe(FORMAT_1.packet);
  });

  it('has room for the largest header', () => {
    const [from, most] = ['f'.repeat(32) as Incarnation, Number.MAX_SAFE_INTEGER];
    const direct = Array.from({ length: 8 }, () => [from, most] as const);
    const text = encodePacket({
      kind: 'middle',
      from,
      serial: most,
      version: most,
      shared: most,
      direct,
      start: [most, most],
      news: [most, ...direct.map(() => most)],
      body: '',
    });
    expect(text.length).toBeLessThan(PACKET_HEADER_MAX);
  });

  it('hashes only keys that are too long for an engine', () => {
    expect(storedKeyOf('a'.repeat(512))).toHaveLength(512);
    expect(storedKeyOf('a'.repeat(513))).toBe(
      'sha256:02425c0f5b0dabf3d2b9115f3f7723a02ad8bcfb1534a0d231614fd42b8188f6',
    );
  });

  it.each([
    ['[2,{}]', 'update nest-cluster'],
    ['[1,{"name":"lock:a"}]', 'not written by nest-cluster'],
    ['text', 'not written by nest-cluster'],
  ])('refuses %s', (text, message) => {
    expect(() => decodeLock(Buffer.from(text))).toThrow(message);
  });
});

it.each([
  ['bG9jazph', undefined],
  ['bG9jazph.7.12.9', { calls: [7, 9], lastId: 12 }],
  ['bG9jazph.-.12', { calls: [], lastId: 12 }],
])('keeps the body %s of a packet about a lock', (body, wish) => {
  expect([encodeWake('lock:a', wish), decodeWake(body)]).toEqual([body, { key: 'lock:a', wish }]);
});

it('reads the wish of a node of 0.2, which names one call and withdraws none', () => {
  expect(decodeWake('bG9jazph.7')).toEqual({ key: 'lock:a', wish: { calls: [7], lastId: 0 } });
});
