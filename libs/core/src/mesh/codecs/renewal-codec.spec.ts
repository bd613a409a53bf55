import type { Incarnation, Message } from '@nest-cluster/protocol';
import { RenewalCodec } from './renewal-codec.js';

const ballot = { counter: 3, proposer: 'ab'.repeat(16) as Incarnation };
const accept = (round: number, token = 7): Message => ({
  type: 'accept',
  ballot,
  round,
  token,
  leaseMs: 1_500,
  leading: true,
});
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** The frames of a request and of its answer, if the voter could read it. */
function renew(
  leader: RenewalCodec,
  voter: RenewalCodec,
  message: Message,
  request = leader.encode(message),
): string[] {
  const read = voter.decode(request);
  if (read === 'outdated') return [];
  expect(read).toEqual(message);
  if (read?.type !== 'accept') return [];
  const accepted: Message = { type: 'accepted', ballot: read.ballot, round: read.round };
  const answer = voter.encode(accepted);
  expect([accepted, 'outdated']).toContainEqual(leader.decode(answer));
  return [request, answer].map(hex);
}

function linked(protocol: number): [RenewalCodec, RenewalCodec] {
  const [leader, voter] = [new RenewalCodec(protocol), new RenewalCodec(protocol)];
  renew(leader, voter, accept(4));
  return [leader, voter];
}

describe('renewals on a link', () => {
  it('are these bytes in version 6', () => {
    expect(renew(...linked(6), accept(5))).toEqual(['800401', '810401']);
  });

  it('are whole again after one was not accepted', () => {
    const [[leader], forgetful] = [linked(6), new RenewalCodec(6)];
    expect([5, 6].map((round) => renew(leader, forgetful, accept(round)).length)).toEqual([0, 2]);
  });

  it('are never read as another message, although frames are lost, repeated and late (L4)', () => {
    const [leader, voter] = linked(6);
    let state = 1;
    const random = (): number => (state = (state * 75) % 65_537) / 65_537;
    const sent: [Message, Uint8Array][] = [];
    for (let round = 5; round < 300; round++) {
      const message = accept(round, Math.floor(round / 6));
      sent.push([message, leader.encode(message)]);
      for (const each of sent.slice(-5)) if (random() < 0.6) renew(leader, voter, ...each);
    }
    expect(sent.filter(([, frame]) => frame[0] === 0x80).length).toBeGreaterThan(50);
  });

  it.each(['80', '8004', '80040100'])('reject the frame %s (W5)', (frame) => {
    expect(linked(6)[1].decode(Buffer.from(frame, 'hex'))).toBeUndefined();
  });
});
