/** The machines on the registers, of one build of the protocol. */
import type {
  createRegisters,
  createElections,
  createHolder,
  createJob,
  createScheduler,
  mayStandIn,
  mayStartTicks,
  renewedRecord,
} from '@nest-cluster/protocol';

export interface RegisterImplementation {
  readonly createRegisters: typeof createRegisters;
  readonly createElections: typeof createElections;
  readonly createHolder: typeof createHolder;
  readonly createJob: typeof createJob;
  readonly createScheduler?: typeof createScheduler;
  readonly renewedRecord?: typeof renewedRecord;
  readonly mayStandIn?: typeof mayStandIn;
  readonly mayStartTicks?: typeof mayStartTicks;
  valueOf(text: string): string;
  textOf(value: string): string;
}
