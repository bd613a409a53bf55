export * from './machine.js';
export * from './message.js';
export { createRegisters } from './registers.js';
export { COMPARED_KEYS_MAX } from './comparisons.js';
export * from './holder.js';
export { RECEIPTS_MAX } from './receipts.js';
