/** The event that reports an action of an operator. */

/** What an operator can do on the dashboard, or with its REST API. Any release may add actions. */
export type ManagementAction =
  | `key.${'write' | 'delete'}`
  | `store.${'clear' | 'export' | 'import'}`
  | `${'job' | 'schedule'}.${'run' | 'pause' | 'resume' | 'cancel'}`
  | `node.${'join' | 'leave' | 'halt'}`
  | `${'leader' | 'election'}.stepDown`
  | `partition.${'resolve' | 'export'}`
  | 'election.move'
  | 'lock.release'
  | 'recovery.set'
  | 'runs.delete'
  | 'voters.recover';

/** An operator has changed or exported something through `@nest-cluster/management`. Only the node that took the request emits it. */
export class ManagementActionEvent {
  readonly type = 'managementAction';
  constructor(
    /** What was asked for. */
    readonly action: ManagementAction,
    /** The key, or the name of the job, node or partition. A prefix of keys ends with `*`. */
    readonly target: string,
    /** Options and numbers of the action, but no stored values. */
    readonly details: Readonly<Record<string, string | number | boolean>>,
    /** The client's address, and the user if the application knows one. */
    readonly caller: { readonly user: string | null; readonly address: string },
    /** The error code of the response; null after a success. */
    readonly error: string | null,
    /** Wall clock of this node when the action ended, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

declare module './cluster-event.js' {
  interface ClusterEventMap {
    /** An operator has changed or exported something. */
    readonly managementAction: ManagementActionEvent;
  }
}
