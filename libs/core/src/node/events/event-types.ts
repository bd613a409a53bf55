import { invalidOption } from '../../options/call-options.js';
import { didYouMean } from '../../support/nearest-name.js';
import type { ClusterEventType } from './cluster-event.js';

/** The compiler demands each type here, also those that the features add to `ClusterEventMap`. */
const TYPES: Readonly<Record<ClusterEventType | '*', true>> = {
  '*': true,
  nodeUp: true,
  nodeDown: true,
  nodeChanged: true,
  stateChanged: true,
  partitionDetected: true,
  partitionHealed: true,
  nameTaken: true,
  nameFreed: true,
  quorumRaised: true,
  handlerFailed: true,
  managementAction: true,
  leaderChanged: true,
  leadershipAcquired: true,
  leadershipLost: true,
  electionAcquired: true,
  electionLost: true,
  electionChanged: true,
  groupJoined: true,
  groupLeft: true,
  messagesMissed: true,
  decisionsLost: true,
  storeWritten: true,
  storeDeleted: true,
  storeConnected: true,
  storeDisconnected: true,
  storeReady: true,
  cronEnded: true,
  cronMissed: true,
  cronFailed: true,
  cronInterrupted: true,
};

/** Throws for a type that no event has, because its listener would never be called. */
export function checkEventType(type: string): void {
  if (Object.hasOwn(TYPES, type)) return;
  const advice = didYouMean(String(type), Object.keys(TYPES));
  throw invalidOption('the type of a listener', type, `a type of event${advice}`);
}
