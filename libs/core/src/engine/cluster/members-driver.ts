/** Runs the members of one incarnation on the engine. */
import {
  ALL_NODES,
  WILL_MS,
  willOf,
  type EngineMembers,
  type EngineMembersConfig,
  type EngineMembersEffect,
  type EngineMembersInput,
  type EntryAnswer,
  type EntryRequest,
  type MembersRecord,
} from '@nest-cluster/protocol';
import type { EngineSpace } from '../../backend/cluster-engine.js';
import type { Cancel } from '../../support/runtime.js';
import { MachineDriver } from '../../support/machine-driver.js';
import type { EngineAccess } from './engine-access.js';
import { decodeMembers } from './format.js';

export type MembersNews = Extract<
  EngineMembersEffect,
  { type: 'event' | 'entry' | 'reached' | 'forgotten' | 'freed' | 'status' | 'left' }
>;

export class MembersDriver {
  readonly machine: EngineMembers;
  readonly driver: MachineDriver<EngineMembersInput, EngineMembersEffect>;
  private readonly space: EngineSpace;
  private revokeWill: Cancel | undefined;

  constructor(
    private readonly config: EngineMembersConfig,
    private readonly access: EngineAccess,
    private readonly report: (news: MembersNews) => void,
  ) {
    this.machine = new access.machines.EngineMembers(config);
    this.space = access.connection.space('members');
    this.driver = new MachineDriver<EngineMembersInput, EngineMembersEffect>(
      this.machine,
      { carryOut: (effect) => this.carryOut(effect), failed: access.failed },
      access.runtime,
    );
  }

  start(): void {
    void this.access.keepRunning(
      'follow the members',
      (signal) => this.followEntries(signal),
      () => this.driver.feed({ type: 'interrupted' }),
    );
  }

  /** Call it when this node has joined. */
  async makeWill(): Promise<void> {
    const { access, config } = this;
    const send = await access.attemptQuietly(async () =>
      access.connection.lookout?.prepareWill(willOf(config.self), WILL_MS, ALL_NODES),
    );
    if (send !== undefined && !this.driver.isOver) this.revokeWill ??= access.runtime.atExit?.(send);
  }

  end(): void {
    this.revokeWill?.();
    this.driver.end();
    for (const effect of this.machine.end()) this.carryOut(effect);
  }

  private async followEntries(signal: AbortSignal): Promise<void> {
    const { access, space, driver } = this;
    const listing = await access.listEntries(space, decodeMembers, () => true);
    access.reportSuccess('follow the members');
    driver.feed({ type: 'listed', ...listing });
    await space.follow(
      listing.revision,
      ({ key, bytes, revision }) => {
        // An engine marks its progress with changes that have no key.
        const content = key === '' ? undefined : bytes && access.decodeOrReport(decodeMembers, bytes);
        if (content !== undefined) driver.feed({ type: 'changed', change: { key, revision, content } });
      },
      signal,
    );
  }

  private carryOut(effect: EngineMembersEffect): void {
    const { access, driver } = this;
    const { sessions, lookout } = access.connection;
    const { self, sessionMs } = this.config;
    switch (effect.type) {
      case 'read':
      case 'write':
        return void this.execute(effect).then((answer) =>
          driver.feed({ type: 'answered', key: effect.key, answer }),
        );
      case 'sweep':
        return void this.execute(effect.write);
      case 'renewSession':
        return void access
          .complete('renew its session', (signal) =>
            sessions.put(self.incarnation, self.incarnation, sessionMs, signal),
          )
          .then((isDone) => driver.feed({ type: 'renewed', isDone }));
      case 'listSessions':
        return void access
          .attempt<readonly string[] | Map<string, number>>('list the sessions', (signal) =>
            lookout ? lookout.listSessions(signal) : sessions.list(signal),
          )
          .then((entries) => driver.feed({ type: 'sessions', entries }));
      case 'askConnection':
        return void access
          .attemptQuietly(async (signal) => lookout?.mayBeConnected(effect.node, signal))
          .then((mayBeConnected = true) =>
            driver.feed({ type: 'connection', node: effect.node, mayBeConnected }),
          );
      case 'alert':
        return void access.attemptQuietly(async (signal) => lookout?.sendAlert(ALL_NODES, signal));
      default:
        this.report(effect);
    }
  }

  private execute(request: EntryRequest<MembersRecord>): Promise<EntryAnswer<MembersRecord>> {
    return this.access.execute('write the members', this.space, decodeMembers, request);
  }
}
