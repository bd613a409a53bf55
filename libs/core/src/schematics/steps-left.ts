/** A schematic that throws writes no file. So `nest add` does what it can, and a second schematic then fails with what is left. */
import type { Context, Report } from './application.js';

export class Steps implements Report {
  readonly logger: Report['logger'];
  private readonly left: string[] = [];

  constructor(private readonly context: Context) {
    const { logger } = context;
    const [info, warn] = [logger.info.bind(logger), logger.warn.bind(logger)];
    const error = (step: string): void => {
      this.left.push(step);
      warn(step);
    };
    this.logger = { info, warn, error };
  }

  /** `tasks` must end first. */
  failIfLeft(tasks: unknown[]): void {
    if (this.left.length === 0) return;
    const options = { collection: null, name: 'steps-left', options: { steps: this.left } };
    this.context.addTask({ toConfiguration: () => ({ name: 'run-schematic', options }) }, tasks);
  }
}

export function stepsLeft({ steps }: { readonly steps: readonly string[] }): never {
  throw new Error(
    ['nest add has written what it could. These steps are left to you:', ...steps].join('\n- '),
  );
}
