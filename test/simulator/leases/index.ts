export { HaltingClock } from './halting-clock.js';
export {
  LeaseElection,
  type LeaseElectionOptions,
  type LeaseEnvironment,
  type LeaseCandidate,
  type LeaseFaults,
} from './lease-election.js';
