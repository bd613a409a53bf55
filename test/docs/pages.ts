import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const DOCS = join(__dirname, '../../docs');

/** Returns the text of pages such as `guides/jobs`. */
export function readPages(...pages: readonly string[]): string {
  return pages.map((page) => readFileSync(join(DOCS, `${page}.md`), 'utf8')).join('\n');
}

/** Returns the code blocks from a heading on. */
export function readBlocks(page: string, heading: string): string[] {
  const [, section = ''] = readPages(page).split(`# ${heading}\n`);
  return Array.from(section.matchAll(/```\w+\n([^]*?)```/g), ([, code = '']) => code);
}

/** Returns what the manual prints of a file in this folder: its region `printed`, or else all of it. */
export function readExample(file: string): string {
  const code = readFileSync(join(__dirname, file), 'utf8');
  const [, indent, region] = /^( *)\/\/ #region printed\n([^]*?) *\/\/ #endregion/m.exec(code) ?? [];
  return region?.replace(new RegExp(`^${indent}`, 'gm'), '') ?? code;
}

export function listPages(...folders: readonly string[]): string[] {
  return folders.flatMap((folder) =>
    readdirSync(join(DOCS, folder)).map((file) => `${folder}/${file.replace('.md', '')}`),
  );
}
