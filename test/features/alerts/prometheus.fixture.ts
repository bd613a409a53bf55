/** Keeps the answers of nodes in virtual time, and lets promtool evaluate the shipped rules on what a Prometheus would scrape of them. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** The time between two recorded answers. Each interval of a Prometheus is a multiple of it. */
export const SCRAPE_MS = 15_000;
/** Prometheus ends the series of a target that discovery has removed only so many intervals after its last scrape. */
const LINGERING_INTERVALS = 2.1;
const RULES = join(__dirname, '../../../deploy/prometheus/nest-cluster.rules.yml');
const WATCHED = new Set(readFileSync(RULES, 'utf8').match(/cluster_\w+/g));
// This measures the real event loop of the test.
WATCHED.delete('cluster_main_thread_lag_seconds');

/** The value of each series. A key is the name and the metric's own labels, without the closing brace. */
type Answer = ReadonlyMap<string, string>;

/** How a Prometheus sees the nodes. */
export interface View {
  /** The labels of all its targets, such as `job="shop"`. */
  readonly labels: string;
  /** Default: `SCRAPE_MS`. */
  readonly scrapeMs?: number;
  /** Chooses the moment within the interval at which each target is scraped. */
  readonly phase?: number;
  /**
   * What happens when a node ends. Discovery removes it after an ordinary scrape (the default) or after one during its shutdown, or it
   * stays a target whose scrapes fail.
   */
  readonly ending?: 'removed' | 'removed in shutdown' | 'fails';
  readonly ignored?: RegExp | undefined;
}

export interface Series {
  readonly series: string;
  readonly values: string;
}

export class Scrapes {
  private readonly targets = new Map<string, (Answer | undefined)[]>();
  private readonly lastAnswers = new Map<string, Answer>();
  private count = 0;

  /** Takes the answer of each target that is up. */
  addScrape(answers: readonly (readonly [instance: string, text: string])[]): void {
    for (const [instance, text] of answers) {
      const all = this.targets.get(instance) ?? [];
      all[this.count] = readAnswer(text);
      this.targets.set(instance, all);
    }
    this.count++;
  }

  /** Takes what a node answers just before it closes its server. */
  addLastAnswer(instance: string, text: string): void {
    this.lastAnswers.set(instance, readAnswer(text));
  }

  listSeries(view: View): Series[] {
    return [...this.targets.keys()].flatMap((instance, index) => {
      const scrapes = this.scrapeTarget(instance, index, view);
      const keys = new Set(scrapes.flatMap((answer) => [...(answer?.keys() ?? [])]));
      // Counters that stay at zero fire nothing, and would take most of promtool's time.
      const isIdle = (key: string): boolean =>
        key.includes('_total{') && scrapes.every((answer) => (answer?.get(key) ?? '0') === '0');
      return [...keys]
        .filter((key) => !view.ignored?.test(key) && !isIdle(key))
        .map((key) => ({
          series: `${key}${view.labels},instance="${instance}"}`,
          values: Array.from(scrapes, (answer) => (answer ? (answer.get(key) ?? 'stale') : '_')).join(' '),
        }));
    });
  }

  /** The result has a gap where Prometheus stores nothing, and an empty answer where it ends all series of the target. */
  private scrapeTarget(instance: string, index: number, view: View): (Answer | undefined)[] {
    const { scrapeMs = SCRAPE_MS, phase = 0, ending = 'removed' } = view;
    const step = scrapeMs / SCRAPE_MS;
    const answers = this.targets.get(instance) ?? [];
    const scrapes = Array.from({ length: this.count }, (_, at) =>
      (at + (index + 1) * phase) % step === 0 ? (answers[at] ?? new Map<string, string>()) : undefined,
    );
    if (ending === 'fails' || answers.length === this.count) return scrapes;
    const last = scrapes.findLastIndex((answer) => answer !== undefined && answer.size > 0);
    if (last < 0) return scrapes;
    if (ending === 'removed in shutdown' && last === answers.length - 1)
      scrapes[last] = this.lastAnswers.get(instance) ?? scrapes[last];
    return scrapes.fill(undefined, last + 1).fill(new Map(), last + Math.ceil(LINGERING_INTERVALS * step));
  }
}

/**
 * The alerts that have fired at some time, and those that fire at the end. Each is its name without the prefix `Cluster`, followed by
 * the value of the label if there is one.
 */
export function findAlerts(
  series: readonly Series[],
  { evaluationMs = SCRAPE_MS, label = 'none' } = {},
): { fired: string[]; firing: string[] } {
  const end = `${((series[0]?.values.split(' ').length ?? 0) - 1) * SCRAPE_MS}ms`;
  const expr = `count by (alertname, ${label}) (count_over_time(ALERTS{alertstate="firing"}[${end}]))
    or count by (alertname, alertstate, ${label}) (ALERTS{alertstate="firing"}) or vector(0)`;
  // promtool prints a result only if it is unexpected, so none is expected.
  const output = runPromtool(evaluationMs, {
    interval: `${SCRAPE_MS}ms`,
    input_series: series,
    promql_expr_test: [{ expr, eval_time: end, exp_samples: [] }],
  });
  const [, result] = output.split('got:');
  if (result === undefined) throw new Error(`promtool has not evaluated the rules: ${output}`);
  const alerts = [
    ...result.matchAll(/alertname="Cluster(\w+)"(, alertstate="firing")?(?:, \w+="(.*?)")?\}/g),
  ];
  const list = (isFiring: boolean): string[] =>
    alerts
      .filter(([, , state]) => (state !== undefined) === isFiring)
      .map(([, name = '', , value]) => (value === undefined ? name : `${name} ${value}`))
      .sort();
  return { fired: list(false), firing: list(true) };
}

function readAnswer(text: string): Answer {
  const lines = [...text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)].filter(([, name = '']) =>
    WATCHED.has(name),
  );
  return new Map(
    lines.map(([, name, labels, value = '']) => [`${name}{${labels ? `${labels},` : ''}`, value]),
  );
}

function runPromtool(evaluationMs: number, test: object): string {
  const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-alerts-'));
  const file = join(folder, 'story.yml');
  writeFileSync(
    file,
    JSON.stringify({ rule_files: [RULES], evaluation_interval: `${evaluationMs}ms`, tests: [test] }),
  );
  const { stdout, stderr, error } = spawnSync('promtool', ['test', 'rules', file], {
    encoding: 'utf8',
    timeout: 120_000,
  });
  rmSync(folder, { recursive: true });
  if (error) throw error;
  return stdout + stderr;
}
