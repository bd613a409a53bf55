/** Two nodes of 0.2.0 have sent these packets through PostgreSQL. Never change the file. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { joinParts } from '../../codecs/value-encoder.js';
import { readBusFrame } from '../../codecs/bus-reader.js';
import { StoreValue } from '../../codecs/store-value.js';
import { decodePacket } from './format.js';

it('opens the messages of 0.2.0 whole, also one in several packets', () => {
  const lines = readFileSync(join(__dirname, 'packets-0.2.0.txt'), 'utf8').trim().split('\n');
  const messages: unknown[] = [];
  let frame = '';
  for (const { kind, body } of lines.map(decodePacket)) {
    frame += body;
    if (kind === 'first' || kind === 'middle') continue;
    const isValid = readBusFrame(Buffer.from(frame, 'base64'), (message) =>
      messages.push({
        ...message,
        body: 'body' in message && new StoreValue(joinParts(message.body)).copy(),
      }),
    );
    expect(isValid).toBe(true);
    frame = '';
  }
  expect(messages).toMatchObject([
    {
      type: 'message',
      topic: 'prices',
      body: { name: 'żółw', at: new Date(86_400_000), list: [1, null, true] },
    },
    { type: 'message', topic: 'prices', body: 'x'.repeat(12_000) },
    { type: 'request', topic: 'prices', body: { seat: 7 } },
    { type: 'answer', body: 7 },
  ]);
});
