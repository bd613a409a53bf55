/**
 * Codec for nodes and for claims about them: part of the handshake and of most messages. An incarnation takes
 * 16 bytes, all other fields are of variable length.
 */
import type { Address, Claim, Incarnation, NodeInfo, NodeName } from '@nest-cluster/protocol';
import { ClusterError } from '@nest-cluster/protocol';
import type { ByteReader } from './byte-reader.js';
import type { ByteWriter } from './byte-writer.js';
import { NodeCache } from './node-cache.js';
import { ADDRESS_BYTES_MAX, CLAIMS_MAX, NAME_BYTES_MAX, INCARNATION_BYTES } from './limits.js';
import { PORT_MAX } from '../support/contact-point.js';

/** Kind, version, and a node whose name and address take one byte each. */
const CLAIM_BYTES_MIN = 42;
const nodes = new NodeCache();
const KINDS = ['alive', 'suspect', 'down', 'left'] as const;

export function writeIncarnation(writer: ByteWriter, incarnation: Incarnation): void {
  writer.hex(incarnation, INCARNATION_BYTES);
}

export function readIncarnation(reader: ByteReader): Incarnation {
  return reader.hex(INCARNATION_BYTES) as Incarnation;
}

export function writeNode(writer: ByteWriter, node: NodeInfo): void {
  const known = nodes.bytesOf(node);
  if (known) return writer.rest(known);
  const start = writer.written;
  writer.text(node.name, NAME_BYTES_MAX);
  writeIncarnation(writer, node.incarnation);
  writer.text(node.address, ADDRESS_BYTES_MAX);
  writer.uint(node.dataPort);
  writer.ms(node.startedAt);
  writer.number(node.priority);
  writer.flag(node.role === 'observer');
  nodes.wrote(node, writer.since(start));
}

/** Equal bytes return the same frozen object. */
export function readNode(reader: ByteReader): NodeInfo {
  const known = nodes.take(reader);
  if (known) return known;
  const [start, key] = [reader.taken, reader.cacheKey()];
  const node: NodeInfo = {
    name: reader.text(NAME_BYTES_MAX) as NodeName,
    incarnation: readIncarnation(reader),
    address: reader.text(ADDRESS_BYTES_MAX) as Address,
    dataPort: reader.uint(PORT_MAX),
    startedAt: reader.ms(),
    priority: reader.number(),
    ...(reader.flag() && { role: 'observer' as const }),
  };
  return reader.isFailed ? node : nodes.learn(key, reader.since(start), node);
}

export function writeClaims(writer: ByteWriter, claims: readonly Claim[]): void {
  if (claims.length > CLAIMS_MAX)
    throw new ClusterError('CLUSTER_INVARIANT_BROKEN', `cannot be sent: ${claims.length} claims`);
  writer.uint(claims.length);
  for (const claim of claims) writeClaim(writer, claim);
}

export function readClaims(reader: ByteReader): Claim[] {
  const claims: Claim[] = [];
  for (let left = reader.count(CLAIMS_MAX, CLAIM_BYTES_MIN); left > 0 && !reader.isFailed; left--) {
    const claim = readClaim(reader);
    if (claim) claims.push(claim);
  }
  return claims;
}

function writeClaim(writer: ByteWriter, claim: Claim): void {
  writer.byte(KINDS.indexOf(claim.kind));
  writeNode(writer, claim.node);
  writer.uint(claim.version);
  if (claim.kind === 'alive') writer.flag(claim.degraded);
  else if (claim.kind === 'suspect') writeIncarnation(writer, claim.by);
}

function readClaim(reader: ByteReader): Claim | undefined {
  const kind = KINDS[reader.byte()];
  const node = readNode(reader);
  const version = reader.uint();
  switch (kind) {
    case 'alive':
      return { kind, node, version, degraded: reader.flag() };
    case 'suspect':
      return { kind, node, version, by: readIncarnation(reader) };
    case 'down':
    case 'left':
      return { kind, node, version };
    case undefined:
      reader.fail();
      return undefined;
  }
}
