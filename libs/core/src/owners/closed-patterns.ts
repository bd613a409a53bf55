/**
 * The patterns of which an election has been closed (L20). The store cannot keep each closed id for ever, so one entry for its pattern says
 * that such an id has an owner only while it is open. A program that closes nothing has no such entry.
 */
import { Inject, Injectable } from '@nestjs/common';
import { keyMatcher } from '../support/key-pattern.js';
import { attempt } from '../node/attempt.js';
import type { ClusterStore } from '../store/cluster-store.js';
import { OPENING_PREFIX } from '../store/own-entries.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { OWN_STORE } from '../node/tokens.js';
import { readOpening, type Opening } from './opening.js';
import { OwnerOffers } from './owner-offers.js';

const MARK: Opening = { id: '', isClosed: true };

@Injectable()
export class ClosedPatterns {
  /** Undefined until the next question after a change. */
  private matchers: ReadonlyMap<string, (name: string) => boolean> | undefined;
  private readonly explained = new Set<string>();

  constructor(
    @Inject(OWN_STORE) private readonly store: ClusterStore,
    @Inject(OwnerOffers) private readonly offers: OwnerOffers,
  ) {
    store.internals.keySpace.changes.subscribe(({ key }) => isMark(key) && this.forgetMarks());
  }

  /** The marked pattern that matches the name, by this node's copy of the store. */
  findPattern(name: string): string | undefined {
    if (!this.store.ready) return undefined;
    this.matchers ??= new Map(
      Array.from(this.store.internals.keySpace.entries(OPENING_PREFIX), ([key]) => key)
        .filter(isMark)
        .map((key) => key.slice(OPENING_PREFIX.length))
        .map((pattern) => [pattern, keyMatcher(pattern)]),
    );
    return this.matchers.entries().find(([, matches]) => matches(name))?.[0];
  }

  forgetMarks(): void {
    this.matchers = undefined;
  }

  /** Marks the narrowest pattern of a closed election. Until that has succeeded, each closed election keeps an entry of its own. */
  async markPattern(name: string): Promise<void> {
    const [pattern] = this.offers.listPatterns(name).sort((one, other) => other.length - one.length);
    if (pattern === undefined || this.findPattern(name) !== undefined) return;
    await attempt(`store that elections such as ${name} are closed`, () =>
      this.store.internals.changeEntry<Opening>(
        OPENING_PREFIX + pattern,
        (value) => (readOpening(value) ? undefined : MARK),
        () => 0,
      ),
    );
  }

  /** The name may never have been open, and then its caller expects a leader. */
  explainRefusal(name: string, pattern: string): void {
    if (this.explained.has(pattern)) return;
    this.explained.add(pattern);
    new TextLogger('ClusterLeadership').warn(
      `election() has entered nothing, because ${name} is not open, and this cluster opens and closes the elections of ${pattern}. Call openElection() to begin it, or peekElection() to look at it, or choose a name outside of that pattern`,
    );
  }
}

function isMark(key: string): boolean {
  return key.startsWith(OPENING_PREFIX) && key.includes('*');
}
