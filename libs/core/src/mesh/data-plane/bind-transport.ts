/** Binds the transport of a data plane: TCP, unless the configuration provides another. */
import type { Transport } from '../../backend/transport.js';
import { createTcpTransport } from '../links/tcp-transport.js';
import type { DataPlaneConfig } from './config.js';
import { WINDOW_BYTES } from '../../channels/links.js';

/** Space in a frame for names, clocks and keys, besides the values. */
const FRAME_ROOM_BYTES = 16 * 1024 * 1024;

export interface BoundTransport {
  readonly transport: Transport;
  /** The port that peers dial. */
  readonly port: number;
}

export async function bindTransport(config: DataPlaneConfig): Promise<BoundTransport> {
  const { port, mayMove } = config;
  try {
    return await bind(config, port);
  } catch (error) {
    if (!mayMove || port === 0) throw error;
    return bind(config, 0);
  }
}

async function bind(config: DataPlaneConfig, wanted: number): Promise<BoundTransport> {
  const { name, host, cluster, security, options, transport: inPlaceOfTcp } = config;
  const frameBytesMax = FRAME_ROOM_BYTES + options.siblingsMax * options.valueBytesMax;
  const backlogBytesMax = frameBytesMax + 2 * WINDOW_BYTES;
  const transport =
    inPlaceOfTcp?.({ name, host, port: wanted }) ??
    createTcpTransport({ cluster, host, port: wanted, security, frameBytesMax, backlogBytesMax });
  const { port } = await transport.listen();
  return { transport, port };
}
