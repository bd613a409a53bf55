/**
 * Nodes of the release 0.1.0 address servers by the order of their creation. If a deploy also changes the gateways, the
 * same number means another server. So this node looks at the servers of such a node before it exchanges anything with it.
 */
import type { Runtime } from '@nest-cluster/core/internal';

/** For each server of the other node, the number of the same one here. */
export type Numbering = readonly (number | undefined)[];

export interface NumberedPeers {
  /** The paths of this node's servers. */
  paths(): readonly string[];
  /** For each server of that node, the URL of one of its clients, or an empty text. Empty if it does not answer. */
  urlsOf(node: string): Promise<readonly string[]>;
  differs(node: string): void;
}

interface Look {
  readonly numbering: Promise<Numbering>;
  until: number;
  isReported: boolean;
}

/** A server without clients does not show its path. The next look is after this time, in milliseconds. */
const AGAIN_MS = 1_000;

export class NumberedServers {
  private readonly looks = new Map<string, Look>();

  constructor(
    private readonly peers: NumberedPeers,
    private readonly runtime: Runtime,
  ) {}

  /** Calls that wait for the result keep their order. */
  of(node: string): Promise<Numbering> {
    const last = this.looks.get(node);
    if (last !== undefined && last.until > this.runtime.mono()) return last.numbering;
    const numbering = this.peers.urlsOf(node).then((urls) => {
      const paths = this.peers.paths();
      const numbers = numberingOf(urls, paths);
      if (
        numbers.filter((number) => number !== undefined).length === Math.min(urls.length, paths.length) &&
        urls.length > 0
      )
        return numbers;
      look.until = this.runtime.mono() + AGAIN_MS;
      // A node that has just closed: its last events are safe if there is no other server to confuse.
      if (urls.length === 0) return last?.numbering ?? (paths.length === 1 ? [0] : []);
      if (!look.isReported) this.peers.differs(node);
      look.isReported = true;
      return numbers;
    });
    const look: Look = { numbering, until: Infinity, isReported: last?.isReported ?? false };
    this.looks.set(node, look);
    return numbering;
  }

  keepOnly(nodes: readonly string[]): void {
    for (const node of this.looks.keys()) if (!nodes.includes(node)) this.looks.delete(node);
  }
}

export function numberingOf(urls: readonly string[], paths: readonly string[]): Numbering {
  const longestFirst = [...paths].sort((one, other) => other.length - one.length);
  const shown = urls.map((url) => longestFirst.find((path) => url.replace('?', '/').startsWith(`${path}/`)));
  const isAlike =
    urls.length === paths.length && urls.every((url, at) => url === '' || shown[at] === paths[at]);
  if (isAlike) return paths.map((_, number) => number);
  const isUnique = (path: string): boolean =>
    [paths, shown].every((list) => list.indexOf(path) === list.lastIndexOf(path));
  return shown.map((path) => (path !== undefined && isUnique(path) ? paths.indexOf(path) : undefined));
}
