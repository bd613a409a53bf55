/** A control loop with a scripted state machine, for tests of the control loop itself. */
import {
  LEADERSHIP_DEFAULTS,
  MEMBERSHIP_DEFAULTS,
  type NodeEffect,
  type NodeInput,
  type Member,
  type NodeMachineConfig,
} from '@nest-cluster/protocol';
import type { ControlPlaneConfig } from './config.js';
import { ControlLoop } from './control-loop.js';
import type { LoopReport } from './loop-messages.js';
import { LagWatch } from './lag-watch.js';
import { LeaseCell } from './lease-cell.js';
import type { MemoryNetwork } from '../../channels/memory-network.js';

export const CONFIG: ControlPlaneConfig = {
  name: 'self',
  cluster: 'test',
  host: '127.0.0.1',
  port: 0,
  priority: 0,
  dataPort: 0,
  security: { kind: 'plain' },
  membership: MEMBERSHIP_DEFAULTS,
  leadership: LEADERSHIP_DEFAULTS,
  thread: 'main',
};

/** A state machine that records its inputs and returns the effects that the test sets. */
export class ScriptedMachine {
  readonly inputs: NodeInput[] = [];
  members: readonly Member[];
  deadline = Infinity;
  react: (input: NodeInput) => NodeEffect[] = () => [];

  constructor(readonly config: NodeMachineConfig) {
    this.members = [{ node: config.self, status: 'up', upSince: 0, seen: true }];
  }

  step(input: NodeInput): NodeEffect[] {
    this.inputs.push(input);
    return this.react(input);
  }

  nextDeadline(): number {
    return this.deadline;
  }

  view() {
    const { members } = this;
    return {
      state: 'green' as const,
      expected: 1,
      quorum: 1,
      guarantee: 'quorum' as const,
      leader: null,
      members,
      abstainingVoters: [],
    };
  }

  heard(): string[] {
    return this.inputs.map(({ type }) => type);
  }
}

export interface LoopHarness {
  readonly loop: ControlLoop;
  readonly machines: ScriptedMachine[];
  readonly cell: LeaseCell;
  readonly reports: LoopReport[];
  readonly failures: Error[];
}

/** The caller must close the control loop. */
export async function createHarness(network: MemoryNetwork, name: string): Promise<LoopHarness> {
  const config = { ...CONFIG, name };
  const transport = network.transport({ name, host: config.host, port: 0 });
  const { port } = await transport.listen();
  const machines: ScriptedMachine[] = [];
  const cell = new LeaseCell();
  const failures: Error[] = [];
  const reports: LoopReport[] = [];
  const loop = new ControlLoop(
    { ...config, port },
    transport,
    cell,
    new LagWatch(),
    { postMessage: (report) => reports.push(report) },
    (error) => failures.push(error),
    (machineConfig) => {
      const machine = new ScriptedMachine(machineConfig);
      machines.push(machine);
      return machine;
    },
  );
  return { loop, machines, cell, reports, failures };
}
