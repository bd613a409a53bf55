// The machines of a node that talks only to an engine.
export * from './entry.js';
export * from './fence.js';
export { GATE_KEY, type GateRecord, type GateRequest, type GateSurvey } from './locks/gate.js';
export {
  LOCK_TRUST_MS,
  lockRegisterOf,
  seemsAbandoned,
  type LockOwner,
  type LockRecord,
  type LockTicket,
} from './locks/lock-record.js';
export * from './locks/locks.js';
export type {
  EngineLocksConfig,
  EngineLocksEffect,
  EngineLocksInput,
  LockListing,
  QueueWish,
} from './locks/machine.js';
export type {
  EngineMembersConfig,
  EngineMembersEffect,
  EngineMembersInput,
  EntryPage,
  MemberRecord,
  MembersChange,
  MembersRecord,
} from './members/machine.js';
export * from './members/members.js';
export { WILL_MS, willOf } from './members/wills.js';
export {
  ALL_NODES,
  PACKET_KINDS,
  type AddressedPacket,
  type EnginePacketsConfig,
  type EnginePacketsEffect,
  type EnginePacketsInput,
  type Packet,
  type PacketChannel,
} from './packets/machine.js';
export * from './packets/packets.js';
