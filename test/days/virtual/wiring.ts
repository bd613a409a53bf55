/** How virtual processes reach each other: as a mesh, or through an engine. */
import type { ClusterOptions } from '@nest-cluster/core';
import type { Ending, Outage } from '../story/story.js';
import type { EventLoop } from './event-loop.js';

export interface Plug {
  readonly options: ClusterOptions;
  cut(ms: number, isSilent: boolean): void;
  cutLink(ms: number, host: number): void;
  delayChanges?(ms: number): void;
  pull(how: Ending): void;
}

export interface Wiring {
  plugIn(loop: EventLoop, host: number): Plug;
  disturbStorage(how: Outage, ms: number): void;
  cutReplica?(): () => void;
}
