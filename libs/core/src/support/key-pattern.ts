/** Patterns for store keys. `*` matches any characters; everything else matches itself. */

/**
 * Returns a function that tests keys against the pattern. Without a pattern all keys match. Each `*` takes
 * linear time.
 */
export function keyMatcher(pattern: string | undefined): (key: string) => boolean {
  if (pattern === undefined || pattern === '*') return () => true;
  const [head = '', ...rest] = pattern.split('*');
  const tail = rest.pop();
  if (tail === undefined) return (key) => key === pattern;
  return (key) => {
    const end = key.length - tail.length;
    if (end < head.length || !key.startsWith(head) || !key.endsWith(tail)) return false;
    let from = head.length;
    for (const part of rest) {
      const found = key.indexOf(part, from);
      if (found < 0 || found + part.length > end) return false;
      from = found + part.length;
    }
    return true;
  };
}

/** The text with which each matching key begins. */
export function prefixOf(pattern: string | undefined): string {
  return pattern?.split('*', 1)[0] ?? '';
}
