/** The bus without Nest, for the simulator and its mutants. */
export { AwaitedWrites } from '../channels/bus/awaited-writes.js';
export { MessageBus } from '../channels/bus/message-bus.js';
export { RequestRefusal, TopicHandlers } from '../channels/bus/topic-handlers.js';
export { EphemeralEntries } from '../channels/ephemeral/ephemeral-entries.js';
export { LeaderWait } from './leader-wait.js';
export { requestByKey } from './request-key.js';
export { requestLeader } from './request-leader.js';
