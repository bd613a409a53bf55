import { broadcastFromJson, broadcastToJson } from './json-broadcast.js';

const at = { path: '/socket.io', port: '80#0', ports: ['80#0'], namespace: '/shop' };
const opts = { rooms: new Set(['a']), except: new Set(['b']), flags: { volatile: true } };
const packetOf = (value: unknown) => ({ type: 2, data: ['order', value] });
const circle: unknown[] = [];
circle.push(circle);

it('keeps the address, the rooms, and what clients get', () => {
  const text = broadcastToJson(at, packetOf({ at: new Date(0), name: '€', gone: undefined }), opts);
  const packet = packetOf({ at: '1970-01-01T00:00:00.000Z', name: '€' });
  expect(broadcastFromJson(text ?? '')).toEqual({ at, call: { type: 'broadcast', packet, opts } });
});

it.each<[string, unknown]>([
  ['a buffer', { deep: [Buffer.of(1)] }],
  ['an array of bytes', Uint8Array.of(1)],
  ['an ArrayBuffer', new ArrayBuffer(1)],
  ['bytes behind toJSON()', { toJSON: () => Buffer.of(1) }],
  ['a circular reference', circle],
  ['a long text', '"'.repeat(10_000)],
])('leaves an event with %s to the bus', (_, value) => {
  expect(broadcastToJson(at, packetOf(value), opts)).toBeUndefined();
});
