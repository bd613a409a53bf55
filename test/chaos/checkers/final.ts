/** Compares the final entries of each node with the acknowledged operations, key by key. */
import { at, describe, type History } from '../history/history.js';
import { Guarantees } from '../history/guarantees.js';
import { isWithin, keepWindows, predatesKeptSide } from '../history/keeps.js';
import { Knowledge } from '../history/knowledge.js';
import type { Operation, Settled } from '../history/records.js';

/**
 * `unwritten`: no client wrote this value, or the write was rejected. `overtaken`: an acknowledged write had
 * seen and replaced it. `revived`: an acknowledged delete had seen it. `lost`: a write is gone without a
 * delete. `unseen`: it is gone because of a delete that cannot have seen it.
 */
export type Fault = 'unwritten' | 'overtaken' | 'revived' | 'lost' | 'unseen';

export interface Finding {
  readonly fault: Fault;
  /** The acknowledged operation that was lost. */
  readonly guaranteed: Operation | undefined;
  readonly what: string;
}

const found = new WeakMap<History, readonly Finding[]>();

export function finalFindings(history: History): readonly Finding[] {
  const known = found.get(history);
  if (known !== undefined) return known;
  const findings = new FinalState(history).findings();
  found.set(history, findings);
  return findings;
}

class FinalState {
  private readonly guarantees: Guarantees;
  private readonly knowledge: Knowledge;
  private readonly windows;

  constructor(private readonly history: History) {
    this.guarantees = new Guarantees(history);
    this.knowledge = new Knowledge(history);
    this.windows = keepWindows(history);
  }

  findings(): Finding[] {
    return this.history.of('settled').flatMap((settled) => this.ofSettled(settled));
  }

  private ofSettled({ states }: Settled): Finding[] {
    const findings = new Map<string, { finding: Finding; nodes: string[] }>();
    for (const { node, entries, isReady, t0 } of states) {
      if (!isReady) continue;
      for (const key of new Set([...this.history.byKey.keys(), ...Object.keys(entries)])) {
        const finding = this.check(key, entries[key], t0);
        if (finding === undefined) continue;
        const name = `${finding.what}`;
        const same = findings.get(name) ?? { finding, nodes: [] };
        same.nodes.push(node);
        findings.set(name, same);
      }
    }
    return [...findings.values()].map(({ finding, nodes }) => ({
      ...finding,
      what: `${finding.what}; on ${nodes.join(', ')} at ${at(this.history, states[0]?.t0 ?? 0)}`,
    }));
  }

  private check(key: string, value: string | undefined, t: number): Finding | undefined {
    const operations = (this.history.byKey.get(key) ?? []).filter((operation) => operation.t0 < t);
    return value === undefined
      ? this.checkMissing(operations, t)
      : this.checkValue(key, value, operations, t);
  }

  private checkValue(
    key: string,
    value: string,
    operations: readonly Operation[],
    t: number,
  ): Finding | undefined {
    const { history, knowledge } = this;
    const write = history.writeOf(value);
    if (write === undefined || write.key !== key)
      return { fault: 'unwritten', guaranteed: undefined, what: `${key} = ${value}, which no client wrote` };
    if (write.outcome === 'failed')
      return { fault: 'unwritten', guaranteed: write, what: `it was rejected: ${describe(history, write)}` };
    const later = operations.findLast(
      (operation) =>
        operation !== write && this.isGuaranteed(operation, t) && knowledge.saw(operation).has(write.id),
    );
    if (later === undefined) return undefined;
    const fault = later.kind === 'delete' ? 'revived' : 'overtaken';
    return {
      fault,
      guaranteed: later,
      what: `${describe(history, write)} is back after ${describe(history, later)}`,
    };
  }

  private checkMissing(operations: readonly Operation[], t: number): Finding | undefined {
    const { history, knowledge } = this;
    const deletes = operations.filter(({ kind, outcome }) => kind === 'delete' && outcome !== 'failed');
    const write = operations.find(
      (operation) =>
        operation.kind === 'write' &&
        this.isGuaranteed(operation, t) &&
        !deletes.some((remover) => knowledge.canRemove(remover, operation)),
    );
    if (write === undefined) return undefined;
    const [last] = deletes.filter((remover) => remover.t1 > write.t0);
    if (last === undefined)
      return { fault: 'lost', guaranteed: write, what: `${describe(history, write)} is gone` };
    const what = `${describe(history, write)} is gone; ${describe(history, last)} cannot have seen it`;
    return { fault: 'unseen', guaranteed: write, what };
  }

  private isGuaranteed(operation: Operation, t: number): boolean {
    if (!this.guarantees.isGuaranteed(operation, t)) return false;
    // An operation that was in progress when the sides parted may have reached only one of them.
    if (isWithin(this.windows, operation.t0) || isWithin(this.windows, operation.t1)) return false;
    return !predatesKeptSide(this.history, operation);
  }
}
