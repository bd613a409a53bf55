/** A program such as `docker` or `kubectl`, with the arguments and the variables that each of its calls has. */
import { execFile, spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';

/** A first build downloads its base image and its packages. */
const COMMAND_MS = 20 * 60_000;

interface Surroundings {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
}

export class Tool {
  constructor(
    private readonly program: string,
    private readonly first: readonly string[] = [],
    private readonly surroundings: Surroundings = {},
  ) {}

  /** The same program with further arguments, and further variables. */
  extend(args: readonly string[], { cwd = this.surroundings.cwd, env }: Surroundings = {}): Tool {
    const all = { ...(this.surroundings.env ?? process.env), ...env };
    return new Tool(this.program, [...this.first, ...args], { cwd, env: all });
  }

  run(...args: readonly string[]): Promise<string> {
    return this.feed('', ...args);
  }

  /** Resolves with the output, and rejects with the output and the errors. */
  feed(input: string, ...args: readonly string[]): Promise<string> {
    const options = { ...this.surroundings, timeout: COMMAND_MS, maxBuffer: 2 ** 28 };
    return new Promise((resolve, reject) => {
      const child = execFile(this.program, [...this.first, ...args], options, (error, stdout) => {
        if (error === null) resolve(stdout.trim());
        else if (error.code === 'ENOENT') reject(new Error(`Install ${this.program}, which is not in PATH.`));
        else reject(new Error(`${error.message}\n${stdout.slice(-4_000)}`));
      });
      child.stdin?.on('error', () => undefined).end(input);
    });
  }

  start(...args: readonly string[]): ChildProcessWithoutNullStreams {
    return spawn(this.program, [...this.first, ...args], this.surroundings);
  }
}
