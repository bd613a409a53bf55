/** Each id of a rule in comments and titles of tests is in the list of rules. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

const ROOT = join(__dirname, '../..');
const SKIPPED = new Set(['node_modules', 'dist', 'test-results']);

/** Strings are matched first, because they may contain what looks like a comment. */
const STRING_OR_COMMENT = /'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`|(\/\*[^]*?\*\/|\/\/.*)/g;
const CODE_IN_TEXT = /```[^]*?```|`[^`\n]*`/g;
/** A string with three words or more is a message or the title of a test. One with several lines is code. */
const SENTENCE = /^[^\n]*\w [^\n]*\w [^\n]*\w[^\n]*$/;

/** The comments, messages and titles in code, or the text of a transcript. */
function proseOf(path: string, text: string): string {
  if (path.endsWith('.txt')) return text.replace(CODE_IN_TEXT, ' ');
  return Array.from(
    text.matchAll(STRING_OR_COMMENT),
    ([all, comment]) =>
      comment?.replace(CODE_IN_TEXT, ' ') ?? (SENTENCE.test(all) ? all.replace(/\$\{[^}]*\}/g, ' ') : ''),
  ).join('\n');
}

function* filesIn(folder: string): Generator<string> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory() && !SKIPPED.has(entry.name)) yield* filesIn(path);
    else if (/(?<!\.generated)\.(?:[cm]?[jt]s|txt)$/.test(entry.name)) yield path;
  }
}

const idsIn = (page: string, pattern: RegExp): string[] =>
  Array.from(readFileSync(join(ROOT, 'docs/internals', page), 'utf8').matchAll(pattern), ([, id = '']) => id);

it('all rules that code and tests name exist', () => {
  const rules = new Set([...idsIn('rules.md', /^\| ([A-Z]\d+) /gm), ...idsIn('store.md', /\*\*(I\d+)\*\*/g)]);
  const families = new Set(Array.from(rules, (id) => id.charAt(0)));
  const named = new RegExp(`\\b[${[...families].join('')}]\\d{1,2}\\b`, 'g');
  const unknown = ['libs', 'apps', 'test', 'bench', 'scripts'].flatMap((top) =>
    [...filesIn(join(ROOT, top))].flatMap((path) =>
      Array.from(proseOf(path, readFileSync(path, 'utf8')).matchAll(named), ([id]) => id)
        .filter((id) => !rules.has(id))
        .map((id) => `${relative(ROOT, path)}: ${id}`),
    ),
  );
  expect(rules.size).toBeGreaterThan(140);
  expect(unknown).toEqual([]);
});
