/** Makes the calls of a process count that starts, sends something and closes, such as a script or a migration. */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import { EarlyMessages } from '../channels/bus/early-messages.js';
import { LEAVING_TOPIC, isHousekeeping } from '../channels/bus/own-topics.js';
import type { Cancel, Runtime } from '../support/runtime.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import type { Cluster } from '../membership/cluster.js';
import { LocalNode } from '../node/local-node.js';
import type { RunningNode } from '../node/node-part.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { OWN_BUS, OWN_CLUSTER, RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';

/** A start is usual for this long, and a shutdown waits as long for it, in milliseconds. */
const USUAL_MS = 3_000;
/** Longest time for which early messages are kept, in milliseconds. */
const EARLY_MS = 30_000;
/** The nodes beyond a quorum are met a moment later, in milliseconds. */
const LATE_PEERS_MS = 100;

@Injectable()
export class ShortProcess {
  private readonly logger = new TextLogger('Cluster');
  private early: { readonly messages: EarlyMessages; readonly end: Cancel } | undefined;
  private sentEarly = false;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    node.register('last messages', {
      // A client may end at any time, so it wants no request that another node can answer.
      bound: () => options.role === 'client' && bus.handle(LEAVING_TOPIC, () => undefined),
      enter: (_, running) => this.keepEarlyMessages(running),
      drain: (timeoutMs) => this.awaitReceivers(timeoutMs),
      release: (timeoutMs) => this.confirmMessages(timeoutMs),
    });
  }

  /** Delays the start of a client until its reads are current, and its messages have receivers. */
  async awaitCluster(): Promise<void> {
    const { node, cluster, runtime } = this;
    const { waitForQuorum: wait, cluster: name } = this.options;
    if (wait === false) return;
    const isUsable = (): boolean => this.hasMetCluster && cluster.hasJoined;
    const describe = (): string => `the cluster ${name}, of which it sees ${cluster.size.current} nodes`;
    const cancel = runtime.after(USUAL_MS, () =>
      this.logger.warn(`this client waits for ${describe()}; start the servers, and give it their variables`),
    );
    await node.gate.until(isUsable, { ms: typeof wait === 'number' ? wait : undefined });
    cancel();
    node.shutdown.check();
    if (!isUsable())
      throw new ClusterError(
        'CLUSTER_QUORUM_UNAVAILABLE',
        `this client has waited ${wait} ms for ${describe()}. Start the servers first, and give the script their variables. ` +
          'If it does not use the cluster, set CLUSTER_WAIT_FOR_QUORUM=false',
      );
  }

  private get hasMetCluster(): boolean {
    return this.node.running?.store.isReady === true && this.cluster.state !== 'red';
  }

  private keepEarlyMessages({ data }: RunningNode): void {
    if (!data.isMember) return;
    const { bus } = data;
    const messages = new EarlyMessages((topic) => !isHousekeeping(topic), this.runtime.wall);
    const ending = new AbortController();
    bus.early = messages;
    const end = (): void => {
      ending.abort();
      bus.early = undefined;
    };
    void this.node.gate
      .until(() => this.hasMetCluster, { ms: EARLY_MS, signal: ending.signal, outlastsShutdown: true })
      .then(() =>
        this.runtime.background(LATE_PEERS_MS, () => ending.signal.aborted || this.endEarlyMessages()),
      );
    this.early = { messages, end };
  }

  private endEarlyMessages(): void {
    if (this.early === undefined) return;
    const { messages, end } = this.early;
    this.early = undefined;
    end();
    this.sentEarly = messages.size > 0;
    const lost = messages.dropped + (this.hasMetCluster ? 0 : messages.size);
    if (lost > 0)
      this.logger.warn(
        `${lost} messages were sent before this node had joined its cluster, and may have reached no other node. ` +
          'Run a script with CLUSTER_ROLE=client, which waits for the cluster at its start',
      );
  }

  private async awaitReceivers(timeoutMs: number): Promise<void> {
    if (this.early?.messages.size)
      await this.node.gate.until(() => this.hasMetCluster, {
        ms: Math.min(timeoutMs, USUAL_MS),
        outlastsShutdown: true,
      });
    this.endEarlyMessages();
  }

  /** Links keep their order, so a node that responds has all earlier messages. It responds with a refusal if it is not leaving. */
  private async confirmMessages(timeoutMs: number): Promise<void> {
    this.endEarlyMessages();
    const { node, options } = this;
    if (!node.shutdown.hasBegun || timeoutMs === 0 || !node.running?.data.isMember) return;
    if (options.role !== 'client' && !this.sentEarly) return;
    const { missing } = await this.bus.ask(LEAVING_TOPIC, undefined, {
      timeoutMs: Math.min(timeoutMs, USUAL_MS),
    });
    const silent = missing.filter(
      ({ error }) => error instanceof ClusterError && error.code === 'CLUSTER_CALL_TIMEOUT',
    );
    if (silent.length > 0)
      this.logger.warn(
        `${silent.map((one) => one.node).join(', ')} did not confirm the last messages of this process; check whether they have arrived there`,
      );
  }
}
