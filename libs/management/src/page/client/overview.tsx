/** Overview of the cluster: state, nodes, leader, and problems. */
import type { ClusterResponse } from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import { Card } from './controls.js';
import { hasUrgentLimits, lacksEngine, limitsOf, type Finding } from './diagnosis.js';
import { Confirm } from './dialog.js';
import { bytes, clock, counted, duration } from './format.js';
import { usePage } from './page-state.js';
import { addressOf } from './route.js';

export const STATE_SIGNS = { green: '✓', yellow: '!', red: '✕', unknown: '?' } as const;
const STATE_WORDS = { green: 'All is well', yellow: 'Working, but not complete', red: 'No quorum' } as const;
const WEIGHT_WORDS = { alarm: 'Alarm', warning: 'Warning', note: 'Note' } as const;

export interface OfCluster {
  readonly cluster: ClusterResponse;
}
interface OfFindings {
  readonly findings: readonly Finding[];
}

export function Overview({
  cluster,
  findings,
  outside,
}: OfCluster & OfFindings & { readonly outside: string }): JSX.Element {
  const { now, standing } = usePage();
  const { store, since, engine, disk } = cluster;
  const state = standing === 'gone' ? 'unknown' : cluster.state;
  const diskNote = !disk ? '' : disk.state === 'working' ? ', on disk' : ', the disk has failed';
  const place = engine
    ? `kept in ${engine}`
    : `connected to ${counted(store.replicas.all, 'replica')}, ${counted(store.conflicts, 'conflict')}${diskNote}`;
  return (
    <section
      id="overview"
      tabindex={-1}
      aria-label="Overview"
      data-state={state === 'unknown' ? 'red' : state}
    >
      <div class="card state-card">
        <h2>State</h2>
        <p class="big">
          <span class="sign" aria-hidden="true">
            {STATE_SIGNS[state]}
          </span>{' '}
          <span id="state">{state}</span>
        </p>
        <p id="state-words">{outside || describeState(cluster, findings)}</p>
        {state !== 'unknown' && (
          <p id="state-since" class="small">
            since {clock(since.state)}, for {duration(now - since.state)}
          </p>
        )}
      </div>
      <LeaderCard cluster={cluster} />
      <SizeCard cluster={cluster} />
      <div class="card">
        <h2>Store</h2>
        <p class="big" id="store-size">
          {store.ready ? counted(store.size, 'key') : 'not ready'}
        </p>
        <p id="store-words" class="small">
          {bytes(store.bytes)} of {bytes(store.bytesMax)}, {place}
        </p>
      </div>
    </section>
  );
}

function describeState(cluster: ClusterResponse, findings: readonly Finding[]): string {
  const { state, engine, leader } = cluster;
  if (state === 'green' && findings.some(({ weight }) => weight !== 'note')) return 'Working, with warnings';
  const isCutOff = engine && (state === 'red' || (leader === null && lacksEngine(cluster)));
  return isCutOff ? 'The engine is not available' : STATE_WORDS[state];
}

function LeaderCard({ cluster: { leader, since } }: OfCluster): JSX.Element {
  const page = usePage();
  const question = leader && {
    title: `Let ${leader.node} step down?`,
    text: [
      `${leader.node} stops leading as soon as its work has ended, and an election follows. It may be elected again.`,
    ],
    confirm: 'Step down',
    act: () => page.attempt(`${leader.node} was asked to step down`, page.api.stepDown),
  };
  return (
    <div class="card leader-card">
      <h2>Leader</h2>
      <p class="big name" id="leader">
        {leader?.node ?? 'none'}
      </p>
      <p id="leader-words" class="small">
        {leader
          ? `token ${leader.token}, ${leader.guarantee}, for ${duration(page.now - since.leader)}`
          : `since ${clock(since.leader)}`}
      </p>
      {question && (
        <Confirm id="step-down" class="changes" question={question}>
          Step down…
        </Confirm>
      )}
    </div>
  );
}

function SizeCard({ cluster }: OfCluster): JSX.Element {
  const page = usePage();
  const { list = [], margin = -1, missing = [] } = cluster.voters ?? {};
  const [size, words] = describeSize(cluster);
  const question = {
    title: 'Continue without the missing voters?',
    text: [
      `Make sure that these processes have ended: ${missing.join(', ')}.`,
      'If they are only cut off, two nodes will lead. Writes that only they had are lost.',
    ],
    confirm: 'Recover',
    act: () => page.attempt('the cluster has a quorum again', () => page.api.recover(missing)),
  };
  return (
    <div class="card">
      <h2>Nodes up</h2>
      <p class="big" id="size">
        {size}
      </p>
      <p id="size-words" class="small">
        {words}
      </p>
      {margin >= 0 && (
        <p id="voter-words" class="small" title={list.map(({ name }) => name).join(', ')}>
          {counted(list.length, 'voter')}, {margin === 0 ? 'none' : `${margin} more`} may fail
        </p>
      )}
      {/* The operator vouches for these very processes, so the question ends when they change. */}
      {missing.length > 0 && (
        <Confirm key={missing.join()} id="recover" class="danger changes" question={question}>
          Recover…
        </Confirm>
      )}
    </div>
  );
}

/** A suspect node still counts for the quorum, but the list of nodes does not call it up, so this number does not either. */
function describeSize({
  size: { current, expected },
  nodes,
  engine,
  quorum,
}: ClusterResponse): readonly [string, string] {
  const suspects = nodes.filter(({ status, role }) => status === 'suspect' && role === 'member');
  const up = current - suspects.length;
  if (engine && suspects.some(({ self }) => self))
    return ['unknown', `${suspects.length} suspect, because ${engine} does not answer`];
  const lacks = [
    current < expected && `${expected - current} missing`,
    up < current && `${suspects.length} suspect`,
  ];
  const usual = engine ? `coordinated through ${engine}` : `quorum is ${quorum}`;
  return [
    engine && up >= expected ? String(up) : `${up} of ${expected}`,
    lacks.filter(Boolean).join(', ') || usual,
  ];
}

export function Findings({ findings }: OfFindings): JSX.Element {
  return (
    <ul id="findings" aria-label="What is wrong">
      {findings.map(({ weight, text, target }) => (
        <li class={weight}>
          <strong>{WEIGHT_WORDS[weight]}: </strong>
          {text} {target && <a href={addressOfTarget(target)}>Show</a>}
        </li>
      ))}
    </ul>
  );
}

function addressOfTarget(target: string): string {
  if (target === 'failedJobs') return addressOf('jobs', { state: 'failed' });
  return addressOf(target === 'jobs' || target === 'store' || target === 'locks' ? target : 'nodes');
}

export function Limits({ cluster }: OfCluster): JSX.Element | null {
  const limits = hasUrgentLimits(cluster) ? [] : [...new Set(limitsOf(cluster))];
  return limits.length === 0 ? null : (
    <Card id="limits" title="Limits of this setup">
      <ul id="limit-list" class="lines small">
        {limits.map((text) => (
          <li>{text}</li>
        ))}
      </ul>
    </Card>
  );
}
