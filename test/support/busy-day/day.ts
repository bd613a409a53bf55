/** What three processes of `busy-node.mjs` have seen in one day. */

export interface Tally {
  readonly count: number;
  /** Number of those that took more than a second. */
  readonly slow: number;
  readonly longestMs: number;
}

export interface Hold {
  readonly key: string;
  readonly from: number;
  readonly to: number;
}

/** What one node has seen in one round. */
export interface NodeRound {
  /** By the kind of the call, and by `done` or the code of its error. */
  readonly calls: Readonly<Record<string, Readonly<Record<string, Tally>>>>;
  readonly faults: readonly string[];
  readonly holds: readonly Hold[];
  readonly ticks: readonly number[];
  /** How late each tick began, in milliseconds. */
  readonly delays: readonly number[];
  /** The longest pause of the event loop, which tells a starved machine from a slow cluster. */
  readonly stallMs: number;
  readonly scheduled: readonly string[];
  readonly reminded: readonly string[];
  readonly warnings: readonly { readonly code: string; readonly message: string }[];
  /** Bytes after a garbage collection. */
  readonly memory: number;
  readonly processorMs: number;
}

export interface NodeState {
  readonly isReady: boolean;
  readonly term: number;
  /** Calls that have not ended. */
  readonly open: number;
  readonly sent: number;
  readonly received: Readonly<Record<string, number>>;
  readonly balance: number;
  readonly count: number;
}

export type Round = readonly NodeRound[];

export interface Day {
  readonly from: number;
  readonly to: number;
  readonly rounds: readonly Round[];
  /** From the end of the load until the nodes are idle. */
  readonly evening: Round;
  readonly before: readonly NodeState[];
  readonly after: readonly NodeState[];
  /** Bytes in a second. */
  readonly idle: { readonly before: number; readonly after: number };
  readonly log: readonly string[];
}

export const NAMES = ['a', 'b', 'c'] as const;
export const IDLE_GROWTH_MAX = 1.5;

export const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0);

/** The calls of these nodes and rounds, by `<kind>: <outcome>`. */
export function callsIn(rounds: readonly NodeRound[]): ReadonlyMap<string, Tally> {
  const tallies = new Map<string, Tally>();
  for (const [kind, outcomes] of rounds.flatMap(({ calls }) => Object.entries(calls)))
    for (const [outcome, { count, slow, longestMs }] of Object.entries(outcomes)) {
      const earlier = tallies.get(`${kind}: ${outcome}`);
      tallies.set(`${kind}: ${outcome}`, {
        count: count + (earlier?.count ?? 0),
        slow: slow + (earlier?.slow ?? 0),
        longestMs: Math.max(longestMs, earlier?.longestMs ?? 0),
      });
    }
  return tallies;
}

export function figuresOf({ from, to, rounds, evening, idle, log }: Day): string {
  const processorMs = (round: Round = []): number => sumOf(round.map((node) => node.processorMs));
  const laterMs = ((to - from) * (rounds.length - 1)) / rounds.length;
  const cores = (processorMs(rounds.at(-1)) - processorMs(rounds[0])) / laterMs;
  const findLargest = (measure: (node: NodeRound) => number): string =>
    rounds.map((round) => Math.round(Math.max(...round.map(measure)))).join(' ');
  const calls = [...callsIn([...rounds, evening].flat())];
  return [
    ...calls
      .map(
        ([call, { count, slow, longestMs }]) =>
          `${call}: ${count} calls, ${slow} over 1 s, up to ${longestMs} ms`,
      )
      .sort(),
    `ticks: ${sumOf(rounds.flat().map(({ ticks }) => ticks.length))} in ${Math.round((to - from) / 1_000)} s`,
    `ms by which the latest tick of each round was late: ${findLargest(({ delays }) => Math.max(0, ...delays))}`,
    `ms of the longest pause of an event loop in each round: ${findLargest(({ stallMs }) => stallMs)}`,
    `MB of the largest node in each round: ${findLargest(({ memory }) => memory / 1e6)}`,
    `processor time of the nodes: ${cores.toFixed(2)} cores`,
    `idle bytes in a second: ${idle.before} before, ${idle.after} after`,
    `${log.length} lines of log`,
    ...log.slice(0, 20),
  ].join('\n');
}
