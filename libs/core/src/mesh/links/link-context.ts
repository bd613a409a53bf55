/** Shared by dialled and accepted connections: everything a connection needs to become a link. */
import type { Socket } from 'node:net';
import type { RejectReason } from '../../backend/transport.js';
import type { HandshakeContext } from './handshake.js';
import type { Link } from './link.js';

export interface LinkContext {
  readonly handshakeContext: HandshakeContext;
  /** `tcp` is the connection that carries `socket`. They differ with TLS. */
  readonly makeLink: (socket: Socket, tcp: Socket | undefined) => Link;
  /** Takes ownership of a socket, so it is closed with the transport. */
  readonly own: (socket: Socket) => void;
  readonly rejected: (reason: RejectReason, detail: string) => void;
}
