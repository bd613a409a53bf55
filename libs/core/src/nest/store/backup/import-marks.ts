/**
 * A mark stands from before the first write of an import until after its last, and all nodes warn while it does (R12). It is kept where the
 * records of jobs are, so it outlives the node that imports. Its key ends with the prefix of the import.
 */
import { Inject, Injectable } from '@nestjs/common';
import type { RegisterOperation } from '@nest-cluster/protocol';
import { StoreValue } from '../../../planes/index.js';
import { inBackground, type Runtime } from '../../../ports/runtime.js';
import { Decisions } from '../../coordination/decisions.js';
import { attempt } from '../../node/attempt.js';
import { LocalNode } from '../../node/local-node.js';
import type { ReservedStore } from '../../node/node-part.js';
import { TextLogger } from '../../text-logger.js';
import { RUNTIME } from '../../tokens.js';
import { ClusterWarnings } from '../../warnings/warnings.js';
import { addMark, removeMark } from '../engine/marks.js';

const CODE = 'CLUSTER_IMPORT_UNFINISHED';
const SPACE = 'import';
const WHOLE_FILE = `${SPACE}:`;
/** So many characters of a prefix fit into a key, whatever their size. */
const PREFIX_CHARS_MAX = 100;
/** An import of a further prefix gets no mark of its own. */
const MARKS_MAX = 16;
/** Most imports end within this time, and need no line in the log of each node. */
const UNLOGGED_MS = 30_000;
const ALWAYS = { type: 'none' } as const;

@Injectable()
export class ImportMarks {
  /** The keys of the marks, each with the function that cancels its line in the log. */
  private readonly marks = new Map<string, () => void>();
  private engine: ReservedStore | undefined;

  constructor(
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(LocalNode) node: LocalNode,
  ) {
    decisions.embedded.listeners.set(SPACE, ({ change: { key, register } }) =>
      register ? this.beginWarning(key) : this.endWarning(key),
    );
    node.register('import marks', {
      bound: ({ records }) => {
        this.engine = records?.engine;
        this.engine?.reserved.subscribe((key, entry) => {
          if (!entry) this.endWarning(key);
          else if (key.startsWith(WHOLE_FILE)) this.beginWarning(key);
        });
      },
      closed: () => this.marks.forEach((_, key) => this.endWarning(key)),
    });
  }

  /** A failure is only logged, because a mesh can import plain entries without the leader that a mark needs. */
  async noteBeginning(prefix: string): Promise<void> {
    if (prefix !== '' && this.marks.size >= MARKS_MAX) return;
    const key = keyOf(prefix);
    const value = StoreValue.of(null, 1).text;
    await attempt('note that an import has begun', () =>
      this.engine
        ? addMark(this.engine, key)
        : this.changeRegister({
            type: 'write',
            key,
            value,
            ttlMs: 0,
            condition: ALWAYS,
            waitMs: 0,
            isUnique: false,
          }),
    );
  }

  /** It also removes the marks of earlier imports whose prefixes this one covers. */
  async noteEnd(prefix: string): Promise<void> {
    const own = keyOf(prefix);
    const covered = [...this.marks.keys()].filter((key) => key.startsWith(own));
    await attempt('note that an import has ended', async () => {
      for (const key of new Set([own, ...covered]))
        await (this.engine
          ? removeMark(this.engine, key)
          : this.changeRegister({ type: 'delete', key, condition: ALWAYS }));
    });
  }

  private changeRegister(operation: RegisterOperation): Promise<unknown> {
    return this.decisions.execute(operation, undefined, { allowsBestEffort: true });
  }

  private beginWarning(key: string): void {
    if (this.marks.has(key)) return;
    const scope =
      key === WHOLE_FILE ? '' : ` with the prefix ${JSON.stringify(key.slice(WHOLE_FILE.length))}`;
    const message =
      `an import${scope} has begun and has not finished, so some of its items may be missing. Unless it still runs, repeat it, ` +
      'as in docs/runbooks/restore.md';
    this.warnings.hold(CODE, message, { about: key });
    const logWarning = (): void => new TextLogger('Cluster').warn(`${message} (${CODE})`);
    this.marks.set(key, inBackground(this.runtime).after(UNLOGGED_MS, logWarning));
  }

  private endWarning(key: string): void {
    this.marks.get(key)?.();
    if (this.marks.delete(key)) this.warnings.clear(CODE, key);
  }
}

/** A prefix may end in half of a character, which the other nodes would read as another key. */
function keyOf(prefix: string): string {
  return WHOLE_FILE + Buffer.from(prefix.slice(0, PREFIX_CHARS_MAX)).toString();
}
