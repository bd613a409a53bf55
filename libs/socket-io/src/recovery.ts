/** Connection state recovery of one server. Each node keeps the sessions and events of all, so they outlive a node that stops. */
import { deserialize, serialize } from 'node:v8';
import { type Runtime, withBuffers } from '@nest-cluster/core/internal';
import type { BroadcastOptions, Session } from 'socket.io-adapter';
import type { Broadcast, Children, ClaimAnswer, LeftSession } from './calls.js';
import { ENTRY_BYTES, EventLog, LOG_BYTES_MAX, type Head, type Stamp } from './event-log.js';

interface LoggedEvent {
  readonly to: string | Children;
  readonly opts: BroadcastOptions;
  /** Serialized, so that its size is known, and later changes by the application have no effect. */
  readonly data: Buffer;
}

interface Kept {
  readonly namespace: string;
  readonly session: LeftSession;
  readonly bytes: number;
  readonly until: number;
}

export class Recovery {
  readonly log: EventLog<LoggedEvent>;
  /** By private id, the oldest first. */
  private readonly sessions = new Map<string, Kept>();
  /** The incarnations of the nodes whose servers may still send, by sender. */
  private readonly sending = new Map<string, string | undefined>();
  private bytes = 0;

  constructor(
    private readonly keepMs: number,
    private readonly runtime: Runtime,
    /** The incarnations of the nodes that are up, by name. */
    private readonly listNodes: () => ReadonlyMap<string, string>,
  ) {
    this.log = new EventLog(keepMs, runtime);
  }

  record(to: string | Children, { packet, opts }: Pick<Broadcast, 'packet' | 'opts'>, stamp: Stamp): void {
    const data = serialize(packet.data);
    const names = [...opts.rooms, ...(opts.except ?? []), ...(typeof to === 'string' ? [to] : to.except)];
    this.log.add(stamp, { to, opts, data }, data.length + names.join().length);
  }

  noteSender({ sender }: Head, node: string): void {
    if (this.sending.has(sender)) return;
    this.forgetStopped();
    this.sending.set(sender, this.listNodes().get(node));
  }

  /** A new node never hears from the nodes that stopped before it, but the offsets of clients name them. */
  listHeads(since = 0): ClaimAnswer {
    this.forgetStopped();
    const { head } = this.log;
    const stopped = this.log
      .listHeads(since)
      .filter(({ sender }) => sender !== head.sender && !this.sending.has(sender));
    return { ...head, stopped };
  }

  /** `node` is undefined if its server has closed. */
  learnHeads({ stopped, ...head }: ClaimAnswer, node?: string): void {
    for (const each of [head, ...stopped]) this.log.learn(each);
    if (node === undefined) this.sending.delete(head.sender);
    else this.noteSender(head, node);
  }

  /** `plain` is the copy that other nodes have, if there is one. */
  keep(namespace: string, session: LeftSession, plain: LeftSession | undefined): void {
    const now = this.runtime.mono();
    const bytes = ENTRY_BYTES + serialize(plain).length;
    this.drop(session.pid);
    this.sessions.set(session.pid, { namespace, session, bytes, until: now + this.keepMs });
    this.bytes += bytes;
    for (const [pid, { until }] of this.sessions) {
      if (until > now && this.bytes <= LOG_BYTES_MAX) break;
      this.drop(pid);
    }
  }

  drop(pid: string): void {
    this.bytes -= this.sessions.get(pid)?.bytes ?? 0;
    this.sessions.delete(pid);
  }

  /** A session is restored once, with all events that it missed, or not at all. */
  restore(
    namespace: string,
    pid: string,
    offset: string,
    isAmong: (children: Children) => boolean,
  ): (Session & LeftSession) | undefined {
    const kept = this.sessions.get(pid);
    this.drop(pid);
    if (kept?.namespace !== namespace || kept.until <= this.runtime.mono()) return undefined;
    const { session } = kept;
    const isIn = (rooms: ReadonlySet<string> | undefined): boolean =>
      session.rooms.some((room) => rooms?.has(room));
    const isWanted = ({ to, opts: { rooms, except } }: LoggedEvent): boolean =>
      (rooms.size === 0 || isIn(rooms)) &&
      !isIn(except) &&
      (typeof to === 'string' ? to === namespace : isAmong(to));
    const reached = session.position?.sent === offset ? session.position.reached : undefined;
    const all = this.log.after(offset, isWanted);
    const from = all === undefined ? (reached ?? offset) : offset;
    const missed = all ?? this.log.after(from, isWanted);
    const missedPackets = missed?.map(([{ data }, next]) => [
      ...withBuffers(deserialize(data) as unknown[]),
      next,
    ]);
    const last = missed?.at(-1)?.[1];
    return (
      missedPackets && {
        ...session,
        missedPackets,
        position: { sent: last ?? offset, reached: last ?? from },
      }
    );
  }

  private forgetStopped(): void {
    const up = new Set<string | undefined>(this.listNodes().values());
    for (const [sender, node] of this.sending) if (!up.has(node)) this.sending.delete(sender);
  }
}
