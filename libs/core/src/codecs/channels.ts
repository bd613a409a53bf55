/**
 * Channels of the data plane. The two highest bits of a frame's first byte name the channel; the other six
 * hold the frame type within that channel.
 */
export const CHANNELS = { store: 0x00, bus: 0x40, ephemeral: 0x80, registers: 0xc0 } as const;

/** Frames of one byte that belong to the link itself: a peer that gets `ask` sends `answer`. */
export const LINK_FRAMES = { ask: 0xfd, answer: 0xfe } as const;

export type ChannelName = keyof typeof CHANNELS;

const BY_BITS: readonly ChannelName[] = ['store', 'bus', 'ephemeral', 'registers'];

/** Undefined for an empty frame or an unknown channel. */
export function channelOf(frame: Uint8Array): ChannelName | undefined {
  const [first] = frame;
  return first === undefined ? undefined : BY_BITS[first >>> 6];
}
