/**
 * Decides which of the deletes of one plain entry resolves with true (K10). Each node deletes from its own copy, so several may have
 * found the entry. Each then claims it in a register, and the first claim wins. A fixed number of registers has the latest claims, so
 * no number of deletes takes the room of conditional entries.
 */
import { hash } from 'node:crypto';
import { Inject, Injectable } from '@nestjs/common';
import type { Condition, Register } from '@nest-cluster/protocol';
import { StoreValue } from '../../codecs/store-value.js';
import type { LastWrite } from '../../backend/store-provider.js';
import { codeOf } from '../../support/unknown-value.js';
import { Decisions } from '../../coordination/decisions.js';
import { LocalNode } from '../../node/local-node.js';
import { settlesWithin } from '../../support/with-timeout.js';
import type { StoreWriteOptions } from '../store-options.js';

const REGISTERS = 1_024;
const CLAIMS_PER_REGISTER = 64;
/** A register ends this long after its last claim, in milliseconds. A claim that takes half of that loses. */
const TTL_MS = 600_000;
/** A claim outlasts a change of the leader, because it waits so many times for `writeTimeoutMs`. */
const WAITS_MAX = 3;
/** The wait of a claim while all nodes shut down, in milliseconds. */
const LAST_WAIT_MS = 250;
/** A claim is a hash of the entry, followed by one of the call. */
const [ENTRY_LENGTH, CALL_LENGTH] = [11, 5];
const CLAIM = new RegExp(`.{${ENTRY_LENGTH + CALL_LENGTH}}`, 'gu');

/** The key of an option of `store.delete()` that saves the claim. */
export const UNCLAIMED = Symbol('the delete claims nothing');

/** The options for a delete of which nobody needs to know whether it was the only one. */
export function withoutClaim(options: StoreWriteOptions = {}): StoreWriteOptions {
  return Object.defineProperty({ ...options }, UNCLAIMED, { value: true });
}

/** Resolves with true if no other call has claimed the entry, and with false also if no leader can tell. It never rejects. */
export type Claim = () => Promise<boolean>;

interface Waiting {
  readonly claim: string;
  /** The last claim up to which the call has seen no rival. Once that is pushed out of the register, a rival's may be too. */
  lastSeen: string | undefined;
  readonly until: number;
  readonly settle: (hasWon: boolean) => void;
}

@Injectable()
export class DeleteClaims {
  /** By the key of their register. The claims of one register share a write. */
  private readonly queues = new Map<string, Waiting[]>();
  private calls = 0;
  /** A claim has waited in vain. Further ones do not wait until there is a leader again. */
  private hasGivenUp = false;

  constructor(
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(LocalNode) private readonly node: LocalNode,
  ) {}

  /** Call it when the entry is found, and its result when a quorum has the delete. */
  prepareClaim(key: string, { node, time }: LastWrite): Claim {
    const { decisions } = this;
    const entry = hash('sha256', JSON.stringify([key, node, time]), 'buffer');
    const register = `deletes:${entry.readUInt16BE(30) % REGISTERS}`;
    const call = hash(
      'sha256',
      `${this.node.running?.data.bus.self.incarnation} ${++this.calls}`,
      'base64url',
    );
    const claim = entry.toString('base64url').slice(0, ENTRY_LENGTH) + call.slice(0, CALL_LENGTH);
    const lastSeen = readClaims(decisions.embedded.peek(register)).at(-1);
    const until = decisions.runtime.mono() + TTL_MS / 2;
    return async () => {
      const isStopping = this.isClusterStopping;
      if (decisions.leaderName === '' && (this.hasGivenUp || isStopping)) return false;
      const hasWon = new Promise<boolean>((settle) =>
        this.enqueue(register, { claim, lastSeen, until, settle }),
      );
      if (!isStopping) return decisions.track(() => hasWon);
      // The leader that this node knows may have stepped down already.
      return (await settlesWithin(LAST_WAIT_MS, hasWon, decisions.runtime)) && hasWon;
    };
  }

  private enqueue(register: string, waiting: Waiting): void {
    const queue = this.queues.getOrInsert(register, []);
    if (queue.push(waiting) === 1) void this.sendClaims(register);
  }

  /** No node will lead again. */
  private get isClusterStopping(): boolean {
    const bus = this.node.running?.data.bus;
    return bus === undefined || bus.nodes().every((node) => bus.isLeaving(node));
  }

  private async sendClaims(key: string): Promise<void> {
    // This node's copy is only a guess, which may show a claim that no quorum has. The first write corrects it.
    let register = this.decisions.embedded.peek(key);
    for (let waits = 0; this.queues.has(key);)
      try {
        const claims = readClaims(register);
        const added = (this.queues.get(key) ?? [])
          .slice(0, CLAIMS_PER_REGISTER / 2)
          .map(({ claim }) => claim);
        ({ register } = await this.write(key, register, [
          ...claims,
          ...added.filter((claim) => !claims.includes(claim)),
        ]));
        [waits, this.hasGivenUp] = [0, false];
        const current = readClaims(register);
        this.settleCalls(key, (waiting) => judge(waiting, current));
      } catch (error) {
        const mayPass =
          codeOf(error) === 'CLUSTER_NO_LEADER' || codeOf(error) === 'CLUSTER_QUORUM_UNAVAILABLE';
        const isOver = !mayPass || ++waits >= WAITS_MAX || this.isClusterStopping;
        this.hasGivenUp ||= isOver && mayPass;
        this.settleCalls(key, () => (isOver ? false : undefined));
      }
  }

  /** `decide` returns undefined for a call that goes on waiting. */
  private settleCalls(key: string, decide: (waiting: Waiting) => boolean | undefined): void {
    const now = this.decisions.runtime.mono();
    const left: Waiting[] = [];
    for (const waiting of this.queues.get(key) ?? []) {
      const hasWon = now < waiting.until && decide(waiting);
      if (hasWon === undefined) left.push(waiting);
      else waiting.settle(hasWon);
    }
    if (left.length > 0) this.queues.set(key, left);
    else this.queues.delete(key);
  }

  private write(
    key: string,
    before: Register | undefined,
    claims: readonly string[],
  ): ReturnType<Decisions['execute']> {
    const { text: value } = StoreValue.of(claims.slice(-CLAIMS_PER_REGISTER).join(''), Infinity);
    const condition: Condition = before
      ? { type: 'revision', revision: before.revision }
      : { type: 'absent' };
    return this.decisions.execute({
      type: 'write',
      key,
      value,
      ttlMs: TTL_MS,
      condition,
      waitMs: 0,
      isUnique: false,
    });
  }
}

/** Whether the call has won, by the claims that the leader has. Undefined while nobody has claimed its entry. */
function judge(waiting: Waiting, claims: readonly string[]): boolean | undefined {
  if (claims.length >= CLAIMS_PER_REGISTER && !claims.includes(waiting.lastSeen ?? '')) return false;
  const entry = waiting.claim.slice(0, ENTRY_LENGTH);
  const first = claims.find((claim) => claim.startsWith(entry));
  waiting.lastSeen = claims.at(-1);
  return first === undefined ? undefined : first === waiting.claim;
}

function readClaims(register: Register | undefined): string[] {
  const text = register && new StoreValue(register.value).copy();
  return typeof text === 'string' ? (text.match(CLAIM) ?? []) : [];
}
