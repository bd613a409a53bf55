/** Runs the fence against a mesh (G7), and lets elections use the leases only behind it, and as the wills have left them (G10). */
import type { MeshFence, FenceEffect, FenceInput, FenceSurvey, LeaseRecord } from '@nest-cluster/protocol';
import type {
  ElectionRecords,
  OwnLeaseRegister,
  LeaseServer,
  LeaseState,
} from '../../backend/lease-register.js';
import type { Cancel } from '../../support/runtime.js';
import { MachineDriver } from '../../support/machine-driver.js';
import type { EngineAccess } from './engine-access.js';

export class FenceDriver {
  readonly machine: MeshFence;
  readonly driver: MachineDriver<FenceInput, FenceEffect>;
  private readonly register: OwnLeaseRegister;

  constructor(
    private readonly access: EngineAccess,
    changed: () => void,
  ) {
    const { lease } = access.connection;
    this.machine = new access.machines.MeshFence(lease.leaseMs);
    this.register = lease.register();
    const carryOut = (effect: FenceEffect): void =>
      effect.type === 'changed' ? changed() : void this.sendRequest(effect);
    this.driver = new MachineDriver<FenceInput, FenceEffect>(
      this.machine,
      { carryOut, failed: access.failed },
      access.runtime,
    );
  }

  private async surveyCluster(signal: AbortSignal): Promise<FenceSurvey | undefined> {
    const { lookout, sessions } = this.access.connection;
    if (lookout === undefined) return undefined;
    const [solitudeMs, entries] = await Promise.all([lookout.measureSolitude(signal), sessions.list(signal)]);
    return { solitudeMs, sessions: entries.length };
  }

  private async sendRequest(effect: FenceEffect): Promise<void> {
    if (effect.type === 'survey') {
      const survey = await this.access.attemptQuietly((signal) => this.surveyCluster(signal));
      return this.driver.feed({ type: 'surveyed', survey, era: effect.era });
    }
    const state = await this.access.attempt('check the lease', async (signal) => {
      // Nodes that start together all write. The read shows that one of them has succeeded.
      if (effect.type === 'write') await this.register.write(effect.change, signal);
      return this.register.read(signal);
    });
    this.driver.feed(state === undefined ? { type: 'failed' } : { type: 'answered', ...state });
  }
}

export interface Admission {
  /** Resolves when this node has joined. A leader that did not know the members yet would take over their running jobs. */
  awaitJoin(signal: AbortSignal): Promise<unknown>;
  /** Resolves when the fence has read a record; with true if it had to wait. A node that watched the lease earlier would pass for one that may lead (G12). */
  awaitFence(signal: AbortSignal): Promise<boolean>;
  /** The cluster has begun less than a lease ago, as far as this node knows. */
  isFounding(): boolean;
  noteMesh(): void;
  applyWills(lease: LeaseRecord): LeaseRecord;
  watchFreed(freed: () => void): Cancel;
}

/** The leases as elections see them. The record of the leader is written in the format that excludes a mesh. */
export function fenceLeases(server: LeaseServer, admission: Admission): LeaseServer {
  return {
    leaseMs: server.leaseMs,
    get guarantee() {
      return server.guarantee;
    },
    get limits() {
      return server.limits;
    },
    register: (election) => fenceRegister(server.register(election), election === undefined, admission),
    elections: server.elections && fenceElections(server.elections, admission),
  };
}

function fenceElections(records: ElectionRecords, admission: Admission): ElectionRecords {
  const exchange = records.exchange?.bind(records);
  return {
    list: (limit, signal) => records.list(limit, signal),
    remove: (election, base, signal) => records.remove(election, base, signal),
    exchange:
      exchange &&
      (async (requests, signal) => {
        if (requests.some(({ change }) => change)) await admission.awaitJoin(signal);
        const answers = await exchange(requests, signal);
        return answers.map((answer, at) =>
          answer === 'conflict' || answer instanceof Error || requests[at]?.change
            ? answer
            : withWills(answer, admission),
        );
      }),
  };
}

function withWills(state: LeaseState, admission: Admission): LeaseState {
  return { ...state, lease: state.lease && admission.applyWills(state.lease) };
}

function fenceRegister(
  register: OwnLeaseRegister,
  excludesMesh: boolean,
  admission: Admission,
): OwnLeaseRegister {
  const isOfMesh = (lease: LeaseRecord | null | undefined): boolean =>
    excludesMesh && Boolean(lease) && !lease?.excludesMesh;
  const watch = register.watch?.bind(register);
  return {
    subject: register.subject,
    tokenPlace: register.tokenPlace,
    excludesMesh,
    eventsReplaceReads: register.eventsReplaceReads,
    read: async (signal) => {
      const state = await register.read(signal);
      if (!isOfMesh(state.lease)) return withWills(state, admission);
      admission.noteMesh();
      throw new Error('it belongs to nodes without the option engine');
    },
    write: async (change, signal) => {
      await admission.awaitJoin(signal);
      return register.write({ ...change, excludesMesh, isFirst: admission.isFounding() }, signal);
    },
    watch:
      watch &&
      (async (changed, signal) => {
        const cancel = admission.watchFreed(() => changed());
        try {
          // The fence may have been written since the last read.
          if (await admission.awaitFence(signal)) changed();
          await watch(
            (lease) => changed(isOfMesh(lease) ? undefined : lease && admission.applyWills(lease)),
            signal,
          );
        } finally {
          cancel();
        }
      }),
  };
}
