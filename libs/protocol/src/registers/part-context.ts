/** What the seats, the roster and the disk need from the `RegisterContext` that holds them. */
import type { Instant } from '../instant.js';
import type { Incarnation, NodeInfo } from '../node.js';
import type { RegisterConfig, RegisterEffect } from './machine.js';
import type { RegisterMessage } from './message.js';
import type { RegisterTable } from './register-table.js';

export interface PartContext {
  readonly config: RegisterConfig;
  readonly self: Incarnation;
  readonly now: Instant;
  readonly peers: ReadonlyMap<Incarnation, NodeInfo>;
  readonly table: RegisterTable;
  readonly disk: { readonly isFailed: boolean } | undefined;
  readonly lacksDisks: boolean;
  promised: number;
  since: 'nothing' | 'peerLost' | 'recovery';
  emit(effect: RegisterEffect): void;
  sendToLinked(to: readonly Incarnation[], message: RegisterMessage): void;
}
