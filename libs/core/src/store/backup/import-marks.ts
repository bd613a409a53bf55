/**
 * A mark stands from before the first write of an import until after its last, and all nodes warn while it does (R12). It is kept where the
 * records of jobs are, so it outlives the node that imports.
 */
import { Inject, Injectable } from '@nestjs/common';
import type { RegisterOperation } from '@nest-cluster/protocol';
import { StoreValue } from '../../codecs/store-value.js';
import { inBackground, type Runtime } from '../../support/runtime.js';
import { Decisions } from '../../coordination/decisions.js';
import { attempt } from '../../node/attempt.js';
import { LocalNode } from '../../node/local-node.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { RUNTIME } from '../../node/tokens.js';
import { ClusterWarnings } from '../../node/warnings/warnings.js';
import { addMark, removeMark } from '../marks.js';
import {
  coversScope,
  describeQuery,
  IMPORT_SPACE,
  keyOfScope,
  readScope,
  type ImportScope,
} from './import-scope.js';
import type { ReservedStore } from '../../backend/mirrored-store.js';

const CODE = 'CLUSTER_IMPORT_UNFINISHED';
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
    decisions.embedded.listeners.set(IMPORT_SPACE, ({ change: { key, register } }) =>
      register ? this.beginWarning(key) : this.endWarning(key),
    );
    node.register('import marks', {
      bound: ({ records }) => {
        this.engine = records?.engine;
        this.engine?.reserved.subscribe((key, entry) => {
          if (!entry) this.endWarning(key);
          else if (key.startsWith(`${IMPORT_SPACE}:`)) this.beginWarning(key);
        });
      },
      closed: () => this.marks.forEach((_, key) => this.endWarning(key)),
    });
  }

  /** A failure is only logged, because a mesh can import plain entries without the leader that a mark needs. */
  noteBeginning(scope: ImportScope): Promise<void> {
    const key = keyOfScope(scope);
    return attempt('note that an import has begun', () => {
      if (this.marks.size >= MARKS_MAX) throw new Error(`${MARKS_MAX} earlier ones have not finished`);
      if (this.engine) return addMark(this.engine, key);
      const value = StoreValue.of(null, 1).text;
      return this.changeRegister({
        type: 'write',
        key,
        value,
        ttlMs: 0,
        condition: ALWAYS,
        waitMs: 0,
        isUnique: false,
      });
    });
  }

  /** It also removes the marks of the earlier imports that this one covers. An operator gives up all of them with an empty file. */
  async noteEnd(scope: ImportScope, isEmpty: boolean): Promise<void> {
    const covered = [...this.marks.keys()].filter((key) => isEmpty || coversScope(scope, readScope(key)));
    await attempt('note that an import has ended', async () => {
      for (const key of new Set([keyOfScope(scope), ...covered]))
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
    const message =
      `an import with ${describeQuery(readScope(key))} has begun and has not finished, so some of its items may be missing. ` +
      'Unless it still runs, repeat it with the same file, or give it up, as in docs/runbooks/restore.md';
    this.warnings.hold(CODE, message, { about: key });
    const logWarning = (): void => new TextLogger('Cluster').warn(`${message} (${CODE})`);
    this.marks.set(key, inBackground(this.runtime).after(UNLOGGED_MS, logWarning));
  }

  private endWarning(key: string): void {
    this.marks.get(key)?.();
    if (this.marks.delete(key)) this.warnings.clear(CODE, key);
  }
}
