/** Keeps the scrapes of nodes in virtual time, and lets promtool evaluate the shipped rules on them. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export const SCRAPE_MS = 15_000;
const RULES = join(__dirname, '../../../deploy/prometheus/nest-cluster.rules.yml');
const WATCHED = new Set(readFileSync(RULES, 'utf8').match(/cluster_\w+/g));
// This measures the real event loop of the test.
WATCHED.delete('cluster_main_thread_lag_seconds');

export class Scrapes {
  private readonly series = new Map<string, string[]>();
  private count = 0;

  /** Takes the answer of each target that is up. */
  addScrape(answers: readonly (readonly [instance: string, text: string])[]): void {
    for (const [instance, text] of answers)
      for (const [, name = '', labels = '', value = ''] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
        if (!WATCHED.has(name)) continue;
        const key = `${name}{job="shop",instance="${instance}",${labels}}`;
        const values = this.series.get(key) ?? [];
        values[this.count] = value;
        this.series.set(key, values);
      }
    this.count++;
  }

  /** The names of the alerts that have fired at some time, and of those that fire at the last scrape. */
  findAlerts(ignored?: RegExp): { fired: string[]; firing: string[] } {
    const end = `${(this.count - 1) * SCRAPE_MS}ms`;
    const expr = `count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[${end}]))
      or count by (alertname, alertstate) (ALERTS{alertstate="firing"}) or vector(0)`;
    const kept = [...this.series].filter(([series]) => !ignored?.test(series));
    // promtool prints a result only if it is unexpected, so none is expected.
    const output = runPromtool({
      interval: `${SCRAPE_MS}ms`,
      input_series: kept.map(([series, values]) => ({
        series,
        values: Array.from(
          { length: this.count },
          (_, at) => values[at] ?? (values[at - 1] ? 'stale' : '_'),
        ).join(' '),
      })),
      promql_expr_test: [{ expr, eval_time: end, exp_samples: [] }],
    });
    const [, result] = output.split('got:');
    if (result === undefined) throw new Error(`promtool has not evaluated the rules: ${output}`);
    const list = (pattern: RegExp) => Array.from(result.matchAll(pattern), ([, name = '']) => name).sort();
    return { fired: list(/alertname="Cluster(\w+)"\}/g), firing: list(/alertname="Cluster(\w+)",/g) };
  }
}

function runPromtool(test: object): string {
  const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-alerts-'));
  const file = join(folder, 'story.yml');
  writeFileSync(
    file,
    JSON.stringify({ rule_files: [RULES], evaluation_interval: `${SCRAPE_MS}ms`, tests: [test] }),
  );
  const { stdout, stderr, error } = spawnSync('promtool', ['test', 'rules', file], {
    encoding: 'utf8',
    timeout: 120_000,
  });
  rmSync(folder, { recursive: true });
  if (error) throw error;
  return stdout + stderr;
}
