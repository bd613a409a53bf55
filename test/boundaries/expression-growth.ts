/** Looks for a text on which a regular expression takes more than linear time. It repeats parts of texts that the expression matches. */
import { runInNewContext } from 'node:vm';

const TOKEN =
  /\\[pP]\{\w+\}|\\u\w{4}|\\x\w\w|\\.|\[(?:\\.|[^\]\\])*\]|\((?:\?(?:<?[=!]|:|<\w+>))?|(?:[*+?]|\{[\d,]+\})\??|./gs;
const CHARS = ' 1a0A-./:@,=#*"\'\n\r\t_+?&;[]{}()\\<>!|^$%~bcdefhmswy\x80'.split('');
const SAMPLES = 12;
const ENDINGS = ['\0', '\n!\n!'];
/** A quick trial selects the texts for a long one. On that, linear time is a few milliseconds, and quadratic time is seconds. */
const TRIALS = [
  { chars: 4_000, ms: 0.25 },
  { chars: 200_000, ms: 150 },
  // A collection of the large heap that earlier specs have left can make one trial slow.
  { chars: 200_000, ms: 150 },
];

/** Returns the start of such a text. */
export function findSlowText(expression: RegExp): string | undefined {
  for (const [start, part] of listRepetitions(expression))
    for (const ending of ENDINGS) {
      const isSlow = TRIALS.every(
        ({ chars, ms }) => measureMs(expression, start + part.repeat(chars / part.length) + ending) > ms,
      );
      if (isSlow) return start + part.repeat(3);
    }
  return undefined;
}

/** The long trial counts the processor time of this thread, so a busy machine fails no expression. */
function measureMs(expression: RegExp, text: string): number {
  const search = (): unknown => (expression.global ? text.replace(expression, '') : text.search(expression));
  if (text.length < 10_000) {
    const begun = performance.now();
    search();
    return performance.now() - begun;
  }
  const before = process.threadCpuUsage();
  try {
    runInNewContext('search()', { search }, { timeout: 1_500 });
  } catch {
    // The time until the interruption counts.
  }
  return process.threadCpuUsage(before).user / 1_000;
}

function listRepetitions(expression: RegExp): Iterable<readonly [start: string, part: string]> {
  const found = new Map<string, readonly [string, string]>();
  let seed = 1;
  const draw = (count: number): number => (seed = (seed * 48_271) % 2_147_483_647) % count;
  for (let round = 0; round < SAMPLES; round++) {
    const sample = drawMatch([...(expression.source.match(TOKEN) ?? [])], expression, draw);
    for (let end = 1; end <= sample.length; end++)
      for (const from of [0, end - 1, end - 2, draw(end)]) {
        const [start, part] = [sample.slice(0, Math.max(0, from)), sample.slice(Math.max(0, from), end)];
        for (const each of start === '' ? ['', 'x'] : [start]) found.set(`${each}\0${part}`, [each, part]);
      }
  }
  return found.values();
}

/** Takes the tokens up to the end of their group. */
function drawMatch(tokens: string[], expression: RegExp, draw: (count: number) => number): string {
  const choices: string[] = [];
  let parts: string[] = [];
  for (let token = tokens.shift(); token !== undefined && token !== ')'; token = tokens.shift()) {
    if (token === '|') {
      choices.push(parts.join(''));
      parts = [];
    } else if (token.startsWith('(')) {
      const inner = drawMatch(tokens, expression, draw);
      parts.push(token.endsWith('!') ? '' : inner);
    } else if (/^[*+?{]/.test(token)) {
      const least = Number(/\d+/.exec(token)?.[0] ?? token.startsWith('+'));
      parts.push((parts.pop() ?? '').repeat(least || Math.min(1, draw(4))));
    } else if (/^(?:[$^]|\\[bB\d])/.test(token)) parts.push('');
    else {
      const atom = new RegExp(token, expression.unicode ? 'u' : '');
      const fitting = CHARS.filter((char) => atom.test(char));
      // A character that the expression also names elsewhere is the likeliest to be ambiguous.
      const named = fitting.filter((char, at) => at < 2 || expression.source.includes(char));
      parts.push(named[draw(named.length)] ?? token.slice(-1));
    }
  }
  choices.push(parts.join(''));
  return choices[draw(choices.length)] ?? '';
}
