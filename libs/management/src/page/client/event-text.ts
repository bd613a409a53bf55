/** Events in words. */
import type { ManagementActionEvent } from '@nest-cluster/core';
import type { StreamedEvent } from './event-source.js';
import { counted } from './format.js';

export function describeEvent(event: StreamedEvent): string {
  const omitted = Number(event['omitted'] ?? 0);
  return (
    sentenceOf(event) + (omitted > 0 ? ` (and ${counted(omitted, 'more event')} of jobs at this time)` : '')
  );
}

function sentenceOf(event: StreamedEvent): string {
  const text = (name: string) => String(event[name]);
  const count = (name: string, thing: string) => counted(Number(event[name]), thing);
  const node = nameOf(event['node']);
  const were = event['missed'] === 1 ? 'was' : 'were';
  switch (event.type) {
    case 'page':
      return text('text');
    case 'managementAction':
      return actionText(event as StreamedEvent & ManagementActionEvent);
    case 'nodeUp':
      return `${node} is up`;
    case 'nodeDown':
      return event['reason'] === 'left' ? `${node} left` : `${node} failed`;
    case 'nodeChanged':
      return `${node} is ${text('status')}${event['seen'] === false ? ', and not reached directly' : ''}`;
    case 'stateChanged':
      return `the cluster is ${text('state')}, it was ${text('previous')}`;
    case 'leaderChanged':
      return event['leader'] === null ? 'no node leads' : `${leaderText(event['leader'])}`;
    case 'leadershipLost':
      return `${text('teller')} no longer leads: ${text('reason')}`;
    case 'electionLost':
      return `${text('teller')} leads ${text('election')} no more: ${text('reason')}`;
    case 'electionChanged':
      return `${text('election')}: ${event['leader'] === null ? 'no node leads' : leaderText(event['leader'])}`;
    case 'partitionDetected':
      return `the cluster was apart: ${sidesText(event['sides'])}${event['waiting'] === true ? '; a choice is needed' : ''}`;
    case 'partitionHealed':
      return `a partition is over: ${count('merged', 'key')} taken, ${count('conflicts', 'conflict')}, ${count('deletes', 'delete')}, ${text('dropped')} dropped`;
    case 'storeWritten':
      return `${text('key')} was written by ${node}`;
    case 'storeDeleted':
      return `${text('key')} ${event['reason'] === 'expired' ? 'expired' : `was deleted${event['node'] === undefined ? '' : ` by ${node}`}`}`;
    case 'storeConnected':
      return `replication with ${node} runs`;
    case 'storeDisconnected':
      return `replication with ${node} has stopped`;
    case 'storeReady':
      return `the store is ready: ${count('size', 'key')}`;
    case 'nameTaken':
      return `${nameOf(event['holder'])} is a living process of the same name; this node stays out`;
    case 'nameFreed':
      return 'this node is a member now';
    case 'quorumRaised':
      return `${text('nodes')} nodes are up, but size is ${text('size')}; the quorum is ${text('quorum')} votes now`;
    case 'decisionsLost':
      return `decisions may be lost (${text('cause')}); ${count('conflicts', 'conflicting key')}`;
    case 'groupJoined':
      return `a member on ${node} joined ${text('group')}`;
    case 'groupLeft':
      return `a member on ${node} left ${text('group')}`;
    case 'messagesMissed':
      if (event['missed'] === 0) return `${node} has begun to send its events to a new node`;
      return `${count('missed', 'message')} of ${text('topic')} from ${node} ${were} lost`;
    case 'cronFailed':
      return `the job ${text('job')} failed on ${text('teller')}, in attempt ${text('attempt')}${event['isRepeated'] === false ? ', its last' : ''}${event['error'] === undefined ? '' : `: ${text('error')}`}`;
    case 'cronMissed':
      return `${count('missed', 'run')} of the job ${text('job')} ${were} missed`;
    case 'cronInterrupted':
      return `the job ${text('job')} was interrupted on ${node}`;
    default:
      return event.type;
  }
}

function actionText({ action, target, caller, details, error }: ManagementActionEvent): string {
  const facts = Object.entries(details)
    .map(([name, value]) => `${name}: ${value}`)
    .join(', ');
  return `${action} ${target}${caller.user ? ` by ${caller.user}` : ''} from ${caller.address}${facts && ` (${facts})`}${error ? `, failed with ${error}` : ''}`;
}

function nameOf(node: unknown): string {
  if (typeof node === 'object' && node !== null) return String(Reflect.get(node, 'name'));
  return String(node);
}

function leaderText(leader: unknown): string {
  if (typeof leader !== 'object' || leader === null) return 'no node leads';
  return `${String(Reflect.get(leader, 'node'))} leads (token ${String(Reflect.get(leader, 'token'))})`;
}

function sidesText(sides: unknown): string {
  if (!Array.isArray(sides)) return '';
  return sides.map((names: unknown) => (Array.isArray(names) ? names.join(', ') : '')).join(' | ');
}
