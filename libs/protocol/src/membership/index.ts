// Membership: which nodes are up.
export * from './limits.js';
export { Membership, type MembershipConfig } from './membership.js';
export { secondDialAt } from './links/dial-turns.js';
