import { readPages } from '../../docs/pages.js';

const page = readPages('deploy/engines', 'deploy/orms');
const blocks = Array.from(page.matchAll(/^```\w*\n(.*?)\n```$/gms), ([, code = '']) => code);

/** The code blocks of the pages on engines that contain this text; at least one. */
export function documented(text: string): readonly string[] {
  const found = blocks.filter((code) => code.includes(text));
  if (found.length === 0) throw new Error(`no code block contains ${text}`);
  return found;
}
