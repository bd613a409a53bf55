/** What the application is told in a day, and what it and its platform write down. The ledger reads nothing else. */
import type { MeshFact, MeshVerb } from './mesh-story.js';
import type { Act, Ending, Job, Story, Trouble } from './story.js';

/** The status of a process is at most this old. */
export const STATUS_MS = 2_000;

/** The time to live of a ticket. A wrong clock may differ by more. */
export const TICKET_MS = 20_000;
/** The keys that are overwritten just after a message has announced them. */
export const RULE_PREFIX = 'rule-';

/** What deploys change. */
export interface Code {
  /** The job `report` has been renamed so many times. */
  readonly renames: number;
  /** The method of the job `cleanup` has been renamed so many times. */
  readonly methodRenames: number;
  /** The expression of `report` has only each second tick. */
  readonly isHalved: boolean;
  /** No node has `report` enabled. */
  readonly isDisabled: boolean;
  /** The option `holdWork`. */
  readonly isHeld: boolean;
  /** The process has the former release. */
  readonly isFormer: boolean;
}

/** What a process is started with. */
export interface Launch {
  readonly pid: number;
  readonly name: string;
  /** The number of its machine, which has an address and a disk. */
  readonly host: number;
  readonly isApi: boolean;
  readonly code: Code;
  readonly story: Story;
}

export type DataVerb =
  'count' | 'set' | 'delete' | 'login' | 'logout' | 'visit' | 'fill' | 'evict' | 'flush' | 'audit';
export type LockVerb = 'deposit' | 'import' | 'export' | 'unlock' | 'quote' | 'tryQuote' | 'backOff';
export type BusVerb = 'publish' | 'send' | 'forward' | 'refund' | 'request' | 'ask' | 'stream' | 'listRoom';
export type LeaderVerb = 'balance' | 'sign' | 'watch' | 'stepDown';
export type JobVerb =
  'schedule' | 'cancel' | 'declare' | 'startPoll' | 'runNow' | 'pause' | 'resume' | 'tidy' | 'review';
export type OfficeVerb = 'route' | 'inspect' | 'blunder';
export type CatalogVerb = 'stock' | 'discard' | 'lend' | 'leaflet';
export type DrillVerb = 'guard' | 'shelve' | 'listShelves';
export type Verb =
  | 'order'
  | MeshVerb
  | DrillVerb
  | CatalogVerb
  | OfficeVerb
  | DataVerb
  | LockVerb
  | BusVerb
  | LeaderVerb
  | JobVerb;

export interface Call {
  readonly id: number;
  readonly verb: Verb;
  /** The entry, session or schedule. */
  readonly key: string;
  /** When the schedule is due. */
  readonly dueAt: number;
}

export type Order =
  | ({ readonly type: 'call' } & Call)
  | { readonly type: 'trouble'; readonly how: Trouble; readonly until: number }
  | CrowdOrder
  | { readonly type: 'look' | 'hurry' };

/** A `surge` is a burst of calls on top of the steady ones. */
export interface CrowdOrder {
  readonly type: 'crowd';
  readonly step: 'come' | 'surge' | 'leave' | 'weigh';
}

/** The calls of the crowd that have ended since the last such note, by their kind and by `done` or the code of their error. */
export interface Tally {
  readonly kind: string;
  readonly outcome: string;
  readonly count: number;
  /** So many of them took more than a second. */
  readonly slow: number;
}

export interface Tick {
  readonly job: Job;
  /** The name of a timer, and empty for other jobs. */
  readonly key: string;
  readonly dueAt: number;
}

/** A row of the history of runs. */
export interface KeptRun extends Tick {
  readonly result: string;
  readonly attempt: number;
  readonly node: string | null;
}

/** What only one process may have at a time. */
export type Right =
  'feed' | 'prices' | 'wallet' | 'import' | 'vault' | 'till' | `${'export' | 'lane'} ${number}`;

/** Leader-only work: a `@Cron()`, an `@Interval()`, a task, a handler of the loss, and listeners for the store and for nodes. */
export type Chore = 'chime' | 'round' | 'task' | 'farewell' | 'shipment' | 'takeover';

export type Disturbance = 'cut' | 'link' | 'late' | 'flap' | 'block' | 'slow' | 'outage' | 'split' | 'wipe';

export type Fact =
  | MeshFact
  | { readonly type: 'morning' | 'evening' | 'opened' | 'stopping' }
  | ({ readonly type: 'act'; readonly deed: Act['type'] } & Pick<Act, 'ms'>)
  | ({ readonly type: 'launched' } & Pick<Launch, 'name' | 'isApi'> & Code)
  | { readonly type: 'exited'; readonly how: Ending | 'failedStart' }
  | { readonly type: 'blocked' | 'troubled'; readonly until: number }
  | { readonly type: 'disturbed'; readonly how: Disturbance; readonly until: number }
  | { readonly type: 'skewed'; readonly byMs: number; readonly until: number }
  /** The engine has lost what was written since then. */
  | { readonly type: 'forgot'; readonly since: number }
  | { readonly type: 'issued'; readonly key: string; readonly since: number }
  /** The tickets that a node has when it hears of the ticket `cause`. */
  | { readonly type: 'checked'; readonly cause: string; readonly keys: readonly string[] }
  /** A node has heard of a rule that it does not have. */
  | { readonly type: 'lacked'; readonly key: string; readonly since: number }
  /** A subscriber has got the only write of a key again. */
  | { readonly type: 'echoed'; readonly key: string }
  | { readonly type: 'led'; readonly token: number }
  | { readonly type: 'balanced'; readonly token: number; readonly since: number }
  | { readonly type: 'aborted'; readonly run: string; readonly code: string }
  /** A run of the poll has asked for the time of its own tick. */
  | { readonly type: 'askedAgain'; readonly dueAt: number }
  /** Runs leave entries with their time. `read` has the latest one that a run finds. */
  | { readonly type: 'wrote' | 'read'; readonly run: string; readonly stamp: number }
  | {
      readonly type: 'listed';
      readonly what: 'cache' | 'room' | 'followed' | 'shelves';
      readonly items: readonly string[];
    }
  /** `keptSince` is by the name of a method and a result. */
  | {
      readonly type: 'reviewed';
      readonly since: number;
      readonly runs: readonly KeptRun[];
      readonly keptSince: Readonly<Record<string, number | null>>;
    }
  | { readonly type: 'log' | 'broke'; readonly text: string }
  | {
      readonly type: 'status';
      readonly state: string;
      readonly isLeader: boolean;
      readonly warnings: readonly string[];
    }
  | ({ readonly type: 'called' } & Call)
  | { readonly type: 'answered'; readonly id: number; readonly result: unknown }
  | { readonly type: 'refused'; readonly id: number; readonly code: string }
  | ({
      readonly type: 'began';
      readonly run: string;
      readonly attempt: number;
      readonly token: number;
      readonly data: unknown;
      readonly isManual: boolean;
      readonly isAborted: boolean;
      /** The `concurrencyKey`, if the handler has one in this process. */
      readonly tenant?: string;
    } & Tick)
  | ({
      readonly type: 'ended';
      readonly run: string;
      readonly isDone: boolean;
      readonly postponedMs?: number;
    } & Tick)
  | ({ readonly type: 'missed'; readonly count: number; readonly isReplaced: boolean } & Tick)
  | ({
      readonly type: 'failed';
      readonly isRepeated: boolean;
      readonly attempt: number;
      readonly code: string;
    } & Tick)
  | ({ readonly type: 'interrupted'; readonly isRepeated: boolean; readonly node: string } & Tick)
  | { readonly type: 'took' | 'gave' | 'lost'; readonly right: Right; readonly token: number }
  /** The vault had `isHeld` at some time since then. */
  | { readonly type: 'held'; readonly token: number; readonly since: number }
  | { readonly type: 'turned'; readonly subject: string; readonly isOn: boolean; readonly reason?: string }
  | {
      readonly type: 'saw';
      readonly when: 'ready' | 'locked' | 'audit';
      readonly since: number;
      readonly count: number;
      readonly keys: readonly string[];
    }
  /** `key` names an entry or a node, and `id` an order or a term. */
  | {
      readonly type: 'chore';
      readonly chore: Chore;
      readonly step: 'began' | 'ended' | 'threw';
      readonly key?: string;
      readonly id?: number;
    }
  /** The run of a leader-only timer is reported as interrupted. */
  | { readonly type: 'dropped'; readonly chore: Chore; readonly dueAt: number }
  | { readonly type: 'witnessed'; readonly key: string; readonly id: number }
  /** Each process has `seen` a change of the catalog, and the leader indexes it. `id` names the call that wrote it, and is 0 for its end. */
  | {
      readonly type: 'item';
      readonly step: 'seen' | 'began' | 'ended';
      readonly key: string;
      readonly id: number;
    }
  /** The process has so many connections to the engine. */
  | { readonly type: 'wired'; readonly connections: number }
  | { readonly type: 'crowded'; readonly step: 'came' | 'round' | 'left' }
  | { readonly type: 'idled'; readonly bytesPerSecond: number }
  /** `open` calls of the crowd have not ended, and `sums` has what its deposits and updates have added up to. */
  | {
      readonly type: 'weighed';
      readonly tallies: readonly Tally[];
      readonly open: number;
      readonly sums: Readonly<Record<'hot lock' | 'hot update', number>>;
      readonly memory: number;
      readonly sentBytes: number;
    }
  | { readonly type: 'gaveUp'; readonly text: string }
  | { readonly type: 'warming' }
  | { readonly type: 'heard' | 'served'; readonly id: number };

/** `pid` is 0 for what concerns no single process. */
export type Note<Type extends Fact['type'] = Fact['type']> = Fact & {
  readonly type: Type;
  readonly at: number;
  readonly pid: number;
};
