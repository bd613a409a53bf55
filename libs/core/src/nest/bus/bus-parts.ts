/** The bus without Nest, for the simulator and its mutants. */
export { AwaitedWrites } from '../../planes/bus/awaited-writes.js';
export { MessageBus } from '../../planes/bus/message-bus.js';
export { RequestRefusal, TopicHandlers } from '../../planes/bus/topic-handlers.js';
export { EphemeralEntries } from '../../planes/ephemeral/ephemeral-entries.js';
export { LeaderWait } from './leader-wait.js';
export { requestByKey } from './request-key.js';
export { requestLeader } from './request-leader.js';
