import { selectOwnFrames, shortenMessage, shortenStack } from './stored-errors.js';

const long = (start: string, end: string) => `${start}${' code'.repeat(400)} ${end}`;

describe('a stored error', () => {
  it('keeps both ends of each message, also when it is shortened twice', () => {
    const text = [long('Invalid call', 'not unique'), 'pool closed', long('Failed query', 'ECONNRESET')].join(
      '; caused by: ',
    );
    const short = shortenMessage(shortenMessage(text, 1_000), 200);
    expect(short).toMatch(
      /^Invalid call.* … .*not unique; caused by: pool closed; caused by: Failed query.* … .*ECONNRESET$/,
    );
    expect(short).toHaveLength(200);
  });

  it.each(['😀'.repeat(500), 'a; caused by: '.repeat(500)])('stays whole text within its limit', (text) => {
    const short = shortenMessage(text, 200);
    expect([short.length <= 200, Buffer.from(short).toString()]).toEqual([true, short]);
  });

  it('keeps the frames of the application, and those of a cause that has none', () => {
    const library = '    at request (/app/node_modules/@prisma/client/runtime/client.js:121:6283)';
    const own = '    at async Reminders.send (/app/dist/reminders.js:34:5)';
    const node = '    at TCP.onStreamRead (node:internal/stream_base_commons:217:20)';
    const frames = [...Array<string>(8).fill(library), node, ...Array<string>(9).fill(own)];
    const stack = ['Error: one', ...frames, long('    caused by TypeError: ', 'two'), node].join('\n');
    expect(shortenStack(selectOwnFrames(stack), 220).split('\n')).toEqual([
      own,
      own,
      '    caused by TypeError',
      node,
    ]);
  });
});
