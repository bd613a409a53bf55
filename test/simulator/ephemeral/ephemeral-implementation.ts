/** The tested code for ephemeral entries: the state machine and its values. */
import type { createEphemeral, EphemeralValue } from '@nest-cluster/protocol';

export interface EphemeralImplementation {
  readonly createEphemeral: typeof createEphemeral;
  valueOf(text: string): EphemeralValue;
  textOf(value: EphemeralValue): string;
}
