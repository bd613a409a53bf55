export * from './machine.js';
export * from './message.js';
export { createRegisters } from './registers.js';
export * from './holder.js';
