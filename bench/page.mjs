// Writes the rows of a part into the page that has its section, with how they were measured.
import { readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism, cpus } from 'node:os';
import { join } from 'node:path';
import { format, resolveConfig } from 'prettier';
import { ROOT } from './builds.mjs';
import { listHeadlines } from './headlines.mjs';

const PAGE = join(ROOT, 'docs/benchmarks.md');
const PAGES = [PAGE, join(ROOT, 'docs/internals/benchmarks.md')];
const README = join(ROOT, 'README.md');
const sectionOf = (part) => new RegExp(`(?<=<!-- bench ${part} -->)[^]*?(?=<!-- end -->)`);
const findPage = (part) => PAGES.find((file) => sectionOf(part).test(readFileSync(file, 'utf8')));

export const hasSection = (part) => findPage(part) !== undefined;

/** Ratios must be costs: the lower, the better. The page shows only the current build. */
export async function writeSection(part, rows, { quick }) {
  if (rows.length === 0) throw new Error(`${part} has measured nothing, so its figures were not replaced`);
  const { version } = JSON.parse(readFileSync(join(ROOT, 'libs/core/package.json'), 'utf8'));
  const setup = `release ${version} on ${availableParallelism()} cores (${cpus()[0].model}) with Node ${process.versions.node}`;
  const file = findPage(part);
  // A page names its setup once. A table of another setup says so, and a spec then fails until all are measured alike.
  const note = readFileSync(file, 'utf8').includes(`The figures are those of ${setup}.`)
    ? ''
    : ` These figures are those of ${setup}.`;
  const section = `

${tableOf(rows.filter(({ isNoisy }) => !isNoisy))}

Measured with \`npm run bench -- ${part}${quick ? ' --quick' : ''}\`.${note}

`;
  await replaceSection(file, part, section);
  mergeSetups(file, setup);
  const page = readFileSync(PAGE, 'utf8');
  const headlines = listHeadlines((name) => sectionOf(name).exec(page)?.[0] ?? '');
  await replaceSection(README, 'headlines', `\n\n${headlines}\n\n`);
}

/** Once each table is of the new setup, that becomes the setup of the page. */
function mergeSetups(file, setup) {
  const page = readFileSync(file, 'utf8');
  const note = ` These figures are those of ${setup}.`;
  if (!page.match(/^Measured with .*/gm).every((line) => line.endsWith(note))) return;
  writeFileSync(
    file,
    page.replaceAll(note, '').replace(/(?<=^The figures are those of ).*/m, () => `${setup}.`),
  );
}

/** @type {(file: string, part: string, section: string) => Promise<void>} */
async function replaceSection(file, part, section) {
  const text = readFileSync(file, 'utf8').replace(sectionOf(part), () => section);
  writeFileSync(file, await format(text, { ...(await resolveConfig(file)), filepath: file }));
}

/** A row is either one comparison, or one system with `columns` of its own. */
function tableOf(rows) {
  const records = rows.map(({ what, figure, baseline, ratio, columns, heading = 'system' }) =>
    columns
      ? { [heading]: what, ...columns }
      : { work: what, 'nest-cluster': figure, 'compared with': baseline, ratio: ratio && ratioText(ratio) },
  );
  const [head, body] = [Object.keys(records[0]), records.map(Object.values)];
  return [head, head.map(() => '-'), ...body].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

/** Ratios change by about a tenth between runs, so a second decimal would be noise. */
function ratioText(ratio) {
  return ratio.toFixed(ratio < 0.1 ? 2 : 1);
}
