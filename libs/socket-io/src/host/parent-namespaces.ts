/**
 * Namespaces that are a pattern or a function. socket.io passes their events to the children that exist on this node, and has
 * no adapter for the parent. Other nodes have further children.
 */
import { createHash } from 'node:crypto';
import type { Namespace, Server } from 'socket.io';
import type { BroadcastOptions } from 'socket.io-adapter';
import type { Children, Packet } from '../calls.js';

type Parent = Namespace & { readonly children: ReadonlySet<Namespace> };
type SendToChildren = (children: Children, packet: Packet, opts: BroadcastOptions) => void;

export class ParentNamespaces {
  private readonly parents = new Map<string, Parent>();

  constructor(private readonly send: SendToChildren) {}

  watch(server: Server): void {
    const of = server.of.bind(server);
    server.of = (name, listener) => {
      const namespace = of(name, listener);
      if ('children' in namespace) this.add(String(name), namespace as Parent);
      return namespace;
    };
  }

  /** Those of the children that exist on this node. */
  namesOf({ parent, except }: Children): readonly string[] {
    const names = Array.from(this.parents.get(parent)?.children ?? [], ({ name }) => name);
    return names.filter((name) => !except.has(name));
  }

  /** A parent is known by its source text. Its name only counts the parents of the process. */
  private add(source: string, parent: Parent): void {
    let id = createHash('sha256').update(source).digest('base64url').slice(0, 16);
    while (this.parents.has(id)) id += '+';
    this.parents.set(id, parent);
    const { adapter } = parent;
    const broadcast = adapter.broadcast.bind(adapter);
    adapter.broadcast = (packet: Packet, opts) => {
      const except = new Set(Array.from(parent.children, ({ name }) => name));
      broadcast(packet, opts);
      if (opts.flags?.local !== true) this.send({ parent: id, except }, packet, opts);
    };
    const emit = parent.emit.bind(parent);
    // The parent's own `emit` goes around its adapter.
    parent.emit = (event: string, ...args: unknown[]) =>
      typeof args.at(-1) === 'function' ? emit(event, ...args) : parent.to([]).emit(event, ...args);
  }
}
