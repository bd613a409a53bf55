/** One warning that lists many problems of a kind. Each new one is logged, so that an old problem hides no later one (N7). */
import type { Runtime } from '../../support/runtime.js';
import type { ClusterWarnings, WarningCode } from './warnings.js';

export interface Problem {
  /** Identifies the problem while its text changes. */
  readonly about: string;
  readonly text: string;
  /** The problem is logged again when this number grows. */
  readonly count?: number;
}

const NAMED_MAX = 5;
/** Minimum interval of the lines about a problem that keeps growing, in milliseconds. */
const REPEAT_MS = 60_000;

export class GatheredWarning {
  private logged = new Map<string, { readonly count: number; readonly at: number }>();

  constructor(
    private readonly warnings: ClusterWarnings,
    private readonly runtime: Pick<Runtime, 'mono'>,
    private readonly code: WarningCode,
    private readonly endMessage: string,
  ) {}

  /** Takes all current problems. A text stands for a problem whose text never changes. */
  reportProblems(current: readonly (Problem | string)[]): void {
    const problems = current.map((each) => (typeof each === 'string' ? { about: each, text: each } : each));
    const wasRaised = this.logged.size > 0;
    const news = this.takeNews(problems);
    if (problems.length === 0) return this.warnings.clear(this.code, undefined, this.endMessage);
    this.warnings.raise(this.code, joinProblems(problems));
    if (wasRaised && news.length > 0) this.warnings.logWarning(this.code, joinProblems(news));
  }

  private takeNews(problems: readonly Problem[]): Problem[] {
    const [before, now] = [this.logged, this.runtime.mono()];
    this.logged = new Map();
    return problems.filter(({ about, count = 1 }) => {
      const last = before.get(about);
      const isNew = last === undefined || (count > last.count && now >= last.at + REPEAT_MS);
      this.logged.set(about, isNew ? { count, at: now } : { ...last, count: Math.min(count, last.count) });
      return isNew;
    });
  }
}

function joinProblems(problems: readonly Problem[]): string {
  const texts = problems.slice(0, NAMED_MAX).map(({ text }) => text);
  if (problems.length > NAMED_MAX) texts.push(`and ${problems.length - NAMED_MAX} more`);
  return texts.join('; ');
}
