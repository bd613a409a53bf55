// Names of earlier releases. They keep working; docs/upgrading.md lists what to use instead.
import type { ClusterEventOf, ListenedType } from './nest/events/cluster-events.js';
import type { StoreEvent } from './nest/store/store-subscriptions.js';

export {
  /** @deprecated Not meant for applications. */
  contactPoint,
  /** @deprecated Not meant for applications. */
  parseContactPoint,
  /** @deprecated Not meant for applications. */
  isHost,
  /** @deprecated Not meant for applications. */
  isPort,
  /** @deprecated Not meant for applications. */
  CONTROL_PORT,
  /** @deprecated Not meant for applications. */
  monotonicMs,
  /** @deprecated Not meant for applications. */
  readClocks,
  /** @deprecated Not meant for applications. */
  wallMs,
  /** @deprecated Not meant for applications. */
  isClockJump,
  /** @deprecated Not meant for applications. */
  outlasting,
  /** @deprecated Not meant for applications. */
  type Instant,
  /** @deprecated Not meant for applications. */
  SettingReader,
  /** @deprecated Not meant for applications. */
  type Setting,
  /** @deprecated Not meant for applications. */
  keyMatcher,
  /** @deprecated Not meant for applications. */
  DEFAULTS,
  /** @deprecated Not meant for applications. */
  resolveOptions,
  /** @deprecated Not meant for applications. */
  type ResolvedOptions,
  /** @deprecated Not meant for applications. */
  RESOLVED_OPTIONS,
  /** @deprecated Not meant for applications. */
  CREATE_CONTROL_PLANE,
  /** @deprecated Not meant for applications. */
  CREATE_DATA_PLANE,
  /** @deprecated Not meant for applications. */
  createControlPlane,
  /** @deprecated Not meant for applications. */
  createQuorumLeadership,
  /** @deprecated Not meant for applications. */
  createTcpTransport,
  /** @deprecated Not meant for applications. */
  MemoryNetwork,
  /** @deprecated Not meant for applications. */
  type ApplicationChange as HeldChange,
  /** @deprecated Not meant for applications. */
  type ApplicationValue as HeldValue,
  /** @deprecated Not meant for applications. */
  type StoreProvider,
  /** @deprecated Not meant for applications. */
  type ClusterView,
  /** @deprecated Not meant for applications. */
  type ControlPlane,
  /** @deprecated Not meant for applications. */
  type ControlPlaneConfig,
  /** @deprecated Not meant for applications. */
  type ControlPlaneListener,
  /** @deprecated Not meant for applications. */
  type QuorumLeadership,
  /** @deprecated Not meant for applications. */
  type TcpTransportOptions,
  /** @deprecated Not meant for applications. */
  type Transport,
  /** @deprecated Not meant for applications. */
  type TransportFactory,
  /** @deprecated Not meant for applications. */
  type TransportListener,
} from './internal.js';
export {
  /** @deprecated Not meant for applications. */
  decodeMessage,
  /** @deprecated Not meant for applications. */
  encodeMessage,
  /** @deprecated Not meant for applications. */
  decodeStoreMessage,
  /** @deprecated Not meant for applications. */
  encodeStoreMessage,
  /** @deprecated Not meant for applications. */
  StoreValue,
  /** @deprecated Not meant for applications. */
  type StoreBounds,
} from './wire/index.js';
export {
  /** @deprecated Not meant for applications. */
  CLOCK_DRIFT,
  /** @deprecated Not meant for applications. */
  type Leader,
} from '@nest-cluster/protocol';
export {
  /** @deprecated Use `NameTakenEvent`. */
  NameTakenEvent as NodeRefusedEvent,
  /** @deprecated Use `NameFreedEvent`. */
  NameFreedEvent as NodeAdmittedEvent,
} from './nest/events/cluster-event.js';
export {
  /** @deprecated Use a handler of `ClusterBus`. */
  type ClusterAnswer,
} from './nest/bus/former-calls.js';
export {
  /** @deprecated Not meant for applications. */
  type NotLeaderBody,
} from './nest/leadership/not-leader.js';

/** @deprecated Use `(event: ClusterEventOf<Type>) => unknown`. */
export type ClusterListener<Type extends ListenedType> = (event: ClusterEventOf<Type>) => unknown;
/** @deprecated Use `(event: StoreEvent) => unknown`. */
export type StoreListener = (event: StoreEvent) => unknown;
/** @deprecated Use `DnsOptions['type']`. */
export type DnsType = 'A' | 'AAAA' | 'SRV';
