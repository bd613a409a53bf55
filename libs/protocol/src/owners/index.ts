export * from './balancer.js';
export * from './deputies.js';
