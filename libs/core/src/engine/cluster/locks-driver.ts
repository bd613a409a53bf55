/** Runs the locks of one incarnation on the engine. */
import {
  type EngineLocks,
  GATE_KEY,
  LOCK_TRUST_MS,
  type EngineLocksConfig,
  type EngineLocksEffect,
  type EngineLocksInput,
  type EntryRequest,
  type GateRequest,
  type GateSurvey,
  type LockListing,
  type LockRecord,
} from '@nest-cluster/protocol';
import type { StoreEngineEntry, StoreEngineHead } from '../../backend/store-engine.js';
import { MachineDriver } from '../../support/machine-driver.js';
import type { EngineAccess } from './engine-access.js';
import { ERA_KEY, EraSpace } from './era-space.js';
import { decodeGate, decodeLock, storedKeyOf } from './format.js';

export type LocksNews = Extract<EngineLocksEffect, { type: 'settle' | 'wake' | 'gone' }>;

const TASK = 'use the locks';
/** So many reads cost less than a listing of all locks. */
const SINGLE_READS_MAX = 8;
/** Shorter blocks of the event loop add up first, in milliseconds, because each report visits all locks that wait. */
const BLOCK_MS_MIN = 50;

export class LocksDriver {
  readonly machine: EngineLocks;
  readonly driver: MachineDriver<EngineLocksInput, EngineLocksEffect>;
  private blockedMs = 0;
  private readonly space: EraSpace;
  /** The head before the last listing, if that found no lock. */
  private emptyAt: Partial<StoreEngineHead> | undefined;

  constructor(
    config: EngineLocksConfig,
    private readonly access: EngineAccess,
    private readonly report: (news: LocksNews) => void,
  ) {
    this.machine = new access.machines.EngineLocks(config);
    this.space = new EraSpace(access.connection, access.runtime);
    this.driver = new MachineDriver<EngineLocksInput, EngineLocksEffect>(
      this.machine,
      { carryOut: (effect) => this.carryOut(effect), failed: access.failed },
      access.runtime,
    );
  }

  /** Undefined if a request fails. */
  listLocks(): Promise<LockListing['entries'] | undefined> {
    const { access } = this;
    return access
      .listEntries(access.connection.space('locks'), decodeLock, (key) => key !== GATE_KEY && key !== ERA_KEY)
      .then(
        ({ entries }) => entries,
        (error: unknown): undefined => {
          access.reportFailure(TASK, error);
        },
      );
  }

  /** The record of each key, without an era, so it only guides claims. Undefined if a request fails. */
  async readLocks(keys: readonly string[]): Promise<readonly (LockRecord | undefined)[] | undefined> {
    const { access } = this;
    const space = access.connection.space('locks');
    const stored = keys.map(storedKeyOf);
    const entries = await access.attempt(TASK, async (signal) => {
      if (space.readMany) return space.readMany(stored, signal);
      if (keys.length <= SINGLE_READS_MAX)
        return (await Promise.all(stored.map((key) => space.read(key, signal)))).flatMap(
          (entry) => entry ?? [],
        );
      const listed: StoreEngineEntry[] = [];
      await space.list((entry) => listed.push(entry), signal);
      return listed;
    });
    const found = new Map(entries?.map(({ key, bytes }) => [key, bytes]));
    return (
      entries &&
      stored.map((key) => {
        const bytes = found.get(key);
        return bytes && access.decodeOrReport(decodeLock, bytes);
      })
    );
  }

  /** Comes before each input by which the machine judges the load of the engine (G9). */
  reportBlocks(): void {
    const ms = this.access.timeouts.clock.measureBlocks() - this.blockedMs;
    if (ms < BLOCK_MS_MIN) return;
    this.blockedMs += ms;
    this.driver.feed({ type: 'blocked', ms });
  }

  private carryOut(effect: EngineLocksEffect): void {
    const { access, space, driver } = this;
    switch (effect.type) {
      case 'read':
      case 'write':
        return void access
          .execute(TASK, space, decodeLock, effect, this.isShortRelease(effect))
          .then((answer) => {
            this.reportBlocks();
            driver.feed({ type: 'answered', key: effect.key, answer });
          });
      case 'sweep':
        return void access.execute(TASK, space, decodeLock, effect.write);
      case 'list':
        return void this.listForSweeper().then((listing) => driver.feed({ type: 'listed', listing }));
      case 'surveyGate':
        return void this.surveyGate(effect).then((survey) => driver.feed({ type: 'surveyed', survey }));
      default:
        this.report(effect);
    }
  }

  /** If such a write is lost, the lock ends by itself, in no more time than the gate stays closed after a crash (G2). */
  private isShortRelease(request: EntryRequest<LockRecord>): boolean {
    if (request.type === 'read' || request.content?.owner) return false;
    return (this.machine.peek(request.key)?.content.owner?.ttlMs ?? Infinity) <= LOCK_TRUST_MS;
  }

  private async surveyGate({ write }: GateRequest): Promise<GateSurvey | undefined> {
    const { access, space } = this;
    if (write && (await access.execute(TASK, space, decodeGate, write)).type === 'failed') return undefined;
    const answer = await access.execute(TASK, space, decodeGate, { type: 'read', key: GATE_KEY });
    if (answer.type !== 'read') return undefined;
    const gate = answer.entry;
    const head = await access.attempt(TASK, (signal) => space.head(signal));
    if (head === undefined) return undefined;
    if (gate !== undefined && gate.content.era === head.era) return { gate, head, intactMs: 0 };
    const locks = access.connection.space('locks');
    const clock =
      locks.readClock && (await access.attempt(TASK, async (signal) => locks.readClock?.(signal)));
    if (locks.readClock && clock === undefined) return undefined;
    return { gate, head, clock, intactMs: gate ? 0 : await this.askIntactMs() };
  }

  /** The answer only shortens a wait, so a server that refuses the question still grants locks. */
  private async askIntactMs(): Promise<number> {
    const { access } = this;
    const ms = await access.attemptQuietly(async (signal) => access.connection.intactMs?.(signal));
    return ms !== undefined && ms > 0 ? ms : 0;
  }

  /** An engine may take as long to list released locks as held ones, so an empty listing lasts until the next write. */
  private async listForSweeper(): Promise<LockListing | undefined> {
    const head = await this.access.attempt(TASK, (signal) => this.space.readEra(signal));
    if (head === undefined) return undefined;
    const { era, revision } = head;
    if (revision !== undefined && this.emptyAt?.revision === revision && this.emptyAt.era === era)
      return { era, entries: [] };
    const entries = await this.listLocks();
    this.emptyAt = entries?.length === 0 ? head : undefined;
    return entries && { era, entries };
  }
}
