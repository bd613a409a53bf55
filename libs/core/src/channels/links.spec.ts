import type { Incarnation, NodeInfo } from '@nest-cluster/protocol';
import { NODE_RUNTIME } from '../support/runtime.js';
import type { Transport, TransportListener } from '../backend/transport.js';
import { CHANNELS, LINK_FRAMES } from '../codecs/channels.js';
import { Links, type ChannelListener } from './links.js';
import { MachineChannel } from './machine-channel.js';

const peer = { name: 'b', incarnation: 'b'.repeat(32) } as unknown as NodeInfo;
const { incarnation } = peer;

/** A transport whose backlog the test controls. */
function setUp() {
  const sent: string[] = [];
  const state = { backlog: 0 };
  let started: TransportListener | undefined;
  const transport: Transport = {
    listen: () => Promise.resolve({ port: 1 }),
    start: (_self, listener) => void (started = listener),
    dial: () => undefined,
    send: (_to, frame) => {
      sent.push(`${frame[0]}:${frame.length}`);
      state.backlog += frame.length;
    },
    closeLink: () => void sent.push('closed'),
    backlog: () => state.backlog,
    counters: () => ({ bytesIn: 0, bytesOut: 0, links: [] }),
    close: () => Promise.resolve(),
  };
  const rejected: string[] = [];
  const links = new Links(
    transport,
    { rejected: (reason) => void rejected.push(reason), unreachable: () => undefined },
    NODE_RUNTIME,
  );
  const calls: string[] = [];
  const listener = (name: string): ChannelListener => ({
    opened: () => void calls.push(`${name} opened`),
    closed: () => void calls.push(`${name} closed`),
    frame: (_from: Incarnation, frame) => calls.push(`${name} ${frame[0]}`) > 0,
    drained: () => void calls.push(`${name} drained`),
  });
  const store = links.channel('store', listener('store'));
  const bus = links.channel('bus', listener('bus'));
  links.start({ ...peer, protocol: 6 });
  const listening = (): TransportListener => {
    if (started === undefined) throw new Error('not started');
    return started;
  };
  listening().opened(peer);
  return { links, store, bus, transportListener: listening(), sent, heard: calls, rejected, state };
}

function frame(first: number, bytes: number): Uint8Array {
  const made = new Uint8Array(bytes);
  made[0] = first;
  return made;
}

describe('Links', () => {
  it('routes frames to channels by their first byte', () => {
    const { links, transportListener, heard, rejected } = setUp();
    transportListener.frame(incarnation, frame(CHANNELS.store + 3, 1));
    transportListener.frame(incarnation, frame(CHANNELS.bus + 3, 1));
    expect(heard).toEqual(['store opened', 'bus opened', 'store 3', 'bus 67']);
    transportListener.frame(incarnation, frame(CHANNELS.ephemeral, 1));
    transportListener.frame(incarnation, frame(255, 1));
    transportListener.frame(incarnation, new Uint8Array());
    expect(rejected).toEqual(['frameInvalid', 'frameInvalid', 'frameInvalid']);
    links.end();
  });

  it('shares the link between channels by bytes when a peer reads slowly', () => {
    const { links, store, bus, transportListener, sent, heard, state } = setUp();
    state.backlog = 1e9;
    for (let n = 0; n < 3; n++) bus.send(incarnation, frame(64, 100_000));
    for (let n = 0; n < 3; n++) store.send(incarnation, frame(0, 50_000));
    expect(sent).toEqual([]);
    expect(bus.backlog(incarnation) - store.backlog(incarnation)).toBe(150_000);
    state.backlog = 0;
    transportListener.drained?.(incarnation);
    expect(sent).toEqual(['64:100000', '0:50000', '0:50000', '64:100000']);
    expect(heard.slice(2)).toEqual([]);
    state.backlog = 0;
    transportListener.drained?.(incarnation);
    expect(sent.slice(4)).toEqual(['0:50000', '64:100000']);
    expect(heard.slice(2)).toEqual(['store drained', 'bus drained']);
    links.end();
  });

  it('closes a link that has opened after its end, when the peer asks for an answer', () => {
    const { links, transportListener, sent } = setUp();
    links.end();
    transportListener.closed(incarnation);
    transportListener.opened(peer);
    transportListener.frame(incarnation, frame(CHANNELS.store, 9));
    expect(sent).toEqual(['closed']);
    transportListener.frame(incarnation, frame(LINK_FRAMES.ask, 1));
    expect(sent).toEqual(['closed', 'closed']);
  });

  describe('with a link that carries nothing (W7)', () => {
    const node = { ...peer, address: '127.0.0.1:1', dataPort: 2 } as NodeInfo;
    const up = { type: 'nodeUp', node } as const;
    const down = { type: 'nodeDown', node, reason: 'failed' } as const;
    beforeEach(() => jest.useFakeTimers());
    afterEach(() => jest.useRealTimers());

    it.each([
      ['closes it if the peer has opened it after its failure', [up, down], true],
      ['closes it if the peer never became a member', [], true],
      ['keeps it until it is replaced, if the peer is a member', [up, down, up], false],
    ])('%s', (_, events, isClosed) => {
      const { links, transportListener, sent } = setUp();
      for (const event of events) links.event(event);
      transportListener.closed(incarnation);
      transportListener.opened(node);
      sent.length = 0;
      // The link is idle, so the question comes after 12 s.
      jest.advanceTimersByTime(16_000);
      expect(sent).toEqual([`${LINK_FRAMES.ask}:1`, ...(isClosed ? ['closed'] : [])]);
      links.end();
    });
  });

  it('closes the link when the queue of a peer is full', () => {
    const { links, store, sent, rejected, state } = setUp();
    state.backlog = 1e9;
    const big = frame(0, 16 * 1024 * 1024);
    for (let n = 0; n < 10; n++) store.send(incarnation, big);
    expect([sent, rejected]).toEqual([['closed'], ['backlogFull']]);
    links.end();
  });
});

it('gives a codec the highest version that both ends of each link speak', () => {
  const { links, transportListener, sent } = setUp();
  const read: number[] = [];
  const codec = {
    encode: (_: number, protocol: number) => new Uint8Array(protocol),
    decode: (_: Uint8Array, protocol: number) => read.push(protocol),
  };
  const channel = new MachineChannel(links, 'store', codec, () => undefined, NODE_RUNTIME);
  const peers = [7, 5, 6].map((protocol) => ({
    ...peer,
    incarnation: `${protocol}` as Incarnation,
    protocol,
  }));
  for (const node of peers) {
    transportListener.opened(node);
    transportListener.frame(node.incarnation, Uint8Array.of(CHANNELS.store));
  }
  channel.send(
    peers.map((node) => node.incarnation),
    1,
  );
  expect(read).toEqual([6, 5, 6]);
  expect(sent).toEqual(['0:6', '0:5', '0:6']);
  links.end();
});
