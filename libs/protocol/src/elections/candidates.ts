/**
 * The sessions of all nodes, and which nodes are candidates in an election. Elections are spread by rendezvous hashing of their name and
 * the names of the nodes.
 */
import { ownerOf } from '../rendezvous.js';
import type { SessionContent } from './machine.js';

interface Candidate extends SessionContent {
  readonly entered: ReadonlySet<string>;
}

export class Candidates {
  private readonly sessions = new Map<string, Candidate>();
  /** Monotonic time of the last change. */
  changedAt = 0;

  constructor(private readonly isStarting: (node: string) => boolean = () => false) {}

  change(id: string, content: SessionContent | undefined, now: number): void {
    this.changedAt = now;
    if (content === undefined) this.sessions.delete(id);
    else this.sessions.set(id, { ...content, entered: new Set(content.elections) });
  }

  /** The session with this id; undefined if it has ended. */
  get(id: string): SessionContent | undefined {
    return this.sessions.get(id);
  }

  /** Whether a session holds this election, or takes part in it. */
  isUsed(election: string, holder: string): boolean {
    return this.sessions.has(holder) || this.isListed(election);
  }

  /** Whether some node has entered this election by itself. */
  isListed(election: string): boolean {
    return [...this.sessions.values()].some(({ entered }) => entered.has(election));
  }

  /** The node that should lead this election. A starting node is only chosen if all are, and `but` only if no other is left. */
  preferred(election: string, but?: string): string | undefined {
    const candidates = [...this.sessions.values()].filter(({ entered }) => entered.has(election));
    const all = candidates.map(({ node }) => node);
    const started = all.filter((name) => !this.isStarting(name));
    const names = started.length > 0 ? started : all;
    return (
      ownerOf(
        election,
        names.filter((name) => name !== but),
      ) ?? ownerOf(election, names)
    );
  }
}
