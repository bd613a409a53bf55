/** What the store needs of the registers of a mesh, which hold its conditional entries (K6). */
import type { Comparison, ComparisonGoal, Incarnation } from '@nest-cluster/protocol';
import type { RegisterTable } from '../backend/membership-and-registers.js';
import type { PlaneMachine } from './plane-machine.js';

export interface EmbeddedRegisters extends PlaneMachine, Pick<RegisterTable, 'listeners' | 'peek'> {
  /** The version of this node's copy; 0 without one. */
  readonly version: number;
  /** Whether a node has announced that it moves the plain entry of this key into its register. */
  isMoving(key: string): boolean;
  announceMove(key: string): void;
  /** The name of this node or of a linked one. */
  nameOf(node: Incarnation): string | undefined;
  /** Compares a key of the store with other nodes. Rejects only if the node stops. */
  compare(key: string, goal: ComparisonGoal, timeoutMs: number): Promise<Comparison>;
}
