/** `docs/reference/errors.md` explains every error code, every warning, and every logged warning . */
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

const ROOT = join(__dirname, '../..');
const page = readFileSync(join(ROOT, 'docs/reference/errors.md'), 'utf8');
const rows = page.split('\n').filter((line) => line.startsWith('|'));
const explained = Array.from(page.matchAll(/`([^`\n]+)`/g), ([, text = '']) => text);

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
  ['warning', 'libs/core/src/nest/warnings/warnings.ts', 'WarningCode'],
])('has a row for each %s code', (_kind, file, type) => {
  const [union = ''] = new RegExp(`type ${type} =[^;]*`).exec(readFileSync(join(ROOT, file), 'utf8')) ?? [];
  const codes = Array.from(union.matchAll(/'(\w+)'/g), ([, code = '']) => code);
  expect(codes.length).toBeGreaterThan(20);
  expect(codes.filter((code) => !rows.some((row) => row.startsWith(`| \`${code}\` `)))).toEqual([]);
});

/** A call that logs, and its first argument: joined strings, or an expression. */
const LOGGED =
  /(?<!subscriber)\.(?:warn|error|logOnce)\(\s*(?!'log')(?:'warn',\s*)?((?:(?:'(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\])*`)[\s+]*)+|[^\s'`][^,\n]*)/g;
/** Expressions whose messages are made elsewhere, with the start of a message. */
const MADE_ELSEWHERE: Readonly<Record<string, string>> = {
  'this.whyNotGreen());': 'no quorum: ',
  'messageOf(error));': 'handlers of cluster events and messages need a singleton',
  'leadership.refusal().message);': 'the election … needs a quorum',
  'shortHistory);': 'has no unit, so it is read as milliseconds',
  what: 'the store of this node stopped; restart the process',
  failure: ' was not cached',
  'locked);': 'some tables of the cluster lack the grants of its others',
  'text);':
    'Redis may delete the entries of the store and the schedules when its memory is full: set maxmemory-policy',
  '`${message} (${code})`': 'CLUSTER_NOT_GREEN',
};

/** The message with `…` for each inserted value. */
const textOf = (logged: string): string =>
  MADE_ELSEWHERE[logged] ??
  logged.replace(/\$\{[^{}]*\}/g, '…').replace(/['`]\s*\+\s*['`]|^['`]|['`]\s*$/g, '');

const longestPartOf = (text: string): string =>
  text.split('…').reduce((one, other) => (other.length > one.length ? other : one));

const isExplained = (part: string): boolean =>
  explained.some(
    (text) => text.includes(part) || text.split('…').some((each) => each.length > 10 && part.includes(each)),
  );

it('explains each message that is logged as a warning or error', () => {
  const messages = [...sources()].flatMap((path) =>
    Array.from(readFileSync(path, 'utf8').matchAll(LOGGED), ([, logged = '']) => ({
      path: relative(ROOT, path),
      text: textOf(logged),
    })),
  );
  expect(messages.length).toBeGreaterThan(40);
  expect(messages.filter(({ text }) => !isExplained(longestPartOf(text)))).toEqual([]);
});
