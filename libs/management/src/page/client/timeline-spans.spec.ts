import { timelineOf } from './timeline-spans.js';

const event = (type: string, at: number, fields: object) => ({ type, at, teller: 'a', ...fields });
const node = (name: string) => ({ name, incarnation: `${name}1`, address: 'h:1' });

describe('the timeline of a cluster', () => {
  it('shows no leader after the end of its term, although a node has read its lease again', () => {
    const leader = { node: 'b', token: 1 };
    const events = [
      event('leaderChanged', 10, { previous: null, leader }),
      event('leadershipLost', 20, { token: 1 }),
      event('leaderChanged', 25, { previous: leader, leader: null }),
      event('leaderChanged', 60, { previous: null, leader }),
    ];
    expect(timelineOf({ since: 0, events }, 100).leaders).toEqual([{ from: 10, to: 20, what: 'b' }]);
  });

  it('shows how long each state and leader lasted', () => {
    const events = [
      event('stateChanged', 10, { previous: 'red', state: 'green' }),
      event('leaderChanged', 12, { previous: null, leader: { node: 'a', token: 1 } }),
      event('stateChanged', 50, { previous: 'green', state: 'yellow' }),
      event('leaderChanged', 50, { previous: { node: 'a', token: 1 }, leader: null }),
      event('leaderChanged', 60, { previous: null, leader: { node: 'b', token: 2 } }),
    ];
    expect(timelineOf({ since: 0, events }, 100)).toEqual({
      states: [
        { from: 0, to: 10, what: 'red' },
        { from: 10, to: 50, what: 'green' },
        { from: 50, to: 100, what: 'yellow' },
      ],
      leaders: [
        { from: 12, to: 50, what: 'a' },
        { from: 60, to: 100, what: 'b' },
      ],
      missing: [],
    });
  });

  it('shows failed nodes until they return, and no node that has left', () => {
    const events = [
      event('nodeDown', 10, { node: node('b'), reason: 'failed' }),
      event('nodeDown', 20, { node: node('c'), reason: 'left' }),
      event('nodeUp', 30, { node: node('b') }),
      event('nodeDown', 40, { node: node('b'), reason: 'failed' }),
    ];
    expect(timelineOf({ since: 0, events }, 100).missing).toEqual([
      { from: 10, to: 30, what: 'b' },
      { from: 40, to: 100, what: 'b' },
    ]);
  });

  it('shows a failed node until another one has replaced it', () => {
    const events = [
      event('nodeDown', 10, { node: node('b-1'), reason: 'failed' }),
      event('nodeUp', 30, { node: node('b-2') }),
      event('stateChanged', 31, { previous: 'yellow', state: 'green' }),
    ];
    expect(timelineOf({ since: 0, events }, 100).missing).toEqual([{ from: 10, to: 31, what: 'b-1' }]);
    const onEngine = { since: 0, events: events.slice(0, 2) };
    expect(timelineOf(onEngine, 100, ['b-1']).missing).toEqual([{ from: 10, to: 30, what: 'b-1' }]);
  });
});
