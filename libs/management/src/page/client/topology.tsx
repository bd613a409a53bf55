/**
 * Diagram of the links between nodes. Small clusters are drawn with every link. Large ones only show broken
 * links and those of the selected node.
 */
import type { ClusterResponse, NodeResponse } from '@nest-cluster/management/internal';
import { isAnswering, cutText, cutsBetween, connectivityOf, viewsOf, type Cut } from './diagnosis.js';
import { drawing, part, setText } from './dom.js';
import { counted } from './format.js';

/** Maximum number of nodes for which every link is drawn. */
const ALL_LINKS_MAX = 16;
/** Maximum number of nodes with names. */
const NAMES_MAX = 12;
const SIZE = 400;
const CENTRE = SIZE / 2;
const RADIUS = 145;
/** Larger, because there are no names around the circle. */
const RADIUS_MANY = 180;

interface Place {
  readonly node: NodeResponse;
  readonly x: number;
  readonly y: number;
}

export interface TopologyOptions {
  readonly chosen: string | undefined;
  readonly choose: (name: string) => void;
  /** Traffic relative to the selected node's busiest link, by name of the peer. */
  readonly traffic: ReadonlyMap<string, number>;
}

export function drawTopology(cluster: ClusterResponse, now: number, options: TopologyOptions): void {
  const places = placesOf(cluster.nodes);
  const broken = cutsBetween(cluster.nodes, now);
  const svg = part('links');
  const dots = part('dots');
  svg.replaceChildren(
    ...healthyLinks(places, now, options),
    ...broken.flatMap((cut) => brokenLink(cut, places)),
  );
  dots.replaceChildren(...places.map((place) => dot(place, places.length, now, options)));
  const summary = summaryOf(cluster.nodes, broken, now);
  setText(part('picture-text'), summary);
}

function placesOf(nodes: readonly NodeResponse[]): readonly Place[] {
  const radius = nodes.length === 1 ? 0 : nodes.length > NAMES_MAX ? RADIUS_MANY : RADIUS;
  return nodes.map((node, index) => {
    const angle = (index / nodes.length) * 2 * Math.PI - Math.PI / 2;
    return { node, x: CENTRE + radius * Math.cos(angle), y: CENTRE + radius * Math.sin(angle) };
  });
}

function healthyLinks(
  places: readonly Place[],
  now: number,
  { chosen, traffic }: TopologyOptions,
): SVGElement[] {
  const present = places.filter(({ node }) => node.up);
  const sees = viewsOf(
    present.map(({ node }) => node),
    now,
  );
  const lines: SVGElement[] = [];
  present.forEach((a, index) => {
    for (const b of present.slice(index + 1)) {
      const isOfChosen = a.node.name === chosen || b.node.name === chosen;
      if (present.length > ALL_LINKS_MAX && !isOfChosen) continue;
      const { kind } = connectivityOf(a.node, b.node, sees);
      if (kind !== 'both' && kind !== 'unknown') continue;
      const other = a.node.name === chosen ? b.node.name : a.node.name;
      const share = isOfChosen ? (traffic.get(other) ?? 0) : 0;
      const width = 1 + 5 * share;
      lines.push(
        line(a, b, {
          class: `link ${kind}${isOfChosen ? ' chosen' : ''}${present.length > NAMES_MAX ? ' faint' : ''}`,
          'stroke-width': width.toFixed(1),
        }),
      );
    }
  });
  return lines;
}

/** A line with an arrow for the working direction, or a cross if none works. */
function brokenLink({ a, b, connectivity }: Cut, places: readonly Place[]): SVGElement[] {
  const placeOf = (name: string) => places.find(({ node }) => node.name === name && node.up);
  const [from, to] =
    connectivity.kind === 'oneWay'
      ? [placeOf(connectivity.from), placeOf(connectivity.to)]
      : [placeOf(a.name), placeOf(b.name)];
  if (from === undefined || to === undefined) return [];
  const arrow = connectivity.kind === 'oneWay' ? { 'marker-end': 'url(#arrow)' } : {};
  const [x, y] = [(from.x + to.x) / 2, (from.y + to.y) / 2];
  const title = drawing('title', {}, cutText(a, b, connectivity));
  return [
    drawing(
      'g',
      { class: `cut ${connectivity.kind}` },
      title,
      line(shorten(to, from), shorten(from, to), arrow),
      cross(x, y),
    ),
  ];
}

function line(
  from: Point,
  to: Point,
  attributes: Readonly<Record<string, string | undefined>>,
): SVGLineElement {
  const at = (value: number) => value.toFixed(1);
  return drawing('line', { x1: at(from.x), y1: at(from.y), x2: at(to.x), y2: at(to.y), ...attributes });
}

interface Point {
  readonly x: number;
  readonly y: number;
}

/** Ends before `to`, so the arrow is not hidden by the dot. */
function shorten(from: Point, to: Point): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const share = Math.max(0, 1 - 20 / length);
  return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share };
}

function cross(x: number, y: number): SVGElement {
  return drawing('path', {
    d: `M${x - 6} ${y - 6} L${x + 6} ${y + 6} M${x + 6} ${y - 6} L${x - 6} ${y + 6}`,
    class: 'cross',
  });
}

const SIGNS: Readonly<Record<NodeResponse['status'], string>> = {
  up: '',
  degraded: '~',
  suspect: '?',
  down: '✕',
  left: '–',
};

function dot(
  { node, x, y }: Place,
  count: number,
  now: number,
  { chosen, choose }: TopologyOptions,
): SVGElement {
  const silent = node.up && !isAnswering(node, now) ? ' silent' : '';
  const isChosen = node.name === chosen;
  const radius = count > 100 ? 3 : count > 60 ? 5 : count > NAMES_MAX ? 6 : 13;
  const hasName = count <= NAMES_MAX || isChosen;
  const group = drawing(
    'g',
    {
      class: `dot ${node.status}${silent}${isChosen ? ' chosen' : ''}`,
      transform: `translate(${x.toFixed(1)} ${y.toFixed(1)})`,
    },
    drawing(
      'title',
      {},
      `${node.name}: ${node.status}${node.leader ? ', leads' : ''}${silent ? ', does not answer' : ''}`,
    ),
    drawing('circle', { r: radius }),
    drawing('text', { class: 'sign', y: 5 }, count > NAMES_MAX ? '' : node.leader ? '★' : SIGNS[node.status]),
    ...(hasName
      ? [
          drawing(
            'text',
            { class: 'name', y: nameBelow(y, count) ? radius + 18 : -radius - 8 },
            shortName(node.name),
          ),
        ]
      : []),
  );
  group.addEventListener('click', () => choose(node.name));
  return group;
}

/** Outside of the circle if there is room, otherwise inside. */
function nameBelow(y: number, count: number): boolean {
  return count > NAMES_MAX ? y < CENTRE : y >= CENTRE;
}

function shortName(name: string): string {
  return name.length > 24 ? `${name.slice(0, 11)}…${name.slice(-12)}` : name;
}

function summaryOf(nodes: readonly NodeResponse[], broken: readonly Cut[], now: number): string {
  const present = nodes.filter(({ up }) => up);
  const silent = present.filter((node) => !isAnswering(node, now)).map(({ name }) => name);
  const answers = silent.length === 0 ? '' : ` ${counted(silent.length, 'node')} did not answer.`;
  if (broken.length === 0) return `${counted(present.length, 'node')}, and each sees all others.${answers}`;
  const texts = broken.slice(0, 3).map(({ a, b, connectivity }) => cutText(a, b, connectivity));
  const rest = broken.length > texts.length ? ` And ${broken.length - texts.length} more.` : '';
  return texts.join(' ') + rest + answers;
}
