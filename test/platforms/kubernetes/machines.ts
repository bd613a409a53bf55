/** The machines of a cluster. The test stops and cuts them only with the commands that its variables name. */
import { Tool } from '../tool.js';
import { PATIENCE_MS, waitFor } from '../wait.js';

const VARIABLES = {
  stop: 'PLATFORMS_STOP_MACHINE',
  start: 'PLATFORMS_START_MACHINE',
  cut: 'PLATFORMS_CUT_MACHINES',
  mend: 'PLATFORMS_MEND_MACHINES',
} as const;
const WORKERS = 3;

/** Commands of the shell, which get the names of the machines as `$1` and `$2`. */
export type MachineCommands = Readonly<Record<keyof typeof VARIABLES, string>>;

export const WITHOUT_MACHINES = `not run, because ${VARIABLES.stop} and the other commands for machines are not set`;

interface Machine {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly taints?: readonly { readonly key: string; readonly effect: string }[] };
  readonly status: { readonly conditions: readonly { readonly type: string; readonly status: string }[] };
}

export function readMachineCommands(env: NodeJS.ProcessEnv): MachineCommands | undefined {
  const names = Object.values(VARIABLES);
  const missing = names.filter((name) => !env[name]);
  if (missing.length === names.length) return undefined;
  if (missing.length > 0)
    throw new Error(`Also set ${missing.join(' and ')}, as docs/internals/platforms.md describes.`);
  const read = (action: keyof MachineCommands): string => env[VARIABLES[action]] ?? '';
  return { stop: read('stop'), start: read('start'), cut: read('cut'), mend: read('mend') };
}

/** Taints below `node.kubernetes.io` come and go with the state of a machine. */
const takesNoPods = ({ spec }: Machine): boolean =>
  spec.taints?.some(({ key, effect }) => effect === 'NoSchedule' && !key.startsWith('node.kubernetes.io/')) ??
  false;

export class Machines {
  private constructor(
    private readonly kubectl: Pick<Tool, 'run'>,
    private readonly commands: MachineCommands,
    readonly controlPlane: string,
    readonly workers: readonly string[],
  ) {}

  static async find(kubectl: Pick<Tool, 'run'>, commands: MachineCommands): Promise<Machines> {
    const { items } = JSON.parse(await kubectl.run('get', 'nodes', '--output=json')) as {
      readonly items: readonly Machine[];
    };
    const controlPlane = items.find(takesNoPods)?.metadata.name;
    const workers = items.filter((each) => !takesNoPods(each)).map(({ metadata }) => metadata.name);
    // With a spare machine, a drain would pass without the overlay's rule.
    if (controlPlane === undefined || workers.length !== WORKERS)
      throw new Error(
        `The loss of a machine needs exactly ${WORKERS} workers, and a control plane with a NoSchedule taint.`,
      );
    return new Machines(kubectl, commands, controlPlane, workers);
  }

  /** Evicts the pods with this label, and keeps new ones away during `act`. */
  async whileDrained(name: string, selector: string, act: () => Promise<unknown>): Promise<void> {
    const options = ['--delete-emptydir-data', `--timeout=${PATIENCE_MS / 1_000}s`];
    try {
      await this.kubectl.run('drain', name, '--pod-selector', selector, ...options);
      await act();
    } finally {
      await this.kubectl.run('uncordon', name);
    }
  }

  /** `act` begins when Kubernetes has noticed the loss. */
  async whileStopped(name: string, act: () => Promise<unknown>): Promise<void> {
    await this.runCommand('stop', name);
    try {
      await waitFor(`${name} is not ready`, async () => !(await this.isReady(name)));
      await act();
    } finally {
      await this.runCommand('start', name);
    }
    await waitFor(`${name} is ready`, () => this.isReady(name));
  }

  async whileCut(one: string, other: string, act: () => Promise<unknown>): Promise<void> {
    await this.runCommand('cut', one, other);
    try {
      await act();
    } finally {
      await this.runCommand('mend', one, other);
    }
  }

  private async isReady(name: string): Promise<boolean> {
    const { status } = JSON.parse(await this.kubectl.run('get', 'node', name, '--output=json')) as Machine;
    return status.conditions.find(({ type }) => type === 'Ready')?.status === 'True';
  }

  private runCommand(action: keyof MachineCommands, ...names: readonly string[]): Promise<string> {
    return new Tool('sh').run('-ec', this.commands[action], action, ...names);
  }
}
