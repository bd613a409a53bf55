export * from './lease-machine.js';
export * from './lease-record.js';
export * from './lease-step.js';
export * from './lease-timing.js';
export { listFromText } from './stored-list.js';
export * from './name-gate.js';
