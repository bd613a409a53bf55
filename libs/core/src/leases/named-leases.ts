/** The records of the elections by name on one connection. Their requests leave room for those of the cluster's lease (L17). */
import { invariant, leaseTiming, NameGate } from '@nest-cluster/protocol';
import { orAborted } from '../support/abort.js';
import { ConcurrencyLimit } from '../support/concurrency-limit.js';
import type { OwnLeaseRegister, LeaseServer, LeaseState } from '../backend/lease-register.js';
import type { BackgroundRuntime } from '../support/runtime.js';
import { LeaseBatches } from './lease-batches.js';
import { shareTimers } from './shared-timers.js';

/** Its record has the greatest token of all forgotten elections (L3). No name of an application is that long. */
export const FORGOTTEN = 'forgotten-elections'.padEnd(257, '-');
/** Its record is the gate for new names (L21). */
export const GATE = 'gate-for-new-elections'.padEnd(257, '-');
/** Number of requests under way to a system that takes no batches. */
const REQUESTS_MAX = 64;

type Requests = Pick<OwnLeaseRegister, 'read' | 'write'>;

export class NamedLeases {
  /** For the candidates. */
  readonly runtime: BackgroundRuntime;
  private readonly batches: LeaseBatches | undefined;
  private readonly limit = new ConcurrencyLimit(REQUESTS_MAX);
  private floorRead: Promise<LeaseState> | undefined;
  private nextProof: Promise<readonly [gate: LeaseState, floor: LeaseState]> | undefined;

  constructor(
    readonly server: LeaseServer,
    runtime: BackgroundRuntime,
  ) {
    this.runtime = server.elections?.exchange ? shareTimers(runtime) : runtime;
    const exchange = server.elections?.exchange?.bind(server.elections);
    this.batches =
      exchange && new LeaseBatches(exchange, leaseTiming(server.leaseMs).requestTimeoutMs, runtime);
  }

  /** The register for a candidate. If the name `isNew`, the first read may prove that it is free. */
  register(election: string, isNew = false): OwnLeaseRegister {
    let mayBeFree = isNew;
    const register = this.server.register(election);
    const { read, write } = this.openRecord(election, register);
    return {
      subject: register.subject,
      tokenPlace: register.tokenPlace,
      isBatched: this.batches !== undefined,
      read: async (signal) => {
        const needsProof = mayBeFree;
        mayBeFree = false;
        const state = await read(signal);
        if (state.lease !== null || this.server.elections === undefined) return state;
        if (needsProof) {
          const [gate, floor] = await this.readProof(signal);
          return { ...state, tokenFloor: floor.lease?.token ?? 0, isFree: NameGate.provesFree(state, gate) };
        }
        return { ...state, tokenFloor: (await this.readFloor(signal)).lease?.token ?? 0 };
      },
      write,
      watch: register.watch?.bind(register),
    };
  }

  openRecord(election: string, register = this.server.register(election)): Requests {
    const { batches, limit } = this;
    if (batches === undefined)
      return {
        read: (signal) => limit.run(() => orAborted(register.read(signal), signal), signal),
        write: (change, signal) => limit.run(() => orAborted(register.write(change, signal), signal), signal),
      };
    return {
      read: async (signal) => {
        const answer = await batches.send({ election }, signal);
        invariant(answer !== 'conflict', 'a read has no condition');
        return answer;
      },
      write: async (change, signal) => {
        const answer = await batches.send({ election, change }, signal);
        return (answer !== 'conflict' && answer.lease) || 'conflict';
      },
    };
  }

  /** Only a read that has not been sent yet can be shared, because the proof must be later than the missing record. */
  private readProof(signal: AbortSignal): Promise<readonly [gate: LeaseState, floor: LeaseState]> {
    return (this.nextProof ??= Promise.resolve().then(() => {
      this.nextProof = undefined;
      return Promise.all([this.openRecord(GATE).read(signal), this.openRecord(FORGOTTEN).read(signal)]);
    }));
  }

  /** Elections can share a read: a candidate reads again and again while it waits a whole lease for a missing record. */
  private readFloor(signal: AbortSignal): Promise<LeaseState> {
    return (this.floorRead ??= this.openRecord(FORGOTTEN)
      .read(signal)
      .finally(() => (this.floorRead = undefined)));
  }
}
