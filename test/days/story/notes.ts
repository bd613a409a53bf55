/** What the application is told in a day, and what it and its platform write down. The ledger reads nothing else. */
import type { Act, Ending, Job, Story, Trouble } from './story.js';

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

export type Verb =
  | 'count'
  | 'set'
  | 'delete'
  | 'login'
  | 'logout'
  | 'visit'
  | 'deposit'
  | 'publish'
  | 'forward'
  | 'schedule'
  | 'cancel'
  | 'declare'
  | 'startPoll'
  | 'pause'
  | 'resume'
  | 'stepDown'
  | 'tidy'
  | 'audit';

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
  | { readonly type: 'look' | 'hurry' };

export interface Tick {
  readonly job: Job;
  /** The name of a timer, and empty for other jobs. */
  readonly key: string;
  readonly dueAt: number;
}

/** What only one process may have at a time. */
export type Right = 'feed' | 'prices' | 'wallet';

export type Fact =
  | { readonly type: 'morning' | 'evening' | 'opened' | 'stopping' }
  | ({ readonly type: 'act'; readonly deed: Act['type'] } & Pick<Act, 'ms'>)
  | ({ readonly type: 'launched' } & Pick<Launch, 'name' | 'isApi'> & Code)
  | { readonly type: 'exited'; readonly how: Ending | 'failedStart' }
  | { readonly type: 'blocked' | 'disturbed'; readonly until: number }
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
    } & Tick)
  | ({ readonly type: 'ended'; readonly run: string; readonly isDone: boolean } & Tick)
  | ({ readonly type: 'missed'; readonly count: number } & Tick)
  | ({ readonly type: 'failed' | 'interrupted'; readonly isRepeated: boolean } & Tick)
  | { readonly type: 'took' | 'gave'; readonly right: Right; readonly token: number }
  | { readonly type: 'turned'; readonly subject: string; readonly isOn: boolean }
  | {
      readonly type: 'saw';
      readonly when: 'ready' | 'locked' | 'audit';
      readonly since: number;
      readonly count: number;
      readonly keys: readonly string[];
    }
  | { readonly type: 'heard' | 'served'; readonly id: number };

/** `pid` is 0 for what concerns no single process. */
export type Note<Type extends Fact['type'] = Fact['type']> = Fact & {
  readonly type: Type;
  readonly at: number;
  readonly pid: number;
};
