/** All nodes with their own views, and commands for the selected one. */
import type { ClusterResponse, NodeResponse, NodeDetailResponse } from '@nest-cluster/management/internal';
import type { Api } from './api.js';
import { costsQuorum, isAnswering } from './diagnosis.js';
import { ask } from './dialog.js';
import { arrange, button, element, part, setText, show } from './dom.js';
import { bytes, counted, duration } from './format.js';
import { attempt } from './toast.js';
import { addressOf, bindField, parameterOf, setParameters } from './route.js';

const STATUS_SIGNS: Readonly<Record<NodeResponse['status'], string>> = {
  up: '●',
  degraded: '◐',
  suspect: '?',
  down: '✕',
  left: '–',
};

const COLUMNS = {
  status: 'Status',
  sees: 'Sees',
  leader: 'Its leader',
  state: 'Its state',
  up: 'Up for',
  memory: 'Memory',
  cpu: 'CPU',
  application: 'Version',
  version: 'nest-cluster',
  protocol: 'Protocol',
};
/** Nodes that need attention come first. */
const ORDER: readonly NodeResponse['status'][] = ['down', 'suspect', 'degraded', 'up', 'left'];
/** The table shows so many nodes at a glance. More also get a tile each. */
const GLANCE = 12;

export class NodeList {
  chosen: string | undefined;
  private costsQuorum = false;
  /** Traffic of the selected node's links at the last request, in bytes. */
  private links = new Map<string, number>();
  /** Traffic since the previous request, relative to the busiest link. */
  readonly traffic = new Map<string, number>();

  constructor(
    private readonly api: Api,
    private readonly changed: () => void,
  ) {
    bindField('node-search', 'nodes', 'search');
    part('detail-actions').append(
      button('Look for others', () => this.join(), { id: 'join' }),
      button('Leave', () => this.end('leave'), { id: 'leave' }),
      button('Halt', () => this.end('halt'), { id: 'halt', class: 'danger' }),
    );
  }

  choose(name: string): void {
    setParameters({ node: name });
  }

  draw(cluster: ClusterResponse, now: number): void {
    const chosen = parameterOf('node') || (this.chosen ?? cluster.self);
    if (chosen !== this.chosen) {
      this.chosen = chosen;
      this.links = new Map();
      this.traffic.clear();
      show(part('link-table'), false);
    }
    const search = parameterOf('search').toLowerCase();
    this.drawSummary(cluster.nodes);
    arrange(
      part('node-rows'),
      cluster.nodes
        .filter(({ name, status }) => `${name} ${status}`.toLowerCase().includes(search))
        .sort((one, other) => rankOf(one) - rankOf(other)),
      ({ incarnation }) => incarnation,
      ({ name }) => this.row(name),
      (row, node) => this.fill(row, node, now),
    );
    const node = cluster.nodes.find(({ name }) => name === this.chosen);
    show(part('detail'), node !== undefined);
    if (node !== undefined) this.drawDetail(node, cluster, now);
  }

  /** Requests the traffic of the selected node. The page shows the difference between two requests. */
  async look(): Promise<void> {
    const name = this.chosen;
    if (name === undefined) return;
    const detail = await this.api.node(name).catch(() => undefined);
    if (detail === undefined || name !== this.chosen) return;
    this.measure(detail);
    this.drawLinks(detail);
  }

  private drawSummary(nodes: readonly NodeResponse[]): void {
    const counts = ORDER.map((status) => [nodes.filter((node) => node.status === status).length, status]);
    setText(
      part('node-count'),
      counts.flatMap(([count, status]) => (count ? `${count} ${status}` : [])).join(', '),
    );
    show(part('node-tiles'), nodes.length > GLANCE);
    arrange(
      part('node-tiles'),
      nodes,
      ({ name }) => name,
      ({ name }) => Object.assign(element('span', { title: name }), { onclick: () => this.open(name) }),
      (tile, { name, status, leader }) => {
        tile.setAttribute('data-status', status);
        tile.toggleAttribute('data-chosen', name === this.chosen);
        setText(tile, status !== 'up' ? STATUS_SIGNS[status] : leader ? '★' : '');
      },
    );
  }

  private measure({ links }: NodeDetailResponse): void {
    const grown = links.map(({ node, bytesIn, bytesOut }) => {
      const before = this.links.get(node) ?? bytesIn + bytesOut;
      this.links.set(node, bytesIn + bytesOut);
      return [node, Math.max(0, bytesIn + bytesOut - before)] as const;
    });
    const most = Math.max(1, ...grown.map(([, bytesMore]) => bytesMore));
    for (const [node, bytesMore] of grown) this.traffic.set(node, bytesMore / most);
  }

  private drawLinks({ links }: NodeDetailResponse): void {
    arrange(
      part('link-rows'),
      links,
      ({ node }) => node,
      ({ node }) => element('tr', {}, element('th', { scope: 'row' }, node), element('td'), element('td')),
      (row, { bytesIn, bytesOut }) => {
        const [inwards, outwards] = Array.from(row.querySelectorAll('td'));
        if (inwards) setText(inwards, bytes(bytesIn));
        if (outwards) setText(outwards, bytes(bytesOut));
      },
    );
    show(part('link-table'), links.length > 0);
  }

  /** Selected in the table. Its details below the table get the focus. */
  private open(name: string): void {
    this.choose(name);
    setText(part('detail-name'), name);
    show(part('detail'), true);
    part('detail-name').focus();
  }

  private row(name: string): HTMLTableRowElement {
    const choose = button(name, () => this.open(name), { class: 'plain' });
    const cells = Object.entries(COLUMNS).map(([kind, label]) =>
      element('td', {
        class: kind === 'sees' || kind === 'protocol' ? `${kind} of-mesh` : kind,
        'data-label': label,
      }),
    );
    return element('tr', {}, element('th', { scope: 'row' }, choose), ...cells);
  }

  private fill(row: Element, node: NodeResponse, now: number): void {
    row.setAttribute('data-status', node.replaced ? 'left' : node.status);
    row.toggleAttribute('data-chosen', node.name === this.chosen);
    row.querySelector('button')?.setAttribute('aria-pressed', String(node.name === this.chosen));
    const { view } = node;
    const hasView = node.up && view !== null;
    const usage = hasView ? view.process : null;
    const texts = {
      application: (hasView ? view.applicationVersion : null) ?? '–',
      version: usage?.version ?? '–',
      memory: usage ? bytes(usage.memoryBytes) : '–',
      cpu: usage ? `${usage.cpuPercent}%` : '–',
      status: `${STATUS_SIGNS[node.status]} ${node.status}${node.role === 'observer' ? ', observes' : ''}${node.leader ? ', leads' : ''}${node.replaced ? ', replaced' : ''}`,
      sees: hasView ? `${node.sees.length}` : '–',
      leader: hasView ? (view.leader?.node ?? 'none') : '–',
      state: !hasView
        ? '–'
        : isAnswering(node, now)
          ? view.state
          : `${view.state}, ${duration(now - view.at)} ago`,
      up: node.up ? duration(now - node.startedAt) : '–',
      protocol: String(node.protocol ?? '–'),
    };
    for (const [kind, text] of Object.entries(texts)) {
      const cell = row.querySelector(`.${kind}`);
      if (cell !== null) setText(cell, text);
    }
  }

  private drawDetail(node: NodeResponse, cluster: ClusterResponse, now: number): void {
    const { view } = node;
    setText(part('detail-name'), node.name);
    part('detail-load').setAttribute('href', addressOf('overview', { node: node.name }));
    setText(part('detail-runtime'), view?.process?.nodeVersion ?? 'unknown');
    setText(part('detail-address'), node.address);
    setText(part('detail-incarnation'), node.incarnation);
    setText(part('detail-sees'), node.sees.length > 0 ? node.sees.join(', ') : 'it did not answer');
    const missing = cluster.nodes.filter((other) => other.up && !node.sees.includes(other.name));
    const blind = view !== null && node.up && missing.length > 0;
    setText(part('detail-misses'), blind ? missing.map(({ name }) => name).join(', ') : 'none');
    setText(
      part('detail-store'),
      view === null ? 'unknown' : view.store.ready ? counted(view.store.size, 'key') : 'not ready',
    );
    setText(part('detail-started'), `${duration(now - node.startedAt)} ago`);
    this.costsQuorum = costsQuorum(node, cluster);
    const isOut = node.self && !cluster.member;
    setText(part('join'), isOut ? 'Join again' : 'Look for others');
    show(part('leave'), node.up && !isOut);
    show(part('join'), (node.up && !cluster.engine) || isOut);
    show(part('halt'), (node.up || isOut) && view?.allowsHalt !== false);
  }

  private async join(): Promise<void> {
    const name = this.chosen;
    if (name !== undefined && (await attempt(`${name} looks for others`, () => this.api.join(name))))
      this.changed();
  }

  private async end(mode: 'leave' | 'halt'): Promise<void> {
    const name = this.chosen;
    if (name === undefined) return;
    const what = {
      leave: [
        `${name} leaves the cluster. Until it joins again, it neither leads nor replicates. Its process keeps running.`,
      ],
      halt: [`The application of ${name} is closed. It can only be started again on its host.`],
    };
    const title = mode === 'leave' ? `Let ${name} leave?` : `Halt ${name}?`;
    const wayBack =
      mode === 'leave'
        ? `To undo it, open the page of ${name} itself, and press Join again.`
        : `To undo it, start ${name} again.`;
    const warning = `The cluster then has no quorum: no node leads, jobs wait, and writes and locks fail. ${wayBack}`;
    const text = [...(this.costsQuorum ? [warning] : []), ...what[mode]];
    if (!(await ask({ title, text, confirm: mode === 'leave' ? 'Leave' : 'Halt' }))) return;
    if (await attempt(`${name} was asked to ${mode}`, () => this.api.end(name, mode))) this.changed();
  }
}

function rankOf({ status, replaced }: NodeResponse): number {
  return ORDER.indexOf(replaced ? 'left' : status);
}
