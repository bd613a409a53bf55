/** Injection tokens that are not classes. */

/** The given options, not validated yet. Tests override this provider. */
export const CLUSTER_OPTIONS = Symbol('CLUSTER_OPTIONS');
/** `ResolvedOptions`: all settings with their defaults. */
export const RESOLVED_OPTIONS = Symbol('RESOLVED_OPTIONS');
/** `Runtime`: the clocks, timers and random numbers of this node. */
export const RUNTIME = Symbol('RUNTIME');
/** Like `RUNTIME`, with the time of the store as its wall clock. */
export const STORE_RUNTIME = Symbol('STORE_RUNTIME');
/** Receives each instance with cluster event handlers that Nest creates. */
export const HANDLER_INSTANCES = Symbol('HANDLER_INSTANCES');
/** `Backend`: the mesh, or an engine. */
export const BACKEND = Symbol('BACKEND');

/** The `RegisterTable` of the backend. */
export const REGISTER_TABLE = Symbol('REGISTER_TABLE');

/** The `EmbeddedRegisters` of the mesh. They are idle on an engine. */
export const EMBEDDED_REGISTERS = Symbol('EMBEDDED_REGISTERS');

/** The `Standing` of this node in its backend. */
export const STANDING = Symbol('STANDING');

/** `StoreDisk`: the disk of this node, if its backend has one. */
export const STORE_DISK = Symbol('STORE_DISK');

/** `CreateMirror`: for a mesh whose entries an engine keeps. */
export const CREATE_MIRROR = Symbol('CREATE_MIRROR');
/** Creates the data plane. Tests replace it. */
export const CREATE_DATA_PLANE = Symbol('CREATE_DATA_PLANE');
/** Creates the control plane. Tests replace it. */
export const CREATE_CONTROL_PLANE = Symbol('CREATE_CONTROL_PLANE');

/**
 * Internal tokens of the public providers. A test that overrides a public provider, for example
 * `overrideProvider(ClusterStore)`, does not affect the node itself.
 */
export const OWN_CLUSTER = Symbol('OWN_CLUSTER');
export const OWN_EVENTS = Symbol('OWN_EVENTS');
export const OWN_DISCOVERY = Symbol('OWN_DISCOVERY');
export const OWN_LEADERSHIP = Symbol('OWN_LEADERSHIP');
export const OWN_BUS = Symbol('OWN_BUS');
export const OWN_STORE = Symbol('OWN_STORE');
export const OWN_LOCKS = Symbol('OWN_LOCKS');
export const OWN_RATE_LIMITER = Symbol('OWN_RATE_LIMITER');
export const OWN_CRONS = Symbol('OWN_CRONS');
