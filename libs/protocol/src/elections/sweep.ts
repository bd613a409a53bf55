/**
 * Deletes the registers of elections that have no candidate (L18). That is safe at any time: a node waits a whole session before it
 * takes an election without a register (L1), and revisions grow across all keys (L3).
 */
import type { Candidates } from './candidates.js';
import type { ElectionContext } from './context.js';
import { ELECTIONS, type ElectionContent, type ElectionRecord } from './machine.js';

/** An election must be unused in two rounds, so that a restart of its only candidate costs no wait. In milliseconds. */
const ROUND_MS = 300_000;
/** Number of deletes at a time, and the pause before further ones in milliseconds. */
const DELETES_MAX = 100;
const PAUSE_MS = 1_000;

export class Sweep {
  private roundAt: number | undefined;
  /** The registers that the last round has found unused, with their revisions. */
  private unused = new Map<string, number>();

  constructor(
    private readonly context: ElectionContext,
    private readonly candidates: Candidates,
    private readonly records: ReadonlyMap<string, ElectionRecord<ElectionContent>>,
  ) {}

  nextDeadline(): number {
    return this.roundAt ?? Infinity;
  }

  review(now: number): void {
    const { context, candidates, records } = this;
    if (records.size === 0 || context.config.isSweeper === undefined) return void (this.roundAt = undefined);
    if (now < (this.roundAt ??= now + ROUND_MS)) return;
    const unused = [...records]
      .filter(([name, { content }]) => !candidates.isUsed(name, content.session))
      .map(([name, { revision }]) => [name, revision] as const);
    const due = context.config.isSweeper()
      ? unused.filter(([name, revision]) => this.unused.get(name) === revision)
      : [];
    for (const [name, revision] of due.splice(0, DELETES_MAX))
      context.execute(`${ELECTIONS}:${name}`, { type: 'delete', revision }, PAUSE_MS);
    this.unused = new Map(due.length > 0 ? due : unused);
    this.roundAt = now + (due.length > 0 ? PAUSE_MS : ROUND_MS);
  }
}
