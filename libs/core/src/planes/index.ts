// What features need from a backend.
export { AwaitedWrites, type WriteCounter } from './bus/awaited-writes.js';
export {
  callRegister,
  type Membership,
  type RegisterTable,
  type SlotSurvey,
  type ListedRegister,
} from './backend.js';

// The control plane: membership and leadership.
export type { ControlPlaneConfig } from './control-plane/config.js';
export { createControlPlane } from './control-plane/control-plane.js';
export { onlyPnp } from './control-plane/node-options.js';
export { SpareThread } from './control-plane/spare-thread.js';
export {
  createQuorumLeadership,
  QUORUM_LEASE,
  type QuorumLeadership,
} from './control-plane/quorum-leadership.js';
// The data plane: the replicated store, on the main thread.
export type { PlaneMachine } from './data-plane/plane-machine.js';
export type { DataPlaneConfig } from './data-plane/config.js';
export { createDataPlane, type DataPlane } from './data-plane/data-plane.js';
// Messages between applications, over the same links.
export { plainBody, withBuffers } from './bus/plain-body.js';
export { type MessageBus } from './bus/message-bus.js';
export { type Publication } from './bus/publications.js';
export { type Received } from './bus/received.js';
export { readStream, type TakePart } from './bus/stream-reader.js';
export { isStream } from './bus/stream-writer.js';
export { starGlob } from './bus/topic-pattern.js';
export { type BusCounters, type TopicCount } from './bus/topic-counts.js';
export { RequestRefusal, TopicHandlers, type TopicHandler } from './bus/topic-handlers.js';
// Drivers for the simulator.
export { Samples } from './samples.js';
export { DeadlineTimer } from './deadline-timer.js';
export { Links } from './data-plane/links.js';
// Registers that the leader decides, for conditional writes and locks.
export { Registers } from './registers/registers.js';
// Entries that are deleted when their node is down.
export { EphemeralEntries, type EphemeralSpace, type SeenEntry } from './ephemeral/ephemeral-entries.js';
export { checkKey, isValue, ROUTE_KEY_BYTES_MAX, StoreValue, TOPIC_BYTES_MAX } from '../wire/index.js';
export { EphemeralDriver } from './ephemeral/ephemeral-driver.js';
export { RegisterDriver, type RegisterNews } from './registers/register-driver.js';
export { ReplicaDriver, type ReplicaNews } from './data-plane/replica-driver.js';
export { MachineDriver, Stepper, type DrivenReplica } from './machine-driver.js';
export { NodeDriver, type DrivenMachine } from './control-plane/node-driver.js';
export { decodeMessage, setInstanceCheck } from '../wire/index.js';
export { MemoryNetwork } from './memory-network.js';
export { createTcpTransport, type TcpTransportOptions } from '../wire/index.js';
export { containerBytes, usableBytes } from '../wire/index.js';

export type { VoterNews } from './registers/register-driver.js';
// The disk, which the store and the registers share.
export { DiskDriver, type DiskState } from './disk/disk-driver.js';
export type { DiskHandle, DiskUser, DiskWriter } from './disk/disk-handle.js';
export { directoryIn, votersIn } from './registers/register-rows.js';
export { EarlyMessages } from './bus/early-messages.js';

// A node that talks only to an engine.
export type { EngineMachines, EngineTask } from './engine/engine-access.js';
export { MESH_RUNS } from './engine/engine-incarnation.js';
export { EngineNode } from './engine/engine-node.js';
export { EngineLockTable } from './engine/lock-table.js';
export * from './bus/own-topics.js';
