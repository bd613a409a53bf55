/**
 * Handlers by topic: those of this node, which live as long as the application, and the topics of all live
 * nodes. Nodes announce their topics by ephemeral entries.
 */
import type { Incarnation, NodeInfo } from '@nest-cluster/protocol';
import type { FailureCode } from '../../codecs/bus-format.js';
import type { EphemeralEntries, EphemeralSpace } from '../ephemeral/ephemeral-entries.js';
import { OBSERVED_TOPIC } from './own-topics.js';
import type { Received } from './received.js';
import { topicMatcher, type TopicMatcher } from './topic-pattern.js';

export interface TopicHandler {
  readonly topic: string;
  /** The same on all nodes that have this handler. */
  readonly name?: string;
  /** Further topics that it handles. */
  readonly glob?: string | undefined;
  /** Maximum number of messages from one sender that it handles concurrently. */
  readonly concurrency: number;
  /**
   * Its result, or that of its promise, is the answer. Throws a `Refusal` if the request does not run here.
   */
  handle(message: Received): unknown;
  /** It threw, and no caller waits for an answer. */
  failed(message: Received, error: unknown): void;
  /** It threw on a request, whose caller gets only the text of the error, or has stopped waiting. */
  readonly failedRequest?: (message: Received, error: unknown) => void;
  /** It is too slow: `waiting` messages of this sender wait, and newer ones are dropped until it has caught up. */
  overflowed(from: NodeInfo, waiting: number): void;
}

/** Events of the bus besides messages. */
export interface BusListener {
  /** A message or a request was refused, because too many wait. */
  readonly busy?: () => void;
  /** Messages of this sender were lost, because this node did not read or a handler was too slow. */
  readonly missed: (topic: string, from: NodeInfo, count: number) => void;
  /** This node does not read, so messages to it are dropped. */
  readonly stalled: (node: NodeInfo) => void;
  /** This node reads again. */
  readonly resumed: (node: NodeInfo, dropped: number) => void;
}

/** Rejects a request that has not run. */
export class RequestRefusal extends Error {
  constructor(
    readonly code: FailureCode,
    message: string,
    /** Name of the leader, if this node does not lead. */
    readonly detail = '',
  ) {
    super(message);
  }
}

export interface HandlerWatcher {
  /** The topics of a live node have changed. */
  changed(): void;
  /** A handler of this node was removed. */
  removed(handler: TopicHandler): void;
}

export class TopicHandlers {
  private readonly byTopic = new Map<string, readonly TopicHandler[]>();
  private readonly byNode = new Map<Incarnation, Set<string>>();
  private readonly announced: EphemeralSpace;
  private readonly matchers = new Map<TopicHandler, TopicMatcher>();
  private readonly globsByNode = new Map<Incarnation, Map<string, TopicMatcher>>();
  /** A space of its own, because a `*` in a plain topic is only a character. */
  private readonly announcedGlobs: EphemeralSpace;
  private readonly byPrefix = new Map<string, readonly string[]>();
  readonly watchers = new Set<HandlerWatcher>();

  constructor(
    entries: EphemeralEntries,
    readonly listener: BusListener,
  ) {
    this.announced = entries.space('topic', {
      written: ({ node, key }) => this.learn(node.incarnation, key),
      deleted: ({ node, key }) => this.forget(node.incarnation, key),
    });
    this.announcedGlobs = entries.space('glob', {
      written: ({ node: { incarnation }, key }) => {
        this.globsByNode.getOrInsert(incarnation, new Map()).set(key, topicMatcher(key));
        this.changed();
      },
      deleted: ({ node: { incarnation }, key }) => {
        const globs = this.globsByNode.get(incarnation);
        if (globs?.delete(key) === true && globs.size === 0) this.globsByNode.delete(incarnation);
        this.changed();
      },
    });
  }

  /** The topics of this node. */
  get topics(): readonly string[] {
    return [...this.byTopic.keys()];
  }

  /** The handlers of a message. */
  of(topic: string): readonly TopicHandler[] {
    if (this.matchers.size === 0) return this.named(topic);
    const handlers = [...this.named(topic)];
    for (const [handler, matches] of this.matchers)
      if (handler.topic !== topic && matches(topic)) handlers.push(handler);
    return handlers;
  }

  /** The handlers of a request: those of the topic itself, or else those of the longest pattern. */
  closestTo(topic: string): readonly TopicHandler[] {
    const named = this.named(topic);
    if (named.length > 0) return named;
    const [longest] = this.of(topic)
      .filter((handler) => handler.topic !== OBSERVED_TOPIC)
      .sort((one, other) => other.topic.length - one.topic.length);
    return longest === undefined ? NONE : this.named(longest.topic);
  }

  /** True if this live node has announced the topic itself. */
  isNamedBy(node: Incarnation, topic: string): boolean {
    return this.byNode.get(node)?.has(topic) ?? false;
  }

  /** True if this live node is known to handle the topic. */
  isHandledBy(node: Incarnation, topic: string): boolean {
    if (this.isNamedBy(node, topic)) return true;
    for (const matches of this.globsByNode.get(node)?.values() ?? []) if (matches(topic)) return true;
    return false;
  }

  /** Also true for a node that has not announced its topics yet. */
  mayBeHandledBy(node: Incarnation, topic: string): boolean {
    return !this.byNode.has(node) || this.isHandledBy(node, topic);
  }

  /** The topics of all live nodes that begin with this text. It must be a constant, because results are kept. */
  beginningWith(prefix: string): readonly string[] {
    let topics = this.byPrefix.get(prefix);
    if (topics === undefined) {
      const all = [...this.byNode.values()].flatMap((ofNode) => [...ofNode]);
      topics = [...new Set(all.filter((topic) => topic.startsWith(prefix)))];
      this.byPrefix.set(prefix, topics);
    }
    return topics;
  }

  /** Returns a function that removes the handler. */
  add(handler: TopicHandler): () => void {
    const { topic, glob } = handler;
    if (glob !== undefined) {
      if (!this.hasGlob(glob)) this.announcedGlobs.write(glob, null);
      this.matchers.set(handler, topicMatcher(glob));
    }
    if (!this.byTopic.has(topic)) this.announced.write(topic, null);
    this.byTopic.set(topic, [...this.named(topic), handler]);
    return () => {
      this.matchers.delete(handler);
      if (glob !== undefined && !this.hasGlob(glob)) this.announcedGlobs.delete(glob);
      const left = this.named(topic).filter((other) => other !== handler);
      if (left.length > 0) this.byTopic.set(topic, left);
      else if (this.byTopic.delete(topic)) this.announced.delete(topic);
      for (const watcher of this.watchers) watcher.removed(handler);
    };
  }

  private changed(): void {
    for (const watcher of this.watchers) watcher.changed();
  }

  private named(topic: string): readonly TopicHandler[] {
    return this.byTopic.get(topic) ?? NONE;
  }

  private hasGlob(glob: string): boolean {
    return this.matchers.keys().some((handler) => handler.glob === glob);
  }

  private learn(node: Incarnation, topic: string): void {
    this.byNode.getOrInsert(node, new Set()).add(topic);
    this.byPrefix.clear();
    this.changed();
  }

  private forget(node: Incarnation, topic: string): void {
    const topics = this.byNode.get(node);
    if (topics?.delete(topic) === true && topics.size === 0) this.byNode.delete(node);
    this.byPrefix.clear();
    this.changed();
  }
}

const NONE: readonly TopicHandler[] = [];
