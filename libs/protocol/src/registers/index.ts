export * from './machine.js';
export * from './message.js';
export { createRegisters } from './registers.js';
export * from './holder.js';
export { ALL_LOCKS_BAR, barOf, PERMIT_PREFIX } from './keys.js';
export { sizeOf as registerBytes } from './register-table.js';
export { kindOf, RATE_PREFIX, RegisterFill, SCHEDULES_MAX, WEB_SESSION_PREFIX } from './room.js';
export { ALL_KEYS } from './keys.js';
export { countCallsAhead, queueViewOf } from './queue-view.js';
