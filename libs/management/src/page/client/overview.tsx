/** Overview of the cluster: state, nodes, leader, and problems. */
import type { ClusterState } from '@nest-cluster/core';
import type { ClusterResponse } from '@nest-cluster/management/internal';
import {
  diagnose,
  hasUrgentLimits,
  lacksEngine,
  limitsOf,
  needsAttention,
  type Finding,
} from './diagnosis.js';
import { arrange, element, part, setText, show } from './dom.js';
import { bytes, clock, counted, duration } from './format.js';
import { addressOf } from './route.js';

const STATE_WORDS: Readonly<Record<ClusterState, string>> = {
  green: 'All is well',
  yellow: 'Working, but not complete',
  red: 'No quorum',
};
const STATE_SIGNS: Readonly<Record<ClusterState, string>> = { green: '✓', yellow: '!', red: '✕' };
const WEIGHT_WORDS: Readonly<Record<Finding['weight'], string>> = {
  alarm: 'Alarm',
  warning: 'Warning',
  note: 'Note',
};

export function drawOverview(cluster: ClusterResponse, now: number, ofJobs: readonly Finding[]): void {
  const { state, size, leader, store, since, engine } = cluster;
  document.title = `${STATE_SIGNS[state]} ${cluster.cluster} – ${state}`;
  setText(part('cluster-name'), cluster.cluster);
  setText(part('self-name'), cluster.self);
  part('overview').setAttribute('data-state', state);
  part('health').setAttribute('data-state', state);
  setText(part('health'), `${STATE_SIGNS[state]} ${state}`);
  setText(part('nodes-alerts'), String(cluster.nodes.filter(needsAttention).length || ''));
  setText(part('state-sign'), STATE_SIGNS[state]);
  setText(part('state'), state);
  setText(part('state-since'), `since ${clock(since.state)}, for ${duration(now - since.state)}`);
  setText(
    part('size'),
    engine && size.current >= size.expected ? String(size.current) : `${size.current} of ${size.expected}`,
  );
  setText(
    part('size-words'),
    size.current < size.expected
      ? `${size.expected - size.current} missing`
      : engine
        ? `coordinated through ${engine}`
        : `quorum is ${cluster.quorum}`,
  );
  setText(part('leader'), leader?.node ?? 'none');
  setText(
    part('leader-words'),
    leader === null
      ? `since ${clock(since.leader)}`
      : `token ${leader.token}, ${leader.guarantee}, for ${duration(now - since.leader)}`,
  );
  setText(part('store-size'), store.ready ? counted(store.size, 'key') : 'not ready');
  setText(
    part('store-words'),
    engine
      ? `${bytes(store.bytes)} of ${bytes(store.bytesMax)}, kept in ${engine}`
      : `${bytes(store.bytes)} of ${bytes(store.bytesMax)}, connected to ${counted(store.replicas.all, 'replica')}, ${counted(store.conflicts, 'conflict')}${diskNote(cluster)}`,
  );
  show(part('step-down'), leader !== null);
  drawVoters(cluster);
  for (const mode of ['automatic', 'manual'])
    part(`recovery-${mode}`).setAttribute('aria-pressed', String(cluster.recovery === mode));
  const findings = diagnose(cluster, now, ofJobs);
  const isQuiet = findings.every(({ weight }) => weight === 'note');
  setText(
    part('state-words'),
    state === 'green' && !isQuiet
      ? 'Working, with warnings'
      : engine && (state === 'red' || (leader === null && lacksEngine(cluster)))
        ? 'The engine is not available'
        : STATE_WORDS[state],
  );
  drawFindings(findings);
  drawLimits(hasUrgentLimits(cluster) ? [] : limitsOf(cluster));
}

function drawLimits(limits: readonly string[]): void {
  show(part('limits'), limits.length > 0);
  arrange(
    part('limit-list'),
    [...new Set(limits)],
    String,
    (text) => element('li', {}, text),
    () => undefined,
  );
}

function drawVoters({ voters, engine }: ClusterResponse): void {
  const { list = [], margin = -1, missing = [] } = (engine ? undefined : voters) ?? {};
  const words = part('voter-words');
  setText(
    words,
    margin < 0
      ? ''
      : `${counted(list.length, 'voter')}, ${margin === 0 ? 'none' : `${margin} more`} may fail`,
  );
  words.setAttribute('title', list.map(({ name }) => name).join(', '));
  show(part('recover'), missing.length > 0);
}

function drawFindings(findings: readonly Finding[]): void {
  arrange(
    part('findings'),
    findings,
    ({ weight, text }) => `${weight} ${text}`,
    ({ weight, text, target }) =>
      element(
        'li',
        { class: weight },
        element('strong', {}, `${WEIGHT_WORDS[weight]}: `),
        text,
        ...(target === undefined ? [] : [' ', element('a', { href: addressOfTarget(target) }, 'Show')]),
      ),
    () => undefined,
  );
}

function addressOfTarget(target: string): string {
  if (target === 'failedJobs') return addressOf('jobs', { state: 'failed' });
  return addressOf(target === 'jobs' || target === 'store' ? target : 'nodes');
}

/** Shows the state of the connection to the node. */
export function drawConnection(text: string, isLive: boolean): void {
  const connection = part('connection');
  connection.setAttribute('data-live', String(isLive));
  setText(connection, text);
  document.body.classList.toggle('stale', !isLive);
}

function diskNote({ disk }: ClusterResponse): string {
  if (!disk) return '';
  return disk.state === 'working' ? ', on disk' : ', the disk has failed';
}
