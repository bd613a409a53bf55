/**
 * Ephemeral entries of this application: its own, which it keeps across incarnations of its node (T1), and
 * those of other nodes. Each use has its own space.
 */
import {
  ClusterError,
  createEphemeral,
  ENTRY_BYTES,
  EPHEMERAL_DEFAULTS,
  type EphemeralChange,
  type EphemeralMachine,
  type Incarnation,
  type NodeEvent,
  type NodeInfo,
} from '@nest-cluster/protocol';
import { EPHEMERAL_VALUE_BYTES_MAX } from '../../codecs/ephemeral-codec.js';
import { StoreValue } from '../../codecs/store-value.js';
import type { WriteCounter } from '../bus/awaited-writes.js';
import { EphemeralDriver } from './ephemeral-driver.js';
import type { MachineLife, PlaneMachine } from '../plane-machine.js';

const TOO_LARGE =
  "this is the limit for members of groups and for entries with lifetime 'node'; put large data in an " +
  'ordinary entry of the store, and only its key here';

export type SpaceName =
  | 'counts'
  | 'glob'
  | 'group'
  | 'hold'
  | 'index'
  | 'jobs'
  | 'leader'
  | 'limits'
  | 'owners'
  | 'store'
  | 'timeouts'
  | 'topic'
  | 'transient';

/** An entry of this node or of another live one. */
export interface SeenEntry {
  readonly node: NodeInfo;
  readonly key: string;
  readonly value: StoreValue;
  readonly isOwn: boolean;
}

/** For each node and key, `written` and `deleted` alternate. */
export interface SpaceListener {
  written(entry: SeenEntry): void;
  /** Includes the last value. */
  deleted(entry: SeenEntry): void;
  /** An entry of any space did not fit. */
  full?(): void;
}

export interface EphemeralSpace {
  /**
   * Writes an entry. It stays until it is deleted, and all nodes see it while this node is in the cluster.
   * Throws `CLUSTER_VALUE_INVALID`, `CLUSTER_VALUE_TOO_LARGE`, and `CLUSTER_ENTRIES_FULL`.
   */
  write(key: string, value: unknown): void;
  /** Returns true if the entry existed. */
  delete(key: string): boolean;
}

/** Passes a change of this node to the backend. Undefined deletes the entry. */
type EditEntry = (key: string, value: StoreValue | undefined) => void;

/** True for an entry of the store with `lifetime: 'node'`. */
export function isStoreKey(key: string): boolean {
  return key.startsWith('store:');
}

export class EphemeralEntries implements PlaneMachine {
  /** For the entries of the store in a mesh. On an engine, the packets wait for them. */
  readonly storeWrites: WriteCounter = {
    own: () => this.storeVersion,
    reached: (from) => this.machine?.versionOf(from) ?? 0,
  };
  private machine: EphemeralMachine | undefined;
  private storeVersion = 0;
  private readonly own = new Map<string, StoreValue>();
  private ownBytes = 0;
  private readonly listeners = new Map<string, SpaceListener>();
  private readonly up = new Map<Incarnation, NodeInfo>();
  private life:
    { readonly self: NodeInfo; readonly edit: EditEntry; readonly driver?: EphemeralDriver } | undefined;

  space(name: SpaceName, listener: SpaceListener): EphemeralSpace {
    this.listeners.set(name, listener);
    return {
      write: (key, value) => this.write(`${name}:${key}`, value),
      delete: (key) => this.delete(`${name}:${key}`),
    };
  }

  /** Starts a new incarnation. `links` must not be started yet. */
  start({ self, links, runtime, failed }: Omit<MachineLife, 'leads' | 'prepareStore'>): void {
    const machine = createEphemeral({ self, options: EPHEMERAL_DEFAULTS });
    this.machine = machine;
    this.storeVersion = 0;
    const driver = new EphemeralDriver(
      machine,
      links,
      { changed: (change) => this.changed(change), failed },
      runtime,
    );
    this.attach(
      self,
      (key, value) => {
        driver.feed(value ? { type: 'write', key, value } : { type: 'delete', key });
        if (isStoreKey(key)) this.storeVersion = machine.versionOf(self.incarnation);
      },
      driver,
    );
  }

  /** Starts a new incarnation on any backend. The backend calls `report` for each change, also for those of this node. */
  attach(self: NodeInfo, edit: EditEntry, driver?: EphemeralDriver): void {
    this.life = { self, edit, driver };
    for (const [key, value] of this.own) edit(key, value);
  }

  report(change: 'written' | 'deleted', node: NodeInfo, key: string, value: StoreValue): void {
    const end = key.indexOf(':');
    const isOwn = node.incarnation === this.life?.self.incarnation;
    // Nodes with another version may use unknown spaces.
    this.listeners.get(key.slice(0, end))?.[change]({ node, key: key.slice(end + 1), value, isOwn });
  }

  /** Takes the events of the control plane, in order. */
  event(event: NodeEvent): void {
    if (event.type === 'nodeUp') this.up.set(event.node.incarnation, event.node);
    else if (event.type === 'nodeDown') this.up.delete(event.node.incarnation);
    this.life?.driver?.event(event);
  }

  /** Ends this incarnation. Nodes no longer see each other's entries. */
  stop(): void {
    const driver = this.life?.driver;
    for (const node of this.up.values()) driver?.feed({ type: 'peerDown', node });
    for (const key of this.own.keys()) driver?.feed({ type: 'delete', key });
    driver?.end();
    this.up.clear();
    this.life = undefined;
  }

  /** Ends all reports, because the application closes. */
  close(): void {
    this.listeners.clear();
    this.stop();
  }

  private write(key: string, given: unknown): void {
    const value = StoreValue.of(given, EPHEMERAL_VALUE_BYTES_MAX, TOO_LARGE);
    const bytes = this.ownBytes - this.bytesOf(key) + sizeOf(key, value);
    if (bytes > EPHEMERAL_DEFAULTS.bytesMax) {
      for (const listener of this.listeners.values()) listener.full?.();
      throw new ClusterError(
        'CLUSTER_ENTRIES_FULL',
        `this node has ${this.own.size} ephemeral entries, and no more fit; delete some, or use smaller values`,
      );
    }
    this.ownBytes = bytes;
    this.own.set(key, value);
    this.life?.edit(key, value);
  }

  private delete(key: string): boolean {
    this.ownBytes -= this.bytesOf(key);
    if (!this.own.delete(key)) return false;
    this.life?.edit(key, undefined);
    return true;
  }

  private bytesOf(key: string): number {
    const value = this.own.get(key);
    return value === undefined ? 0 : sizeOf(key, value);
  }

  private changed(change: EphemeralChange): void {
    const { node } = change;
    const value = change.type === 'written' ? change.value : change.previous;
    if (value instanceof StoreValue) this.report(change.type, node, change.key, value);
  }
}

function sizeOf(key: string, value: StoreValue): number {
  return ENTRY_BYTES + key.length + value.byteLength;
}
