/**
 * Diagram of the links between nodes. Small clusters are drawn with every link. Large ones only show broken
 * links and those of the selected node.
 */
import type { NodeResponse } from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import { Card } from './controls.js';
import { connectivityOf, cutsBetween, cutText, isAnswering, viewsOf, type Cut } from './diagnosis.js';
import { counted } from './format.js';
import type { Link } from './node-detail.js';
import { usePage } from './page-state.js';
import { setParameters } from './route.js';

/** Maximum number of nodes for which every link is drawn. */
const ALL_LINKS_MAX = 16;
/** Maximum number of nodes with names. */
const NAMES_MAX = 12;
const CENTRE = 200;
const RADIUS = 145;
/** Larger, because there are no names around the circle. */
const RADIUS_MANY = 180;
const SIGNS = { up: '', degraded: '~', suspect: '?', down: '✕', left: '–' } as const;

interface Point {
  readonly x: number;
  readonly y: number;
}

interface Place extends Point {
  readonly node: NodeResponse;
}

interface TopologyProps {
  readonly nodes: readonly NodeResponse[];
  readonly chosen: string;
  /** Those of the chosen node. */
  readonly links: readonly Link[];
}

export function Topology(props: TopologyProps): JSX.Element {
  const { now } = usePage();
  const { nodes, chosen } = props;
  const radius = nodes.length === 1 ? 0 : nodes.length > NAMES_MAX ? RADIUS_MANY : RADIUS;
  const places = nodes.map((node, index) => {
    const angle = (index / nodes.length) * 2 * Math.PI - Math.PI / 2;
    return { node, x: CENTRE + radius * Math.cos(angle), y: CENTRE + radius * Math.sin(angle) };
  });
  const broken = cutsBetween(nodes, now);
  return (
    <Card id="picture" title="Who sees whom">
      <p id="picture-text">{summaryOf(nodes, broken, now)}</p>
      <svg viewBox="-40 5 480 390" role="img" aria-labelledby="picture-title picture-text">
        <marker
          id="arrow"
          viewBox="0 0 10 10"
          refX="8"
          refY="5"
          markerWidth="7"
          markerHeight="7"
          orient="auto"
        >
          <path d="M0 0 L10 5 L0 10 z" class="arrow" />
        </marker>
        <g id="links">
          {healthyLinks(places, now, props)}
          {broken.map((cut) => brokenLink(cut, places))}
        </g>
        <g id="dots">{places.map((place) => dot(place, places.length, now, place.node.name === chosen))}</g>
      </svg>
      <p class="small legend">
        ★ leads · ~ degraded · ? suspect · ✕ down · dashed: does not answer · thick: most traffic of the
        chosen node
      </p>
    </Card>
  );
}

function healthyLinks(
  places: readonly Place[],
  now: number,
  { nodes, chosen, links }: TopologyProps,
): JSX.Element[] {
  const present = places.filter(({ node }) => node.up);
  const sees = viewsOf(nodes, now);
  const most = Math.max(1, ...links.map(({ grown }) => grown));
  return present.flatMap((a, index) =>
    present.slice(index + 1).flatMap((b) => {
      const isOfChosen = a.node.name === chosen || b.node.name === chosen;
      if (present.length > ALL_LINKS_MAX && !isOfChosen) return [];
      const { kind } = connectivityOf(a.node, b.node, sees);
      if (kind !== 'both' && kind !== 'unknown') return [];
      const other = a.node.name === chosen ? b.node.name : a.node.name;
      const grown = isOfChosen ? (links.find(({ node }) => node === other)?.grown ?? 0) : 0;
      const classes = `link ${kind}${isOfChosen ? ' chosen' : ''}${present.length > NAMES_MAX ? ' faint' : ''}`;
      return <line {...endsOf(a, b)} class={classes} stroke-width={(1 + (5 * grown) / most).toFixed(1)} />;
    }),
  );
}

/** A crossed line, with an arrow if one direction works. */
function brokenLink({ a, b, connectivity }: Cut, places: readonly Place[]): JSX.Element | undefined {
  const isOneWay = connectivity.kind === 'oneWay';
  const names = isOneWay ? [connectivity.from, connectivity.to] : [a.name, b.name];
  const [from, to] = names.map((name) => places.find(({ node }) => node.name === name && node.up));
  if (from === undefined || to === undefined) return undefined;
  return (
    <g class={`cut ${connectivity.kind}`}>
      <title>{cutText(a, b, connectivity)}</title>
      <line
        {...endsOf(shorten(to, from), shorten(from, to))}
        marker-end={isOneWay ? 'url(#arrow)' : undefined}
      />
      <path
        class="cross"
        d={`M${(from.x + to.x) / 2 - 6} ${(from.y + to.y) / 2 - 6} l12 12 m0 -12 l-12 12`}
      />
    </g>
  );
}

function endsOf(from: Point, to: Point): Record<'x1' | 'y1' | 'x2' | 'y2', number> {
  return { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
}

/** Ends before `to`, so the arrow is not hidden by the dot. */
function shorten(from: Point, to: Point): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const share = Math.max(0, 1 - 20 / length);
  return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share };
}

function dot({ node, x, y }: Place, count: number, now: number, isChosen: boolean): JSX.Element {
  const { name, status, leader } = node;
  const isSilent = node.up && !isAnswering(node, now);
  const areMany = count > NAMES_MAX;
  const radius = count > 100 ? 3 : count > 60 ? 5 : areMany ? 6 : 13;
  // A name stands outside of the circle if there is room.
  const isNameBelow = areMany ? y < CENTRE : y >= CENTRE;
  return (
    <g
      class={`dot ${status}${isSilent ? ' silent' : ''}${isChosen ? ' chosen' : ''}`}
      transform={`translate(${x.toFixed(1)} ${y.toFixed(1)})`}
      onClick={() => setParameters({ node: name })}
    >
      <title>{`${name}: ${status}${leader ? ', leads' : ''}${isSilent ? ', does not answer' : ''}`}</title>
      <circle r={radius} />
      <text class="sign" y={5}>
        {areMany ? '' : leader ? '★' : SIGNS[status]}
      </text>
      {(!areMany || isChosen) && (
        <text class="name" y={isNameBelow ? radius + 18 : -radius - 8}>
          {name.length > 24 ? `${name.slice(0, 11)}…${name.slice(-12)}` : name}
        </text>
      )}
    </g>
  );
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
