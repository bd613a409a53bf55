/** What the processes of an application tell the witness. All of them run on one machine, so their clocks agree. */

export interface Beat {
  readonly type: 'beat';
  readonly hostname: string;
  readonly isGreen: boolean;
  readonly nodes: number;
  readonly losses: number;
  /** The process led at some moment between `from` and the time of the note. */
  readonly lead: { readonly token: number; readonly from: number } | undefined;
}

export type Fact =
  Beat | { readonly type: 'loading' | 'failing' } | { readonly type: 'run'; readonly work: string };

export interface Signature {
  /** Differs after each start, also in the same container. */
  readonly process: string;
  /** Tells a note that was sent again from a new one. */
  readonly number: number;
  readonly release: string;
  readonly at: number;
}

/** The witness adds the address. */
export type Note = Fact & Signature & { readonly address: string };

export const TICK_MS = 2_000;
