/** What the application has of its process. */
import type { Fact, Launch } from '../story/notes.js';

export interface Surroundings extends Launch {
  readonly now: () => number;
  readonly random: () => number;
  readonly sleep: (ms: number) => Promise<void>;
  readonly note: (fact: Fact) => void;
}
