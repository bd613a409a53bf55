/** How real processes reach each other: as a mesh, or through an engine. */
import type { ChildProcess } from 'node:child_process';
import type { Sides } from '../story/mesh-story.js';
import type { Launch } from '../story/notes.js';
import type { Ending, Outage } from '../story/story.js';

export interface Plug {
  readonly child: Promise<ChildProcess>;
  cut(ms: number, isSilent: boolean): void;
  cutLink(ms: number, host: number): void;
  /** The process gets its signal right afterwards. */
  pull(how: Ending): void;
}

export interface Wiring {
  /** Starts the compiled `node.ts` at this path. */
  plugIn(program: string, launch: Launch): Plug;
  slowDown(latencyMs: number, ms: number): void;
  disturbStorage(how: Outage, ms: number): void;
  split?(sides: Sides): void;
  close(): Promise<void>;
}
