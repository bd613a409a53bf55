/**
 * `NODE_OPTIONS` for the worker thread. Node runs preloads in every thread, and a preload that listens on a
 * port would fail the second time. The loaders of Yarn PnP stay, because no package is found without them.
 */
const PRELOADS: ReadonlySet<string> = new Set([
  '-r',
  '--require',
  '--import',
  '--loader',
  '--experimental-loader',
]);

/** The options without preloads. */
export function withoutPreloads(nodeOptions: string): string {
  return joined(grouped(nodeOptions).filter((group) => !isPreload(group) || isPnp(group)));
}

/** Only the loaders of Yarn PnP. For options that Node rejects for a thread. */
export function onlyPnp(nodeOptions: string): string {
  return joined(grouped(nodeOptions).filter((group) => isPreload(group) && isPnp(group)));
}

/** Groups each option with its value, after `=` or a space. */
function grouped(nodeOptions: string): string[][] {
  const groups: string[][] = [];
  for (const token of tokens(nodeOptions)) {
    const last = groups.at(-1);
    if (last === undefined || token.startsWith('-')) groups.push([token]);
    else last.push(token);
  }
  return groups;
}

/**
 * Splits like Node does: spaces separate, double quotes group, and a backslash within quotes escapes the next
 * character.
 */
function tokens(nodeOptions: string): string[] {
  const pattern = /(?:"(?:\\.|[^"\\])*"?|[^\s"])+/gu;
  return [...nodeOptions.matchAll(pattern)].map(([token]) =>
    token.replaceAll(/"((?:\\.|[^"\\])*)"?/gu, (_, quoted: string) => quoted.replaceAll(/\\(.)/gu, '$1')),
  );
}

function joined(groups: readonly (readonly string[])[]): string {
  return groups.flat().map(quoted).join(' ');
}

function quoted(token: string): string {
  return /[\s"]/u.test(token) ? `"${token.replaceAll(/["\\]/gu, String.raw`\$&`)}"` : token;
}

function isPreload([option = '']: readonly string[]): boolean {
  return PRELOADS.has(option.split('=', 1)[0] ?? option);
}

function isPnp(group: readonly string[]): boolean {
  return /(?:^|[\\/=])\.pnp\.[^\\/]*$/u.test(group.at(-1) ?? '');
}
