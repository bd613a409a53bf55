/** The stored records of listeners open whole. Never change these bytes. */
import { StoreValue } from '../codecs/store-value.js';
import { NO_ATTEMPTS, readAttempts } from './attempt-record.js';
import { readPosition } from './positions.js';

const POSITION = 'bwNzBHVwVG9ppBBzBGRvbmVhAXMLbXExSngwWnI5YVFzDGhhc0VwaGVtZXJhbHQ=';
const ATTEMPTS =
  'bwNzB3J1bm5pbmdvAnMEdGVybXMBYnMFY2FsbHNhAWECcwdraXRlbToycwQxMDQ0cwhmaW5pc2hlZGEBYQJzB2tpdGVtOjFzBDEwNDNzCHN1c3BlY3RzYQFvBXMHc3ViamVjdHMHa2l0ZW06MnMHdmVyc2lvbnMEMTA0NHMFdGVybXNhAXMBYXMCYXRpgNCtrJtucwVzdGF0ZXMEb3Blbg==';

const open = (base64: string): unknown =>
  new StoreValue(Buffer.from(base64, 'base64').toString('latin1')).copy();

it('L11: opens a stored position', () => {
  expect(readPosition(open(POSITION))).toEqual({ upTo: 1042, done: ['mq1Jx0Zr9aQ'], hasEphemeral: true });
});

it('L19: opens stored attempts', () => {
  expect(readAttempts(open(ATTEMPTS))).toEqual({
    running: { term: 'b', calls: [['kitem:2', '1044']] },
    finished: [['kitem:1', '1043']],
    suspects: [{ subject: 'kitem:2', version: '1044', terms: ['a'], at: 1_893_456_000_000, state: 'open' }],
  });
});

it.each([undefined, null, { upTo: '1', running: 1 }])('takes %j for no record', (value) => {
  expect([readPosition(value), readAttempts(value)]).toEqual([undefined, NO_ATTEMPTS]);
});
