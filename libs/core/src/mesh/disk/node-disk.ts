/** Opens the disk of this node, loads it before each incarnation, reports its failures (R5), and closes it. */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, hasSeat } from '@nest-cluster/protocol';
import { directoryIn, votersIn } from '../registers/register-rows.js';
import { DiskDriver } from './disk-driver.js';
import { onlyPnp } from '../control-plane/node-options.js';
import type { DiskHandle } from '../../backend/disk-handle.js';
import type { DiskDone, DiskLoad, LaterData } from '../../backend/disk.js';
import type { Cancel, Runtime } from '../../support/runtime.js';
import type { OtherCluster } from '../../backend/store-provider.js';
import { messageOf } from '../../support/unknown-value.js';
import { attempt } from '../../node/attempt.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { isTestCluster } from '../../options/node-address.js';
import { isolatesTest } from '../../options/test-isolation.js';
import type { StrategyFacts } from '../../options/strategy-facts.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../../node/tokens.js';
import { ClusterWarnings } from '../../node/warnings/warnings.js';
import { MeshNode } from '../mesh-node.js';
import type { ClusterDiskStatus, StoreDisk } from '../../store/store-disk.js';
import { holdsWithin, settlesWithin } from '../../support/with-timeout.js';

/** Duration of a warning about a past event, in milliseconds. */
const WARNING_MS = 3_600_000;
/** Longest wait for the last commits of an incarnation, in milliseconds. */
const FLUSH_MS = 10_000;
/** How often a node that is not ready looks for later data in its directory, in milliseconds. */
const WATCH_MS = 100;
/** Time after which a start says that it waits for the disk, in milliseconds. */
const SLOW_LOAD_MS = 3_000;
/** Pause after such data could not be loaded, in milliseconds. */
const RETRY_MS = 5_000;
/** How often a node checks that its files still exist, in milliseconds. */
const CHECK_MS = 1_000;

@Injectable()
export class NodeDisk implements StoreDisk {
  later: LaterData = 'none';
  /** The number of voters when this disk last followed a leader; 0 if it never has. */
  lastVoters = 0;
  private readonly logger = new TextLogger('Cluster');
  private driver: DiskDriver | undefined;
  /** By the settings, other nodes have the data too. */
  private hasReplicas = false;
  private isReady = false;
  /** By the last list with voters. In an engine, the last node leaves an empty one. */
  private isLastVoter = false;
  private hasWrongCopy = false;
  private refuse: ((error: ClusterError) => void) | undefined;
  private stopWatch: Cancel | undefined;
  private stopChecks: Cancel | undefined;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(MeshNode) private readonly node: MeshNode,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    if (options.disk === undefined) return;
    node.register('disk', {
      reload: () => this.flush().then(() => this.load()),
      enter: () => this.watch(),
      viewed: ({ self, voting }) => {
        const voters = voting?.list?.voters;
        if (voters) this.isLastVoter = voters.length === 1 && hasSeat(voters, self.incarnation);
      },
      drain: (timeoutMs) => this.restoreFiles(timeoutMs),
      release: () => this.release(),
      closed: () => this.stopWatch?.(),
      closing: () => this.driver?.disk.announceClose?.(),
      obstacles: { diskFailed: () => this.driver?.failure !== undefined },
    });
  }

  /** Undefined without a disk. */
  get status(): ClusterDiskStatus | undefined {
    if (this.driver === undefined) return undefined;
    const { state, failure, disk, counters } = this.driver;
    return {
      state: failure === undefined ? 'working' : state === 'rewriting' ? state : 'failed',
      directory: disk.location,
      bytes: disk.bytes,
      ...counters,
    };
  }

  /** Loads the rows for the first incarnation. Undefined without a disk. */
  async open({ voters }: StrategyFacts): Promise<DiskHandle | undefined> {
    const { disk, cluster, size, sizeMin } = this.options;
    if (disk === undefined) return undefined;
    const nodes = Math.max(voters?.length ?? 0, size ?? sizeMin ?? 1);
    const threadEnv = { ...process.env, NODE_OPTIONS: onlyPnp(process.env['NODE_OPTIONS'] ?? '') };
    try {
      const driver: DiskDriver = new DiskDriver(
        disk.openDisk({
          cluster,
          nodes,
          threadEnv,
          isTemporary: isTestCluster(cluster) && isolatesTest(this.options.env),
        }),
        this.runtime,
        () => this.report(driver),
      );
      this.driver = driver;
    } catch (cause) {
      throw unusable('the disk', cause);
    }
    this.hasReplicas = nodes > 1;
    const cancel = this.runtime.background(SLOW_LOAD_MS, () =>
      this.logger.warn(
        'this node still reads its directory, or waits for another process to release it. Give a script beside a running server CLUSTER_ROLE=client',
      ),
    );
    await this.load().finally(cancel);
    this.logger.log(`this node keeps its data in ${this.driver.disk.location}`);
    if (this.driver.disk.checkFiles) this.scheduleCheck();
    return this.driver;
  }

  /** Whether this node has the data of the cluster. Called before the application can write. */
  ready(isReady: boolean): void {
    this.isReady = isReady;
    this.driver?.disk.announceReady?.(isReady && this.driver.failure === undefined);
  }

  /** This node and a peer have the data of different clusters (R4). */
  met({ outcome, node: { name }, own, theirs }: OtherCluster): void {
    const { node, warnings } = this;
    if (outcome === 'peerRefused') {
      const message = `${name} cannot join: its directory ${otherFounding(theirs, own)}`;
      return warnings.raise('CLUSTER_DISK_REFUSED', message, { about: name, lastsMs: WARNING_MS });
    }
    if (node.state !== 'member') return;
    if (outcome === 'wrongCopy') {
      this.logger.log(
        `this node has begun to copy the data of a cluster to which ${name} does not belong, and starts again`,
      );
      this.hasWrongCopy = true;
      return void this.reload();
    }
    const message = `this node leaves, and keeps its files: ${this.driver?.disk.location} ${otherFounding(own, theirs)}`;
    // Each attempt to join logs the reason.
    warnings.clearAll('CLUSTER_DISK_REFUSED');
    warnings.raise('CLUSTER_DISK_REFUSED', message, { holds: () => !this.isReady });
    this.refuse?.(new ClusterError('CLUSTER_DISK_FAILED', message));
    void attempt('leave the cluster', () => node.leave());
  }

  /** Rejects if the cluster refuses the directory before the start has ended. */
  orRefusal(start: Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.refuse = reject;
      start.then(resolve, reject);
    });
  }

  /** Resolves when the machines have nothing more to store. */
  async flush(): Promise<void> {
    const { driver } = this;
    if (driver === undefined) return;
    await settlesWithin(FLUSH_MS, new Promise<void>((resolve) => driver.whenIdle(resolve)), this.runtime);
  }

  async close(): Promise<void> {
    const { driver } = this;
    this.stopChecks?.();
    if (driver !== undefined) await ended((done) => driver.close(done));
  }

  private scheduleCheck(): void {
    if (this.driver?.state === 'closed') return;
    this.stopChecks = this.runtime.background(CHECK_MS, () => {
      this.driver?.checkFiles();
      this.scheduleCheck();
    });
  }

  /** A deploy may empty the directory right before it stops this node, whose memory then has the only copy. */
  private async restoreFiles(timeoutMs: number): Promise<void> {
    const { driver } = this;
    if (driver?.disk.checkFiles === undefined) return;
    driver.checkFiles();
    await holdsWithin(timeoutMs, () => !driver.mayRecoverSoon, this.runtime);
  }

  /** Of processes that shut down together, the one that ends as the only voter has the files that the next start needs (R2). */
  private release(): void {
    this.stopWatch?.();
    if (this.isLastVoter) this.ready(this.isReady);
  }

  /** A process that this one replaces may end before the copy. Its files may then have the only data (R6). */
  private watch(): void {
    const { node, driver } = this;
    const heard = (later: LaterData): void => {
      if (this.isReady || node.state !== 'member' || node.shutdown.hasBegun) return;
      this.later = later;
      if (later !== 'free') return this.watch();
      this.logger.log('another process on this directory has ended; this node continues with its data');
      void this.reload();
    };
    this.stopWatch?.();
    this.stopWatch = this.runtime.after(WATCH_MS, () => driver?.disk.laterData?.(heard));
  }

  private async reload(): Promise<void> {
    const { node, warnings } = this;
    if (node.shutdown.hasBegun || this.isReady) return;
    // This incarnation must not become ready while it ends.
    node.started().data.stop('this node loads its data again');
    await node.startOver('load its data again');
    if (node.state !== 'left' || node.shutdown.hasBegun) return warnings.clear('CLUSTER_DISK_FAILED', 'load');
    const message = `this node cannot load ${this.driver?.disk.location}, and tries again. The log has the cause`;
    warnings.raise('CLUSTER_DISK_FAILED', message, { about: 'load', holds: () => !this.isReady });
    this.stopWatch = this.runtime.after(RETRY_MS, () => void this.reload());
  }

  /** Resolves with the id of the directory. */
  private async load(): Promise<string | undefined> {
    const { driver } = this;
    if (driver === undefined) return undefined;
    this.ready(false);
    const read = (): Promise<DiskLoad> => new Promise((resolve) => driver.load(resolve));
    try {
      // First, because a load may change to another subdirectory.
      if (this.hasWrongCopy) await ended((done) => driver.discard(done));
      this.hasWrongCopy = false;
      let result = await read();
      while (result.type === 'damaged' && this.hasReplicas) {
        await ended((done) => driver.disk.moveAside(done));
        this.warnings.raise(
          'CLUSTER_DISK_DAMAGED',
          `the data in ${driver.disk.location} is damaged: ${result.reason}. It was moved to a folder named damaged-* there, ` +
            'and this node copies the data of the others',
          { lastsMs: WARNING_MS },
        );
        result = await read();
      }
      if (result.type === 'refused') throw result.error;
      if (result.type === 'damaged')
        throw new Error(
          `its data is damaged: ${result.reason}. This may be the only copy, so the node does not start without it. ` +
            'Move the directory away and start again; if no other node has the data, import a backup',
        );
      const { disk } = driver;
      if (disk.laterData) this.later = await new Promise((resolve) => disk.laterData?.(resolve));
      const head = driver.peekRows('voters');
      this.lastVoters = votersIn(head);
      return directoryIn(head, this.runtime);
    } catch (cause) {
      throw unusable(`the directory ${driver.disk.location}`, cause);
    }
  }

  private report({ failure, disk }: DiskDriver): void {
    if (failure === undefined) this.warnings.clear('CLUSTER_DISK_FAILED', undefined, 'the disk works again');
    else
      this.warnings.raise(
        'CLUSTER_DISK_FAILED',
        `this node cannot write to ${disk.location}: ${failure.message}. It serves reads, refuses writes, and recovers ` +
          'by itself when the disk works and has room',
      );
    this.ready(this.isReady);
    this.node.review();
  }
}

function ended(call: (done: DiskDone) => void): Promise<void> {
  return new Promise((resolve, reject) => call((error) => (error ? reject(error) : resolve())));
}

function otherFounding(refused: number, staying: number): string {
  const when = (wall: number): string =>
    wall > 1 ? `at ${new Date(wall).toJSON()}` : 'by an earlier release';
  return (
    `has the data of a cluster that was founded ${when(refused)}, and the running one was founded ${when(staying)}. ` +
    (refused > staying ? 'That one may have started from a forgotten directory. ' : '') +
    'Move the directories of the unwanted one away, and restart their nodes; see docs/runbooks/disk-failure.md'
  );
}

function unusable(what: string, cause: unknown): ClusterError {
  return new ClusterError('CLUSTER_DISK_FAILED', `${what} cannot be used: ${messageOf(cause)}`);
}
