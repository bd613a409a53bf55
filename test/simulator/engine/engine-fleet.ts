/** The processes of a run on an engine, their lines to it, and the check that they recover without an operator (G1). */
import { isDeepStrictEqual } from 'node:util';
import type { Incarnation } from '@nest-cluster/protocol';
import type { EngineFault, EngineRequest, MemoryConnection } from '@nest-cluster/testing/internal';
import { EngineProcess } from './engine-process.js';
import type { EngineStage } from './engine-stage.js';
import { LockUsers } from './lock-users.js';

const RECOVERY_MS = 45_000;

export class EngineFleet {
  running: EngineProcess[] = [];
  readonly locks: LockUsers;
  /** What happens to requests besides their usual delay. */
  fault: ((request: EngineRequest, connection: MemoryConnection) => EngineFault | undefined) | undefined;
  healedMs = 0;
  private readonly all = new Map<Incarnation, EngineProcess>();
  private isEditing = true;

  constructor(readonly stage: EngineStage) {
    this.locks = new LockUsers(stage);
    const wayMs = stage.pick([1, 10]);
    stage.engine.fault = (request, connection) => ({
      delayMs: stage.between(0.1, wayMs),
      answerMs: stage.between(0.1, wayMs),
      ...this.fault?.(request, connection),
    });
  }

  start(name = `n${this.all.size + 1}`): EngineProcess {
    const { stage, locks } = this;
    const process = new EngineProcess(name, stage, this.all);
    stage.note(`${name} starts as ${process.id.slice(0, 4)}`);
    this.all.set(process.id, process);
    this.running.push(process);
    let calls = 0;
    process.host.runtime.every(stage.between(500, 2_000), () => {
      if (!this.running.includes(process)) return;
      if (this.isEditing) process.editEntries();
      process.sendMessages();
      if (calls >= 3) return;
      calls++;
      void locks.takeLock(process, locks.drawWish()).then(() => calls--);
    });
    return process;
  }

  kill(process: EngineProcess, closeMs?: number): void {
    this.stage.note(`${process.name} ends`);
    this.running = this.running.filter((other) => other !== process);
    process.kill(closeMs);
  }

  /** As after an uncaught exception. */
  exit(process: EngineProcess, closeMs?: number): void {
    this.kill(process, closeMs);
    for (const send of process.host.wills) send();
  }

  async stop(process: EngineProcess): Promise<void> {
    this.running = this.running.filter((other) => other !== process);
    await process.election.stop();
    await process.node.flushMessages(5_000);
    await process.node.leave();
    this.kill(process);
  }

  /** Ends all faults, and waits until all nodes agree, each message is accounted for, and each node has had a lock. */
  async recover(): Promise<void> {
    const { stage } = this;
    const { now: since, lastId } = stage;
    this.fault = undefined;
    this.isEditing = false;
    stage.note('the faults end');
    for (let flaw; (flaw = this.findFlaw(lastId)); await stage.sleep(500))
      if (stage.now > since + RECOVERY_MS) return stage.violate(...flaw);
    this.isEditing = true;
    const wish = { key: `lock:proof ${lastId}`, ttlMs: 10_000, waitMs: 15_000, workMs: 1 };
    const results = await Promise.all(this.running.map((process) => this.locks.takeLock(process, wish)));
    if (results.includes(false)) stage.violate('G1', 'a node gets no free lock after the faults have ended');
    this.healedMs = Math.max(this.healedMs, stage.now - since);
  }

  private findFlaw(lastId: number): readonly [rule: string, what: string] | undefined {
    if (!this.running.some(({ election }) => election.leads)) return ['G1', 'no node leads'];
    for (const { name, node, seen, owed, claims } of this.running) {
      if (node.view().state !== 'green') return ['G1', `${name} is not green: ${node.explainState()}`];
      if (seen.size > this.running.length) return ['G5', `${name} takes a process for up that has ended`];
      if (claims.size !== this.running.length)
        return ['B6', `${name} has the claims of ${claims.size} nodes`];
      for (const other of this.running) {
        if (!seen.has(other.id)) return ['M1', `${name} does not see ${other.name}`];
        if (!isDeepStrictEqual(seen.get(other.id), other.seen.get(other.id)))
          return ['B6', `${name} has other entries of ${other.name} than that node`];
        const [first = Infinity] = owed.get(other.id) ?? [];
        if (first <= lastId) return ['B1', `${name} has lost message ${first} of ${other.name} in silence`];
      }
    }
    return undefined;
  }
}
