/** This node's identity (T1): its configured name, and a new random incarnation for every start. */
import { createHash } from 'node:crypto';
import {
  onDirectory,
  seededRandom,
  type Address,
  type Incarnation,
  type NodeInfo,
  type NodeName,
  type Random,
} from '@nest-cluster/protocol';
import { contactPoint, parseContactPoint } from '../../ports/contact-point.js';
import type { ControlPlaneConfig } from './config.js';
import { INCARNATION_BYTES, VERSIONS } from '../../wire/index.js';
import { runtimeOf, type Runtime } from '../../ports/runtime.js';

/**
 * Candidates run in order of priority. A node that never leads must not delay the others (L6).
 */
export const BEHIND_ALL = Number.MIN_SAFE_INTEGER;

/** Creates a new incarnation of a node that listens at `config.port`. */
export function drawIdentity(config: ControlPlaneConfig): NodeInfo {
  const runtime = runtimeOf(config);
  const drawn = drawIncarnation(runtime);
  return {
    name: config.name as NodeName,
    incarnation: config.directory === undefined ? drawn : onDirectory(drawn, config.directory),
    address: addressOf(config),
    dataPort: config.dataPort,
    startedAt: runtime.wall(),
    priority: config.leadership.candidate ? config.priority : BEHIND_ALL,
    protocol: VERSIONS.max,
    ...(config.role === 'observer' && { role: config.role }),
  };
}

export function drawIncarnation(runtime: Pick<Runtime, 'id'>): Incarnation {
  return drawBytes(runtime).toString('hex', 0, INCARNATION_BYTES) as Incarnation;
}

export function drawRandom(runtime: Runtime): Random {
  return seededRandom(drawBytes(runtime).readUInt32BE());
}

/** Not from `random`: applications may seed or mock `Math.random`, and two nodes must never draw the same. */
function drawBytes(runtime: Pick<Runtime, 'id'>): Buffer {
  return createHash('sha256').update(runtime.id()).digest();
}

/** The advertised address. It has the port of the node, unless `advertise` contains another. */
export function addressOf({ advertise, host, port }: ControlPlaneConfig): Address {
  const advertised = advertise ?? host;
  const parsed = parseContactPoint(advertised, port);
  return contactPoint(parsed?.host ?? advertised, parsed?.port ?? port) as Address;
}
