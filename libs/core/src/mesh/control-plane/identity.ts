/** This node's identity (T1): its configured name, and a new random incarnation for every start. */
import { onDirectory, type Address, type NodeInfo, type NodeName } from '@nest-cluster/protocol';
import { contactPoint, parseContactPoint } from '../../support/contact-point.js';
import type { ControlPlaneConfig } from './config.js';
import { VERSIONS } from '../../codecs/versions.js';
import { runtimeOf } from '../../support/runtime.js';
import { drawIncarnation } from '../../node/incarnation-draws.js';
import { BEHIND_ALL } from '../../backend/priority.js';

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

/** The advertised address. It has the port of the node, unless `advertise` contains another. */
export function addressOf({ advertise, host, port }: ControlPlaneConfig): Address {
  const advertised = advertise ?? host;
  const parsed = parseContactPoint(advertised, port);
  return contactPoint(parsed?.host ?? advertised, parsed?.port ?? port) as Address;
}
