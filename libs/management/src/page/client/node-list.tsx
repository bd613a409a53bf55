/** All nodes with their own views. */
import type { NodeResponse } from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { Button, Card, cellsOf, Columns, Scroll, SearchField } from './controls.js';
import { isAnswering } from './diagnosis.js';
import { bytes, duration } from './format.js';
import { NodeDetail, useLinks } from './node-detail.js';
import type { OfCluster } from './overview.js';
import { usePage } from './page-state.js';
import { Partitions } from './partition-list.js';
import { parameterOf, setParameters } from './route.js';
import { Topology } from './topology.js';

/** Nodes that need attention come first. */
const SIGNS = { down: '✕', suspect: '?', degraded: '◐', leaving: '→', up: '●', left: '–' } as const;
const ORDER = Object.keys(SIGNS);
/** The titles of the columns, and their classes. */
const COLUMNS: Readonly<Record<string, string>> = {
  Status: 'status',
  Sees: 'sees of-mesh',
  'Its leader': 'leader',
  'Its state': 'state',
  'Up for': 'up',
  Memory: 'memory',
  CPU: 'cpu',
  Version: 'application',
  'nest-cluster': 'version',
  Protocol: 'protocol of-mesh',
};
/** The table shows so many nodes at a glance. More also get a tile each. */
const GLANCE = 12;

export function NodesView({ cluster }: OfCluster): JSX.Element {
  const { now } = usePage();
  const { nodes, engine } = cluster;
  // Behind a load balancer, another node may take over the page. The commands must not move to that one.
  const first = useRef(cluster.self).current;
  const heading = useRef<HTMLHeadingElement>(null);
  const chosen = parameterOf('node') || first;
  const links = useLinks(engine ? undefined : chosen);
  const search = parameterOf('search').toLowerCase();
  const rows = nodes
    .filter((node) => `${node.name} ${statusOf(node)}`.toLowerCase().includes(search))
    .sort((one, other) => rankOf(one) - rankOf(other));
  const counts = ORDER.map(
    (status) => `${nodes.filter((node) => statusOf(node) === status).length} ${status}`,
  );
  const detail = nodes.find(({ name }) => name === chosen);
  const open = (node: string): void => {
    setParameters({ node });
    // The rendering is queued before this, and the details may not exist until then.
    queueMicrotask(() => heading.current?.focus());
  };
  const head = [
    <p id="node-count" class="small grow">
      {counts.filter((text) => !text.startsWith('0')).join(', ')}
    </p>,
    <SearchField id="node-search" parameter="search" label="Filter nodes" hint="Name or status" />,
  ];
  return (
    <>
      <Card id="nodes" title="Nodes" head={head}>
        {nodes.length > GLANCE && (
          <div id="node-tiles" aria-hidden="true">
            {nodes.map(({ name, status, leader }) => (
              <span
                title={name}
                data-status={status}
                data-chosen={name === chosen || undefined}
                onClick={() => open(name)}
              >
                {status !== 'up' ? SIGNS[status] : leader && '★'}
              </span>
            ))}
          </div>
        )}
        <Scroll label="Table of nodes">
          <table class="stacks">
            <Columns
              titles={['Node', ...Object.keys(COLUMNS)]}
              classOf={(title) => COLUMNS[title]?.match(/of-mesh/)?.[0]}
            />
            <tbody id="node-rows">
              {rows.map((node) => (
                <tr
                  key={node.incarnation}
                  data-status={node.replaced ? 'left' : node.status}
                  data-chosen={node === detail || undefined}
                >
                  <th scope="row">
                    <Button class="plain" aria-pressed={node === detail} act={() => open(node.name)}>
                      {node.name}
                    </Button>
                  </th>
                  {cellsOf(describeNode(node, now), (title) => COLUMNS[title])}
                </tr>
              ))}
            </tbody>
          </table>
        </Scroll>
      </Card>
      <div class="columns">
        {detail && <NodeDetail cluster={cluster} node={detail} links={links} heading={heading} />}
        {!engine && <Topology nodes={nodes} chosen={chosen} links={links} />}
      </div>
      {!engine && <Partitions cluster={cluster} />}
    </>
  );
}

function describeNode(node: NodeResponse, now: number): Record<string, string | number> {
  const view = node.up ? node.view : null;
  const usage = view?.process;
  const status = statusOf(node);
  const notes = [node.role === 'observer' && 'observes', node.leader && 'leads', node.replaced && 'replaced'];
  return {
    Status: [`${SIGNS[status]} ${status}`, ...notes].filter(Boolean).join(', '),
    Sees: view ? node.sees.length : '–',
    'Its leader': view ? (view.leader?.node ?? 'none') : '–',
    'Its state': view ? view.state + (isAnswering(node, now) ? '' : `, ${duration(now - view.at)} ago`) : '–',
    'Up for': node.up ? duration(now - node.startedAt) : '–',
    Memory: usage ? bytes(usage.memoryBytes) : '–',
    CPU: usage ? `${usage.cpuPercent}%` : '–',
    Version: view?.applicationVersion ?? '–',
    'nest-cluster': usage?.version ?? '–',
    Protocol: node.protocol ?? '–',
  };
}

function statusOf({ status, leaving }: NodeResponse): keyof typeof SIGNS {
  return status === 'up' && leaving ? 'leaving' : status;
}

function rankOf(node: NodeResponse): number {
  return ORDER.indexOf(node.replaced ? 'left' : statusOf(node));
}
