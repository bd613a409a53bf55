/** `docs/reference/errors.md` explains every code, and every logged warning that does not state its remedy. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

const ROOT = join(__dirname, '../..');
const page = readFileSync(join(ROOT, 'docs/reference/errors.md'), 'utf8');
const rows = page.split('\n').filter((line) => line.startsWith('|'));
const [, blocked = '', uncoded = ''] = page.split(/^#+ (?:Blocked work|Log messages without a code)$/m);
/** A quoted message has several words, unlike the name of an option. */
const quoted = Array.from(uncoded.matchAll(/`([^`\n]+)`/g), ([, text = '']) => text).filter((text) =>
  text.includes(' '),
);

function* sources(folder = join(ROOT, 'libs')): Generator<string> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory() && !['node_modules', 'dist', 'testing', 'page'].includes(entry.name))
      yield* sources(path);
    else if (/(?<!\.spec|\.fixture|text-logger)\.ts$/.test(entry.name)) yield path;
  }
}

it.each([
  ['error', 'libs/protocol/src/error.ts', 'ClusterErrorCode'],
  ['warning', 'libs/core/src/node/warnings/warnings.ts', 'WarningCode'],
])('has a row for each %s code', (_kind, file, type) => {
  const [union = ''] = new RegExp(`type ${type} =[^;]*`).exec(readFileSync(join(ROOT, file), 'utf8')) ?? [];
  const codes = Array.from(union.matchAll(/'(\w+)'/g), ([, code = '']) => code);
  expect(codes.length).toBeGreaterThan(20);
  expect(codes.filter((code) => !rows.some((row) => row.startsWith(`| \`${code}\` `)))).toEqual([]);
});

/** A call that logs, and its first argument: joined strings, or an expression. */
const LOGGED =
  /(?<!subscriber)\.(?:warn|error|logOnce)\(\s*(?!'log')(?:'warn',\s*)?((?:(?:'(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\])*`)[\s+]*)+|[^\s'`][^,\n]*)/g;
/** Expressions whose messages are made elsewhere, with those messages. */
const MADE_ELSEWHERE: Readonly<Record<string, string>> = {
  'this.whyNotGreen());': 'no quorum: ',
  'messageOf(error));':
    'handlers of cluster events and messages need a singleton…. …Move them to a provider of the default scope',
  'leadership.refusal().message);': 'needs a quorum, and this cluster does not know its size; set size',
  'shortHistory);': 'has no unit, so it is read as milliseconds; write 30d',
  what: 'the store of this node stopped; restart the process',
  failure: ' was not cached',
  '`${refusal.message}. It is skipped`': 'In a unit test, bind it to fakeLeadership()',
  '`the job ${idOf(key)} does not run yet: ${explainPredecessor(follows)}`':
    'If it is that job, add formerNames',
  'locked);': 'so pg_dump and nodes with those roles fail. Run as administrator',
  'text);': 'the entries of the store and the schedules when its memory is full: set maxmemory-policy',
};
/** These calls log a warning with a code, which has its row, or pass on the message of another call. */
const PASSED_ON =
  /^(?:'CLUSTER_\w+'|`\$\{message\} \(\$\{code\}\)`|`\$\{failure\}: \$\{messageOf\(error\)\}`)$/i;
/** A remedy is a clause that begins with one of these imperatives. */
const REMEDY =
  /(?:^|[.;:,] …?)(?:add|append|bind|build|call|change|check|choose|create|edit|give|inject|install|keep|let|make|mark|move|name|pass|raise|remove|restart|return|run|schedule|send|set|start|subscribe|update|use|wait|write)\b/i;

/** The message with `…` for each inserted value. */
const textOf = (logged: string): string =>
  MADE_ELSEWHERE[logged] ??
  logged.replace(/\$\{[^{}]*\}/g, '…').replace(/['`]\s*\+\s*['`]|^['`]|['`]\s*$/g, '');

const longestPartOf = (text: string): string =>
  text.split('…').reduce((one, other) => (other.length > one.length ? other : one));

const isQuoted = (part: string): boolean =>
  quoted.some(
    (text) => text.includes(part) || text.split('…').some((each) => each.length > 10 && part.includes(each)),
  );

const files = Array.from(sources(), (path) => ({
  path: relative(ROOT, path),
  code: readFileSync(path, 'utf8'),
}));
const isInSource = (text: string): boolean => files.some(({ code }) => code.includes(text));

it('explains each logged warning or error that does not state its remedy', () => {
  const messages = files.flatMap(({ path, code }) =>
    Array.from(code.matchAll(LOGGED), ([, logged = '']) => logged)
      .filter((logged) => !PASSED_ON.test(logged))
      .map((logged) => ({ path, text: textOf(logged) })),
  );
  expect(messages.length).toBeGreaterThan(40);
  expect(messages.filter(({ text }) => !REMEDY.test(text) && !isQuoted(longestPartOf(text)))).toEqual([]);
});

it('knows the messages that are made elsewhere as the source has them', () => {
  const parts = Object.values(MADE_ELSEWHERE).flatMap((text) => text.split('…'));
  expect(parts.filter((part) => !isInSource(part))).toEqual([]);
});

it('finds each cause of blocked work by words that the source has', () => {
  const causes = Array.from(blocked.matchAll(/^\| `([^`]+)`/gm), ([, text = '']) => longestPartOf(text));
  expect(causes.length).toBeGreaterThan(10);
  expect(causes.filter((cause) => !isInSource(cause))).toEqual([]);
});
