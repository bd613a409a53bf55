/**
 * A cluster in virtual time that runs a written history instead of random faults. Nodes have names of one
 * letter, and each has a store.
 */
import type { AckLevel, Choice, RecoveryMode } from '@nest-cluster/protocol';
import { block, crash, leave, loseHost, partition, pause, slow, suspend } from '../faults.js';
import { HistoryNodes } from './history-nodes.js';
import type { Outcome } from './history-stores.js';

const STEP_MS = 10;
const TIMEOUT_MS = 60_000;

/** A cluster in virtual time, controlled step by step. */
export class History extends HistoryNodes {
  private addedHosts = 0;

  /** Starts these nodes (default: all), and waits until they are ready and see each other. */
  begin(names = this.options.nodes): void {
    for (const name of names) this.start(name);
    this.settle(names);
  }

  /** Starts a node: on its own host, on that of another one, or on an unused one. */
  start(name: string, host = name): void {
    const { nodes } = this.options;
    const index = nodes.indexOf(host);
    const at = this.world.hosts[index < 0 ? nodes.length + this.addedHosts++ : index];
    this.world.start(index, at, name);
  }

  /** Ends the process like SIGKILL. */
  kill(name: string): void {
    crash(this.world, this.process(name));
  }

  /** Removes its host. No other node is informed. */
  lose(name: string): void {
    loseHost(this.world, this.process(name));
  }

  /** Shuts down like SIGTERM, and waits until the process has ended. */
  stop(name: string): void {
    const process = this.process(name);
    leave(this.world, process);
    this.until(`${name} has shut down`, () => process.ended);
  }

  /** Restarts the nodes one after the other, and waits until each is ready and in sync. */
  restart(names: string): void {
    for (const name of names) {
      this.stop(name);
      this.start(name);
      this.until(`${name} is ready and in sync`, () => this.isReady(name) && this.isInSync(name));
    }
  }

  /** Limits communication to nodes of the same group. Nodes in no group can reach all others. */
  cut(...groups: string[]): void {
    this.world.conditions.clear();
    partition(
      this.world,
      groups.map((group) => group.split('').map((name) => this.process(name))),
    );
  }

  /** Like `cut`, but waits until each side has declared the others down. */
  part(...groups: string[]): void {
    this.cut(...groups);
    this.until(`no node sees the other side of ${groups.join(' | ')}`, () =>
      groups.every((group) =>
        groups.every(
          (other) => other === group || group.split('').every((name) => this.seesNone(name, other)),
        ),
      ),
    );
  }

  /** Ends all faults of the network. */
  heal(): void {
    this.world.conditions.clear();
    this.world.disturbed('healed');
  }

  /** Blocks the main thread for this time. */
  block(name: string, ms: number): void {
    block(this.world, this.process(name), ms);
  }

  /** SIGSTOP, and SIGCONT after this time. */
  pause(name: string, ms: number): void {
    pause(this.world, this.process(name), ms);
  }

  /** Suspends the host of a node. Its monotonic clock stops, and its wall clock continues. */
  suspend(name: string, ms: number): void {
    suspend(this.world, this.process(name), ms);
  }

  /** Adds a delay between two nodes. */
  delay(one: string, other: string, ms: number): void {
    slow(this.world, this.process(one), this.process(other), ms);
    slow(this.world, this.process(other), this.process(one), ms);
  }

  /** Writes without waiting for the result. */
  write(name: string, key: string, value: string, ack: AckLevel = 'local'): Outcome {
    return this.stores.write(this.store(name), key, value, ack);
  }

  /** Deletes without waiting for the result. */
  delete(name: string, key: string, ack: AckLevel = 'local'): Outcome {
    return this.stores.delete(this.store(name), key, ack);
  }

  /** Writes, and waits for the requested acknowledgements. */
  acknowledge(name: string, key: string, value: string, ack: AckLevel): void {
    this.acknowledged(this.write(name, key, value, ack), `${key} at ${name}`);
  }

  /** Writes this number of keys, acknowledged by all nodes. */
  fill(name: string, keys: number): void {
    let last: Outcome | undefined;
    for (let key = 0; key < keys; key++) last = this.write(name, `fill${key}`, 'f', 'all');
    if (last !== undefined) this.acknowledged(last, `${keys} keys at ${name}`);
  }

  /** Waits for the result. Throws if the call failed. */
  acknowledged(outcome: Outcome, what: string): void {
    this.until(`${what} is acknowledged or refused`, () => outcome.state !== 'waiting');
    if (outcome.state !== 'acked') throw new Error(`${what} was refused: ${outcome.state}`);
  }

  /** Sets the recovery mode through this node. */
  recovery(name: string, mode: RecoveryMode): void {
    this.store(name).feed({ type: 'recovery', mode });
    this.pass(1_000);
  }

  /**
   * Resolves the waiting partition on this node: keeps the side of the named node, or merges with `merge`.
   */
  choose(name: string, keep: string, partitionId = this.waiting(name)[0]?.id ?? ''): Outcome {
    const choice: Choice =
      keep === 'merge' ? { kind: 'merge' } : { kind: 'keep', side: this.process(keep).info.incarnation };
    return this.stores.choose(this.store(name), partitionId, choice);
  }

  /** Advances the time. Throws if a rule was broken. */
  pass(ms: number): void {
    const { world } = this;
    world.scheduler.run(world.scheduler.now + ms, () => world.violation !== undefined);
    if (world.violation) throw new Error(`${world.violation.rule}: ${world.violation.what}`);
  }

  /** Advances the time until the condition holds. */
  until(what: string, holds: () => boolean, timeoutMs = TIMEOUT_MS): void {
    const latest = this.world.scheduler.now + timeoutMs;
    while (!holds()) {
      if (this.world.scheduler.now >= latest) throw new Error(`not within ${timeoutMs} ms: ${what}`);
      this.pass(STEP_MS);
    }
  }

  /** Waits until these nodes see each other, are ready and in sync. */
  settle(names = this.names()): void {
    const isSettled = (name: string): boolean =>
      names.split('').every((other) => other === name || this.sees(name, other)) &&
      this.isReady(name) &&
      this.isInSync(name);
    this.until(`${names} see each other, are ready and in sync`, () => names.split('').every(isSettled));
  }
}
