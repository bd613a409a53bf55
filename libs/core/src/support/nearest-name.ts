/** Finds the name that a misspelt one stands for. */
import { distance } from 'fastest-levenshtein';
import { folded } from './typed-value.js';

/** What other libraries call an option. */
const SYNONYMS = new Map([
  ['retries', 'attempts'],
  ['retry', 'attempts'],
  ['maxretries', 'attempts'],
]);

/** `; did you mean …?`, or nothing without known names. */
export function didYouMean(name: string, known: readonly string[]): string {
  const typed = folded(name.slice(0, 100));
  const [best] = known
    .map((candidate) => ({
      candidate,
      cost: candidate === SYNONYMS.get(typed) ? 0 : costOf(typed, folded(candidate)),
    }))
    .sort((one, other) => one.cost - other.cost);
  return best === undefined ? '' : `; did you mean ${best.candidate}?`;
}

/** A whole word too many or too few, such as a unit or a group, costs little more than two wrong letters. */
function costOf(typed: string, known: string): number {
  const edits = distance(typed, known);
  // An abbreviation is likelier than a further word.
  if (known.startsWith(typed)) return Math.min(edits, 2 + edits / 10_000);
  return known.includes(typed) || typed.includes(known) ? Math.min(edits, 2 + edits / 100) : edits;
}
