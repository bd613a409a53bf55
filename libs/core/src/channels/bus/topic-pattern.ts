/**
 * Patterns of topics, as nodes announce them to each other. In a glob, `*` is any text, `+` is one or more characters other
 * than a dot, `?` is one character, `[a-c]` and `[^a-c]` are sets, and `\` escapes.
 */

/** Topics of this library and its adapters. A glob only matches those whose beginning it spells out. */
const RESERVED = /^(?:nest-cluster:|pattern[:@]|socket\.io$|graphql$)/;

export type TopicMatcher = (topic: string) => boolean;

interface Step {
  readonly accepts: (character: string) => boolean;
  /** Takes any number of characters instead of one. */
  readonly repeats: boolean;
}

/** The glob that matches only this text. */
export function literalGlob(text: string): string {
  return text.replace(/[*+?[\\]/g, '\\$&');
}

/** The glob of a text in which only `*` is special. */
export function starGlob(text: string): string {
  return text.split('*').map(literalGlob).join('*');
}

/** The glob of a pattern of Redis, in which `+` is not special. */
export function redisGlob(pattern: string): string {
  return pattern.replace(/\\.|\+/gs, (one) => (one === '+' ? '\\+' : one));
}

/** Does not backtrack, as a regular expression would: the glob may come from a peer, and the topic from a user. */
export function topicMatcher(glob: string): TopicMatcher {
  const [head = ''] = glob.split(/[*+?[\\]/, 1);
  const steps = splitGlob(glob.slice(head.length)).flatMap(stepsOf);
  const isReserved = RESERVED.test(head);
  return (topic) =>
    topic.startsWith(head) && (isReserved || !RESERVED.test(topic)) && fits(steps, topic.slice(head.length));
}

/** A set without its end is plain text. It is taken as a whole first, so that the end is looked for only once. */
function splitGlob(glob: string): string[] {
  return [...glob.matchAll(/\\.|\[(?:\\.|[^\]\\])+(\]?)|./gsu)].flatMap(([token, end]) =>
    end === '' ? (token.match(/\\.|./gsu) ?? []) : [token],
  );
}

function fits(steps: readonly Step[], text: string): boolean {
  const characters = Array.from(text);
  // For each number of characters, whether the steps so far can take exactly so many.
  let reached = [true];
  for (const { accepts, repeats } of steps) {
    const next = [repeats && reached[0] === true];
    characters.forEach((character, at) => {
      const takes = (repeats ? next : reached)[at] === true && accepts(character);
      next.push(takes || (repeats && reached[at + 1] === true));
    });
    reached = next;
  }
  return reached[characters.length] === true;
}

function stepsOf(token: string): readonly Step[] {
  if (token === '*' || token === '?') return [{ accepts: () => true, repeats: token === '*' }];
  if (token === '+') return [false, true].map((repeats) => ({ accepts: (one) => one !== '.', repeats }));
  if (token.startsWith('[') && token.length > 1) return [setOf(token.slice(1, -1))];
  const literal = token.replace(/^\\(?=.)/s, '');
  return [{ accepts: (one) => one === literal, repeats: false }];
}

function setOf(content: string): Step {
  const isNegated = content.startsWith('^');
  const ranges = [...content.slice(isNegated ? 1 : 0).matchAll(/\\?(.)(?:-\\?(.))?/gsu)];
  return {
    accepts: (one) =>
      ranges.some(([, first = '', last = first]) => first <= one && one <= last) !== isNegated,
    repeats: false,
  };
}
