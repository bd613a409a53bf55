/** Connects the bus with the decorated methods of the application, and with the life of its node. */
import { Inject, Injectable } from '@nestjs/common';
import { bySeniority } from '@nest-cluster/protocol';
import { EphemeralEntries } from '../channels/ephemeral/ephemeral-entries.js';
import { LEAVING_TOPIC, isHousekeeping, STARTING_TOPIC } from '../channels/bus/own-topics.js';
import { RequestRefusal, type TopicHandler } from '../channels/bus/topic-handlers.js';
import { HandlerExplorer, type HandlerEnds } from '../node/events/handler.explorer.js';
import { ClusterLeadership, unwrapLeadership } from '../leadership/cluster-leadership.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { LocalNode } from '../node/local-node.js';
import { OWN_BUS, RESOLVED_OPTIONS } from '../node/tokens.js';
import type { ClusterBus } from './cluster-bus.js';
import { RUNNING_BUSES } from './running-buses.js';
import { topicHandler } from './topic-handler.js';
import { waitForOpen, STREAM_SHARE } from '../node/open-work.js';
import { forward } from './forwarded-calls.js';
import { findLead, namerOf, type Elected } from '../leadership/leader-only.rules.js';
import { NodeLeadership } from '../leadership/node-leadership.js';
import { ApplicationFilters } from '../host/application-filters.js';

/** Longest wait for peers to confirm that this node leaves, and for the last answers, in milliseconds. */
const PARTING_MS = 500;

@Injectable()
export class BusLifecycle {
  constructor(
    @Inject(OWN_BUS) bus: ClusterBus,
    @Inject(ClusterLeadership) offered: Readonly<ClusterLeadership>,
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(ApplicationFilters) filters: ApplicationFilters,
    @Inject(RESOLVED_OPTIONS) options: ResolvedOptions,
    @Inject(LocalNode) node: LocalNode,
  ) {
    const { gate, events, runtime, observed } = bus.internals;
    const leadership: Elected = unwrapLeadership(offered);
    // A mock of a test has no terms, and the sender has asked the real leader.
    const answering = leadership instanceof NodeLeadership ? leadership : bus.internals.leadership;
    explorer.register('message', (subscription, label, handle) => {
      const handler = topicHandler(subscription, answering, label, gate.guard(handle), events);
      return addUntilServersClose(bus, handler);
    });
    explorer.inspect({ instance: (instance) => RUNNING_BUSES.own(bus, instance) });
    explorer.register('forward', (subscription, label, _handle, target) => {
      const findElection = namerOf(target.method)
        ? (name = ''): NodeLeadership | undefined => leadership.findCurrent?.(name)
        : (): NodeLeadership | undefined => findLead(target.method, leadership, label);
      return forward(bus, findElection, filters, subscription, label, target);
    });
    const reviewRequests = (): void => {
      const data = node.running?.data;
      if (data?.isMember) data.bus.formerLeaders?.review();
    };
    for (const type of ['leaderChanged', 'electionChanged'] as const)
      events.subscribe(type, reviewRequests, 'the requests to a leader');
    let streamsUntil = Infinity;
    const unfinished = (): readonly object[] => {
      const { data } = node.started();
      return data.isMember
        ? data.bus
            .unfinished()
            .filter(
              ({ topic, isStream }) => !isHousekeeping(topic) && (!isStream || runtime.mono() < streamsUntil),
            )
        : [];
    };
    const wait = waitForOpen('messages and requests', unfinished, runtime);
    const endStarting = bus.handle(STARTING_TOPIC, () => undefined);
    let stay: (() => void) | undefined;
    let incarnations = 0;
    node.register('requests', {
      connect: () => incarnations++,
      // The application has been outside of the cluster, and the others take this node for a new one (B1).
      event: (event) => {
        const { data } = node.started();
        if (incarnations < 2 || event.type !== 'nodeUp' || !data.isMember) return;
        if (bySeniority(event.node, data.bus.self) < 0) data.bus.noteMissed(event.node, '*', 1);
      },
      machine: entries,
      bound: () => RUNNING_BUSES.set(bus, true),
      opened: () => {
        endStarting();
        gate.open();
      },
      closing: () => gate.abandon(),
      drain: (timeoutMs) => {
        streamsUntil = runtime.mono() + STREAM_SHARE * options.shutdownTimeoutMs;
        stay = bus.handle(LEAVING_TOPIC, () => undefined);
        return wait(timeoutMs);
      },
      settle: async (timeoutMs) => {
        const deadline = runtime.mono() + timeoutMs;
        // Links keep their order: a peer that responds knows that this node leaves, and its earlier requests have arrived.
        if (timeoutMs > 0 && !bus.internals.handlers.topics.every(isHousekeeping))
          await bus.ask(LEAVING_TOPIC, undefined, { timeoutMs: Math.min(timeoutMs, PARTING_MS) });
        await wait(Math.max(0, Math.floor(deadline - runtime.mono())));
      },
      release: (timeoutMs) => node.shutdown.hasBegun && wait(Math.min(timeoutMs, PARTING_MS)),
      left: () => stay?.(),
      closed: () => {
        RUNNING_BUSES.set(bus, false);
        observed.close();
      },
    });
  }
}

/** Another node can answer a request, but only this one can keep its own memory current (N2). */
function addUntilServersClose(bus: ClusterBus, handler: TopicHandler): HandlerEnds {
  let takesRequests = true;
  const handle: TopicHandler['handle'] = (received) => {
    if (takesRequests || received.request === undefined) return handler.handle(received);
    throw new RequestRefusal('CLUSTER_NO_HANDLER', 'its module was destroyed; it did not run');
  };
  return {
    withServers: bus.internals.handlers.add({ ...handler, handle }),
    withModule: () => (takesRequests = false),
  };
}
