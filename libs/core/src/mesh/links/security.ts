/**
 * Authentication and encryption of links (W1), with Node's TLS only. With a secret: TLS 1.3 with a pre-shared
 * key and an ephemeral key exchange, so both sides prove the secret, and a stolen secret does not decrypt
 * recorded traffic. With certificates: mutual TLS 1.3. Plain is for loopback only.
 */
import { createHash } from 'node:crypto';
import {
  connect,
  createSecureContext,
  createServer,
  type SecureContext,
  type Server,
  type TLSSocket,
  type TlsOptions,
} from 'node:tls';
import type { Socket } from 'node:net';
import { ClusterError } from '@nest-cluster/protocol';
import { deriveKey, keyId } from '../../support/secret.js';
import type { RejectReason, LinkSecurity } from '../../backend/transport.js';
import { tlsFault } from './tls-fault.js';

/** Authenticates both ends of a link, for one node. */
export interface Securer {
  readonly kind: LinkSecurity['kind'];
  /** Number of keys that a dialler can try, one connection each. */
  readonly attempts: number;
  /** Authenticates accepted connections. Never listens itself. Undefined when links are plain. */
  readonly server: Server | undefined;
  /** Why all handshakes fail in this runtime, with the remedy. */
  readonly obstacle?: string | undefined;
  /** Starts TLS on an open connection. Undefined when links are plain. */
  connect(socket: Socket, attempt: number): TLSSocket | undefined;
  /** Why an established TLS connection is not authenticated; undefined when it is. */
  objection(socket: TLSSocket): RejectReason | undefined;
  /** Why the client of a failed connection was rejected, if known. */
  shown(socket: TLSSocket): RejectReason | undefined;
  /** Why TLS failed; undefined when the network broke the connection. */
  fault(error: Error): RejectReason | undefined;
}

/** Event of a securer's server: a client has named a known key. The argument is the client's `TLSSocket`. */
export const KEY_FOUND = 'keyFound';

/** The one suite that works with Node's pre-shared keys in every version, and is fast. */
const PSK_SUITE = 'TLS_AES_128_GCM_SHA256';
const VERSION = { minVersion: 'TLSv1.3', maxVersion: 'TLSv1.3' } as const;

export function createSecurer(security: LinkSecurity, cluster: string): Securer {
  switch (security.kind) {
    case 'psk':
      return new SecretSecurer(security.secrets, cluster);
    case 'certificates':
      return new CertificateSecurer(security);
    case 'plain':
      return PLAIN;
  }
}

const PLAIN: Securer = {
  kind: 'plain',
  attempts: 1,
  server: undefined,
  connect: () => undefined,
  objection: () => undefined,
  shown: () => undefined,
  fault: () => undefined,
};

/** Such a node still starts, because a single one needs no link. */
function pskObstacle(): string | undefined {
  const runtime = ['Bun', 'Deno'].find((name) => name.toLowerCase() in process.versions);
  return (
    runtime &&
    `cannot be linked, because TLS in ${runtime} has no pre-shared keys, which a secret needs: set certificates (CLUSTER_TLS_*), or use Node`
  );
}

interface NamedKey {
  readonly identity: string;
  readonly psk: Buffer;
}

class SecretSecurer implements Securer {
  readonly kind = 'psk';
  readonly obstacle = pskObstacle();
  readonly server: Server;
  private readonly keys: readonly NamedKey[];
  private readonly tag: string;
  private readonly refused = new WeakMap<TLSSocket, RejectReason>();
  /** Shared by all dials. It trusts no authority, or a server with a valid certificate would pass without proving the key. */
  private secureContext: SecureContext | undefined;

  constructor(secrets: readonly string[], cluster: string) {
    if (secrets.length === 0)
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        'no secret is set, and links are configured to authenticate by secret',
      );
    this.tag = createHash('sha256').update('nest-cluster name').update(cluster).digest('hex').slice(0, 16);
    this.keys = secrets.map((secret) => {
      const psk = deriveKey(secret, cluster, 'link');
      return { identity: `${this.tag}.${keyId(psk)}`, psk };
    });
    const pskCallback: TlsOptions['pskCallback'] = (socket, identity) => this.find(socket, identity);
    // Without `ca`, Node parses all certificates that it ships, which takes 26 ms.
    this.server = createServer({ ...VERSION, ciphers: PSK_SUITE, pskCallback, ca: [] });
  }

  get attempts(): number {
    return this.keys.length;
  }

  connect(socket: Socket, attempt: number): TLSSocket {
    const key = this.keys[attempt] ?? null;
    this.secureContext ??= createSecureContext({ ...VERSION, ciphers: PSK_SUITE, ca: [] });
    return connect({
      secureContext: this.secureContext,
      socket,
      pskCallback: () => key,
      // NODE_TLS_REJECT_UNAUTHORIZED must not change this.
      rejectUnauthorized: true,
      checkServerIdentity: () => new Error('a certificate does not prove the secret'),
    });
  }

  /**
   * TLS 1.3 marks a session as resumed when a pre-shared key was used. No session of ours is ever saved, so
   * nothing else sets the mark.
   */
  objection(socket: TLSSocket): RejectReason | undefined {
    return socket.isSessionReused() ? undefined : 'unknownKey';
  }

  shown(socket: TLSSocket): RejectReason | undefined {
    return this.refused.get(socket);
  }

  fault(error: Error): RejectReason | undefined {
    const reason = tlsFault(error, 'psk');
    return reason && this.obstacle !== undefined ? 'tls' : reason;
  }

  private find(socket: TLSSocket, identity: string): Buffer | null {
    const found = this.keys.find((key) => key.identity === identity);
    if (found) this.server.emit(KEY_FOUND, socket);
    else this.refused.set(socket, this.isOurs(identity) ? 'unknownKey' : 'otherCluster');
    return found?.psk ?? null;
  }

  /** True for an identity of this cluster, and for one that is not a node's at all. */
  private isOurs(identity: string): boolean {
    return identity.startsWith(`${this.tag}.`) || !/^[0-9a-f]{16}\.[0-9a-f]{16}$/.test(identity);
  }
}

class CertificateSecurer implements Securer {
  readonly kind = 'certificates';
  readonly attempts = 1;
  readonly server: Server;
  private readonly options: Pick<TlsOptions, 'ca' | 'cert' | 'key'>;

  constructor({ ca, cert, key }: Extract<LinkSecurity, { kind: 'certificates' }>) {
    this.options = { ca, cert, key };
    try {
      this.server = createServer({
        ...VERSION,
        ...this.options,
        requestCert: true,
        rejectUnauthorized: true,
      });
    } catch (cause) {
      throw new ClusterError('CLUSTER_OPTIONS_INVALID', 'cannot read the certificates for links', {
        cause,
      });
    }
  }

  connect(socket: Socket): TLSSocket {
    return connect({
      ...VERSION,
      ...this.options,
      socket,
      rejectUnauthorized: true,
      checkServerIdentity: () => undefined,
    });
  }

  objection(socket: TLSSocket): RejectReason | undefined {
    return socket.authorized && !socket.isSessionReused() ? undefined : 'certificate';
  }

  shown(socket: TLSSocket): RejectReason | undefined {
    return socket.authorizationError ? 'certificate' : undefined;
  }

  fault(error: Error): RejectReason | undefined {
    return tlsFault(error, 'certificates');
  }
}
