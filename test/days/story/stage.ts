/** Where a day takes place: in virtual time, or with real processes and a real server or network. */
import type { Sides } from './mesh-story.js';
import type { Launch, Note, Order } from './notes.js';
import type { Ending, Outage } from './story.js';

export interface StageProcess {
  send(order: Order): void;
  /** The note `exited` follows. */
  end(how: Ending): void;
  block(ms: number): void;
  /** A silent cut holds all traffic back. Another one breaks the connections. */
  cut(ms: number, isSilent: boolean): void;
  /** Holds back the traffic with one other machine. On an engine, it holds back the events, while requests pass. */
  cutLink(ms: number, host: number): void;
  /** Holds back the changes of the store, while all else passes. Only an engine in memory can do that. */
  delayChanges(ms: number): void;
}

export interface Stage {
  readonly now: number;
  wait(ms: number): Promise<void>;
  launch(launch: Launch, write: (note: Note) => void): StageProcess;
  slowDown(latencyMs: number, ms: number): void;
  /** Disturbs the engine, or the disks of a mesh. No stored data is lost. */
  disturbStorage(how: Outage, ms: number): void;
  /** Replaces the last split. Only a real mesh can do that. */
  split?(sides: Sides): void;
  /** Steps the clock of one machine, or of all. Only virtual time can do that. */
  stepClock?(byMs: number, host?: number): void;
  /** Returns a function that makes the engine lose all writes from now on. */
  cutReplica?(): (() => void) | undefined;
  /** The traffic with a real engine so far. */
  countEngineBytes?(): number;
  meddle?(how: string): Promise<unknown>;
}
