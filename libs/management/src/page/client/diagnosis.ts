/**
 * Problems of a cluster, most important first. Derived from the views of all nodes, without state or output.
 */
import type { ClusterResponse, NodeResponse } from '@nest-cluster/management/internal';
import { clock, counted, duration, named } from './format.js';

/** Age after which a view is ignored, in milliseconds. */
const STALE_MS = 6_000;
/** Warnings that this page replaces by its own text. */
const REPLACED_WARNINGS = ['CLUSTER_MAJORITY_LOST', 'CLUSTER_NOT_GREEN', 'CLUSTER_PARTITION_WAITS'];

/** Warnings that a worse one includes. */
const INCLUDED_IN: Readonly<Record<string, string>> = {
  CLUSTER_STORE_NEARLY_FULL: 'CLUSTER_STORE_FULL',
  CLUSTER_STORE_LAGS: 'CLUSTER_ENGINE_FAILED',
};

/** Connectivity between two nodes. `oneWay`: `to` receives data from `from`, but not the other way round. */
export type Connectivity =
  | { readonly kind: 'both' }
  | { readonly kind: 'unknown' }
  | { readonly kind: 'oneWay'; readonly from: string; readonly to: string }
  | { readonly kind: 'neither' };

export interface Finding {
  readonly weight: 'alarm' | 'warning' | 'note';
  readonly text: string;
  /** The part of the page with a remedy. */
  readonly target?: string;
}

/** True if the node answers. */
export function isAnswering(node: NodeResponse, now: number): boolean {
  return node.view !== null && now - node.view.at < STALE_MS;
}

export function connectivityOf(
  a: NodeResponse,
  b: NodeResponse,
  sees: ReadonlyMap<string, ReadonlySet<string>>,
): Connectivity {
  const aSees = sees.get(a.incarnation)?.has(b.name);
  const bSees = sees.get(b.incarnation)?.has(a.name);
  if (aSees === undefined && bSees === undefined) return { kind: 'unknown' };
  // If one node does not answer, only the view of the other is known.
  if (aSees === undefined || bSees === undefined)
    return { kind: (aSees ?? bSees) === true ? 'both' : 'neither' };
  if (aSees && bSees) return { kind: 'both' };
  if (!aSees && !bSees) return { kind: 'neither' };
  return aSees ? { kind: 'oneWay', from: b.name, to: a.name } : { kind: 'oneWay', from: a.name, to: b.name };
}

/** Views by incarnation, without nodes that do not answer. */
export function viewsOf(nodes: readonly NodeResponse[], now: number): Map<string, ReadonlySet<string>> {
  return new Map(
    nodes.filter((node) => isAnswering(node, now)).map((node) => [node.incarnation, new Set(node.sees)]),
  );
}

export interface Cut {
  readonly a: NodeResponse;
  readonly b: NodeResponse;
  readonly connectivity: Connectivity;
}

/** Pairs of live nodes that do not both see each other. */
export function cutsBetween(nodes: readonly NodeResponse[], now: number): readonly Cut[] {
  const present = nodes.filter(({ up }) => up);
  const sees = viewsOf(present, now);
  const found: Cut[] = [];
  present.forEach((a, index) => {
    for (const b of present.slice(index + 1)) {
      const connectivity = connectivityOf(a, b, sees);
      if (connectivity.kind === 'neither' || connectivity.kind === 'oneWay')
        found.push({ a, b, connectivity });
    }
  });
  return found;
}

function remedy({ voters }: ClusterResponse): string {
  return voters?.missing.length
    ? ` Missing voters: ${named(voters.missing)}. If they have ended, and are not only cut off, use Recover.`
    : '';
}

/** A crashed node needs attention until another has taken its place. */
export function needsAttention({ status, replaced }: NodeResponse): boolean {
  return status !== 'up' && status !== 'left' && !replaced;
}

/** A key of null stands for all locks. */
export function describeWithheld(key: string | null, until: number, now: number): string {
  const [subject, object] = key === null ? ['No lock is', 'one'] : [`The lock ${key} is not`, 'it'];
  return `${subject} granted until ${clock(until)}, in ${duration(until - now)}, because a node that the cluster has lost may still hold ${object}.`;
}

export function lacksEngine({ warnings }: ClusterResponse): boolean {
  return warnings.some(({ code }) => code === 'CLUSTER_ENGINE_FAILED');
}

/** @param ofJobs what the page itself knows about jobs and schedules, which is more than the nodes warn about */
export function diagnose(
  cluster: ClusterResponse,
  now: number,
  ofJobs: readonly Finding[] = [],
): readonly Finding[] {
  const { state, size, quorum, nodes } = cluster;
  const findings: Finding[] = [];
  const add = (weight: Finding['weight'], text: string, target?: string) =>
    findings.push(target === undefined ? { weight, text } : { weight, text, target });
  const withStatus = (status: NodeResponse['status']) =>
    nodes.filter((node) => node.status === status && needsAttention(node)).map(({ name }) => name);

  if (!cluster.member)
    add(
      'alarm',
      `${cluster.self} has left the cluster. Its process is still running and can join again.`,
      'nodes',
    );
  else if (state === 'red' && cluster.engine)
    add('alarm', `${cluster.self} cannot work with ${cluster.engine}. Its locks, jobs and messages wait.`);
  else if (state === 'red')
    add(
      'alarm',
      `No quorum: ${size.current} of ${size.expected} nodes are up, ${quorum} are needed. No node can lead.${remedy(cluster)}`,
      'nodes',
    );
  else if (cluster.leader === null) add('alarm', 'No node leads. Leader-only work does not run.');
  if (cluster.locksWithheldUntil)
    add('warning', describeWithheld(null, cluster.locksWithheldUntil, now), 'locks');
  const disputes = disagreements(nodes, now);
  for (const text of disputes) add('alarm', text, 'nodes');
  const waiting = cluster.partitions.filter((partition) => partition.state === 'waiting');
  if (waiting.length > 0)
    add('alarm', 'A partition waits for your choice: merge the sides, or keep one.', 'partitions');
  for (const { a, b, connectivity } of cluster.engine ? [] : cutsBetween(nodes, now).slice(0, 5))
    add('warning', cutText(a, b, connectivity), 'picture');
  const down = withStatus('down');
  if (down.length > 0) add('warning', `Down: ${named(down)}.`, 'nodes');
  const suspect = withStatus('suspect');
  // Without its engine, a node suspects all nodes. Its warning names the cause.
  if (suspect.length > 0 && !lacksEngine(cluster))
    add('warning', `Suspected to be down: ${named(suspect)}.`, 'nodes');
  const degraded = withStatus('degraded');
  if (degraded.length > 0)
    add('warning', `Degraded, the application makes no progress: ${named(degraded)}.`, 'nodes');
  const abstaining = nodes.filter((node) => node.up && node.abstaining);
  if (abstaining.length > 0)
    add(
      'note',
      `Started less than a lease ago, without a vote yet: ${named(abstaining.map(({ name }) => name))}.`,
      'nodes',
    );
  if (cluster.member && !cluster.store.ready)
    add('warning', `${cluster.self} does not have the store yet.`, 'store');
  else if (
    !cluster.engine &&
    state === 'yellow' &&
    (cluster.disk?.state ?? 'working') === 'working' &&
    size.current >= size.expected &&
    abstaining.length === 0 &&
    (cluster.leader !== null || nodes.some(({ self, sees }) => self && sees.length < size.current))
  )
    add(
      'warning',
      `${cluster.self} does not exchange entries with every node. Is its data port reached?`,
      'store',
    );
  const namesFailures = ofJobs.some(({ weight }) => weight === 'warning');
  findings.push(...ofJobs, ...warningsOf(nodes, now, namesFailures ? ['CLUSTER_JOB_FAILING'] : []));
  const states = groups(answeringOf(nodes, now), ({ view }) => view?.state ?? 'red');
  if (disputes.length === 0 && states.size > 1)
    add('warning', `Nodes are not all in the same state. ${sentences(states, 'is the state')}`, 'nodes');
  if (hasUrgentLimits(cluster)) for (const limit of limitsOf(cluster)) add('note', limit);
  return findings;
}

/** Every setup has limits, and the overview lists them at its end. They move up to the findings where two nodes may lead. */
export function hasUrgentLimits({ leader }: ClusterResponse): boolean {
  return leader?.guarantee === 'best-effort';
}

/** What may happen to the leader and the store. A leadership provider may not say why its guarantee is weak. */
export function limitsOf({ leader, store }: ClusterResponse): readonly string[] {
  const isUnexplained = leader?.guarantee === 'best-effort' && leader.limits.length === 0;
  return [
    ...(isUnexplained ? ['The guarantee is best-effort: two nodes may lead.'] : []),
    ...(leader?.limits ?? []),
    ...store.limits,
  ];
}

/** Warnings of the nodes, with those about the same thing combined. */
function warningsOf(
  nodes: readonly NodeResponse[],
  now: number,
  known: readonly string[],
): readonly Finding[] {
  const answering = answeringOf(nodes, now);
  const all = answering.flatMap(({ name, view }) =>
    (view?.warnings ?? []).map((warning) => ({ ...warning, name })),
  );
  const codes = new Set(all.map(({ code }) => code));
  const bySubject = new Map<
    string,
    { readonly code: string; message: string; readonly names: Set<string> }
  >();
  for (const { code, message, name } of all) {
    if ([...REPLACED_WARNINGS, ...known].includes(code) || codes.has(INCLUDED_IN[code] ?? '')) continue;
    const subject = subjectOf(code, message);
    const first = bySubject.get(subject) ?? { code, message, names: new Set() };
    first.names.add(name);
    if (code === 'CLUSTER_ENGINE_FAILED') first.message = withCauseOf(message, first.message);
    bySubject.set(subject, first);
  }
  return Array.from(bySubject.values(), ({ code, message, names }): Finding => {
    if (code.startsWith('CLUSTER_JOB_')) return { weight: 'warning', text: `${message}.`, target: 'jobs' };
    const who = names.size > 1 && names.size === answering.length ? 'All nodes' : named([...names], 3);
    // A rejected peer is often a second cluster in the same network.
    return { weight: code === 'CLUSTER_PEER_REJECTED' ? 'note' : 'warning', text: `${who}: ${message}.` };
  });
}

/** Nodes measure at different times, so their figures differ. A failed engine has one warning for each task. */
function subjectOf(code: string, message: string): string {
  if (code === 'CLUSTER_ENGINE_FAILED') return code;
  return `${code} ${message.replace(/(?<=^| )[\d.,]+(?= )/g, '')}`;
}

/** The tasks of one outage may fail for different causes. */
function withCauseOf(message: string, text: string): string {
  const cause = message.replace(/^.*? in [^:]{0,100}: /, '');
  return text.includes(cause) ? text : `${text}; ${cause}`;
}

function answeringOf(nodes: readonly NodeResponse[], now: number): readonly NodeResponse[] {
  return nodes.filter((node) => node.up && isAnswering(node, now));
}

/** Differences between the nodes' views of the leader and of the number of nodes. */
export function disagreements(nodes: readonly NodeResponse[], now: number): readonly string[] {
  const answering = answeringOf(nodes, now);
  const byLeader = groups(answering, ({ view }) =>
    view?.leader ? `${view.leader.node} (token ${view.leader.token})` : 'no node',
  );
  const texts: string[] = [];
  if (byLeader.size > 1) texts.push(`Nodes disagree on who leads. ${sentences(byLeader, 'leads')}`);
  const bySize = groups(answering, ({ view }) => counted(view?.size.current ?? 0, 'node'));
  if (bySize.size > 1)
    texts.push(
      `Nodes disagree on who is there. ${sentences(bySize, 'are up').replaceAll(', 1 node are', ', 1 node is')}`,
    );
  return texts;
}

function groups(
  nodes: readonly NodeResponse[],
  keyOf: (node: NodeResponse) => string,
): Map<string, string[]> {
  const found = new Map<string, string[]>();
  for (const node of nodes) found.set(keyOf(node), [...(found.get(keyOf(node)) ?? []), node.name]);
  return found;
}

function sentences(found: ReadonlyMap<string, readonly string[]>, verb: string): string {
  return [...found].map(([what, names]) => `For ${named(names, 3)}, ${what} ${verb}.`).join(' ');
}

export function cutText(a: NodeResponse, b: NodeResponse, connectivity: Connectivity): string {
  return connectivity.kind === 'oneWay'
    ? `One-way cut: ${connectivity.to} receives data from ${connectivity.from}, but not the other way round.`
    : `${a.name} and ${b.name} do not see each other.`;
}
