/**
 * Checks whether a history of one register is linearizable (K1). Each answer names the version of the state in which the leader
 * executed the operation. So the order is known, and no search is necessary: the order must respect time, and each operation must
 * fit the state before it.
 */

/** An operation as a client saw it. Each written value is unique. */
export interface Observed {
  readonly kind: 'read' | 'write' | 'delete';
  readonly calledAt: number;
  /** The written value. */
  readonly value?: string;
  /** The value that must be there. `null`: none. Undefined: anything. */
  readonly expected?: string | null;
  /** Undefined: without an answer. The operation may take effect at any time, or never. */
  readonly answer?: {
    readonly at: number;
    readonly version: number;
    readonly isConflict: boolean;
    /** The value afterwards. */
    readonly found: string | null;
    /** The revision of that value. */
    readonly revision: number;
  };
}

type Answered = Required<Pick<Observed, 'answer'>> & Observed;

interface Change {
  readonly version: number;
  readonly state: string | null;
}

/** Returns a description of the first contradiction, or undefined. */
export function contradictionIn(history: readonly Observed[]): string | undefined {
  const answered = history.filter((operation): operation is Answered => operation.answer !== undefined);
  return outOfOrder(answered) ?? impossible(history, answered);
}

/** An operation that was called after another one was answered is based on the same state or a later one. */
function outOfOrder(answered: readonly Answered[]): string | undefined {
  const byCall = [...answered].sort((one, other) => one.calledAt - other.calledAt);
  const byAnswer = [...answered].sort((one, other) => one.answer.at - other.answer.at);
  let last: Answered | undefined;
  let next = 0;
  for (const operation of byCall) {
    for (
      let ended = byAnswer[next];
      ended !== undefined && ended.answer.at < operation.calledAt;
      ended = byAnswer[++next]
    )
      if (last === undefined || ended.answer.version > last.answer.version) last = ended;
    if (last !== undefined && operation.answer.version < last.answer.version)
      return `${describe(operation)} is based on an older state than ${describe(last)}`;
  }
  return undefined;
}

function impossible(history: readonly Observed[], answered: readonly Answered[]): string | undefined {
  const changes = changesIn(history, answered);
  const mayBeDeleted = history.some(({ kind, answer }) => kind === 'delete' && answer === undefined);
  const stateAt = (version: number): string | null =>
    changes.findLast((change) => change.version <= version)?.state ?? null;
  const fits = (state: string | null, wanted: string | null): boolean =>
    state === wanted || (wanted === null && mayBeDeleted);
  for (const operation of answered) {
    const { kind, expected, answer } = operation;
    const isChange = kind !== 'read' && !answer.isConflict;
    if (!isChange && !fits(stateAt(answer.version), answer.found))
      return `${describe(operation)}, and ${stateAt(answer.version)} was there`;
    if (answer.isConflict && answer.found === expected)
      return `${describe(operation)}, and its condition was true`;
    const before = stateAt(answer.version - 1);
    if (isChange && expected !== undefined && !fits(before, expected))
      return `${describe(operation)}, and ${before} was there before`;
  }
  return undefined;
}

/** All changes that are known from their own answer, or from others that saw their value. */
function changesIn(history: readonly Observed[], answered: readonly Answered[]): Change[] {
  const changes = new Map<number, Change>();
  for (const { kind, answer } of answered) {
    if (answer.found !== null)
      changes.set(answer.revision, { version: answer.revision, state: answer.found });
    else if (kind === 'delete' && !answer.isConflict)
      changes.set(answer.version, { version: answer.version, state: null });
  }
  return [...changes.values()].sort((one, other) => one.version - other.version);
}

function describe({ kind, calledAt, value, expected, answer }: Observed): string {
  const condition = expected === undefined ? '' : ` if ${expected}`;
  const result = answer && `${answer.isConflict ? 'conflict with ' : ''}${answer.found} (${answer.version})`;
  return `[${Math.round(calledAt)}–${Math.round(answer?.at ?? Infinity)} ms ${kind} ${value ?? ''}${condition}: ${result}]`;
}
