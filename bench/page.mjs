// Writes the rows of a part into docs/benchmarks.md, with a chart, and with how they were measured.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism, cpus } from 'node:os';
import { join } from 'node:path';
import { format, resolveConfig } from 'prettier';
import { ROOT } from './builds.mjs';
import { chartOf } from './chart.mjs';

const PAGE = join(ROOT, 'docs/benchmarks.md');
const sectionOf = (part) => new RegExp(`(?<=<!-- bench ${part} -->)[^]*?(?=<!-- end -->)`);

export const hasSection = (part) => sectionOf(part).test(readFileSync(PAGE, 'utf8'));

/** Ratios must be costs: the lower, the better. */
export async function writeSection(part, rows, { builds, quick }) {
  const bars = rows.filter(({ ratio }) => ratio !== undefined);
  if (bars.length === 0) throw new Error(`${part} has measured nothing, so its figures were not replaced`);
  const others = rows.some(({ beside }) => beside.length > 0) ? builds.slice(1).map(({ name }) => name) : [];
  const image = `images/bench-${part}.svg`;
  writeFileSync(join(ROOT, 'docs', image), chartOf(bars));
  const command = [
    'npm run bench --',
    part,
    ...others.map((name) => `--beside ${name}`),
    ...(quick ? ['--quick'] : []),
  ];
  const commit = String(execFileSync('git', ['rev-parse', '--short', 'HEAD'], { cwd: ROOT })).trim();
  const section = `

![The ratios of the next table as bars](${image})

${tableOf(rows, others)}

\`${command.join(' ')}\` at commit \`${commit}\`, on ${availableParallelism()} cores (${cpus()[0].model}) with Node ${process.versions.node}.

`;
  const page = readFileSync(PAGE, 'utf8').replace(sectionOf(part), () => section);
  writeFileSync(PAGE, await format(page, { ...(await resolveConfig(PAGE)), filepath: PAGE }));
}

function tableOf(rows, others) {
  const head = [
    'work',
    'nest-cluster',
    'compared with',
    'ratio',
    ...others.map((name) => `ratio of \`${name}\``),
  ];
  const body = rows.map(({ what, figure, baseline, ratio, beside }) => [
    what,
    figure,
    baseline,
    ratio?.toFixed(2),
    ...others.map((_, at) => beside[at]?.ratio?.toFixed(2)),
  ]);
  return [head, head.map(() => '-'), ...body].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
