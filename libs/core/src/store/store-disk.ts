/** The disk of this node, as the store sees it. */
import type { OtherCluster } from '../backend/store-provider.js';

/** State of this node's disk. */
export interface ClusterDiskStatus {
  /** This node refuses writes while the state is `failed`, and while it is `rewriting` its data into a new file. */
  readonly state: 'working' | 'failed' | 'rewriting';
  /** The subdirectory of this process. */
  readonly directory: string;
  /** Size of the files. */
  readonly bytes: number;
  /** Number of synced transactions since the start. */
  readonly commits: number;
  /** Their total duration, in milliseconds. */
  readonly commitMs: number;
  /** Number of times that the disk stopped working. */
  readonly failures: number;
}

export interface StoreDisk {
  /** Undefined without a disk. */
  readonly status: ClusterDiskStatus | undefined;
  /** Reports whether this node has the data of the cluster. */
  ready(isReady: boolean): void;
  /** This node and a peer have the data of different clusters (R4). */
  met(meeting: OtherCluster): void;
}
