/** `openElection()` and `closeElection()`: each is one conditional write, which all nodes follow (L20). */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import { pause, type Runtime } from '../support/runtime.js';
import { codeOf } from '../support/unknown-value.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import { CallOrder } from '../jobs/call-order.js';
import { StorageCheck } from '../jobs/running/storage-check.js';
import { isElectionName, type MainLeadership } from '../leadership/main-leadership.js';
import { checkFences, confirmFences, isInsideWork } from '../leadership/current-work.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import type { Openings } from '../leadership/owners.js';
import { listWaitingOpenings } from '../leadership/waiting-openings.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import type { ClusterStore } from '../store/cluster-store.js';
import { OPENING_PREFIX } from '../store/own-entries.js';
import { OWN_BUS, OWN_LEADERSHIP, OWN_STORE, RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { holdsWithin } from '../support/with-timeout.js';
import { FormerOwners } from './former-owners.js';
import { OpenedEntries } from './opened-entries.js';
import { isOpen, readOpening, type Opening } from './opening.js';
import { Placement } from './placement.js';
import type { NamedLeadership } from '../leadership/named-leadership.js';
import { CloseWaits, type CloseWait } from './close-waits.js';
import { ClosedPatterns } from './closed-patterns.js';

const CLOSE_TOPIC = 'nest-cluster:close';
/** Longest wait for the owner, which may first finish its calls and then clean up. In milliseconds. */
const CLOSE_MS = 30_000;

interface Closing extends CloseWait {
  readonly name: string;
}

@Injectable()
export class OpenElections implements Openings {
  private readonly storage: StorageCheck;
  /** The calls of this process for one name are stored in their order, even if the application does not await them. */
  private readonly order: CallOrder;
  /** The calls that are under way, by name. They count for the limit. */
  private readonly opening = new Map<string, number>();
  private readonly waits: CloseWaits;

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(OWN_STORE) private readonly store: ClusterStore,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(OpenedEntries) private readonly entries: OpenedEntries,
    @Inject(Placement) private readonly placement: Placement,
    @Inject(FormerOwners) private readonly former: FormerOwners,
    @Inject(ClosedPatterns) private readonly patterns: ClosedPatterns,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    leadership.register({ openings: this });
    this.storage = new StorageCheck(options, runtime);
    this.order = new CallOrder(options.store, runtime);
    this.waits = new CloseWaits(CLOSE_MS, runtime);
    const answer = async (closing: Closing): Promise<void> => {
      this.waits.noteWait(closing);
      entries.end(closing.name, closing.id);
      await leadership.awaitDeparture(closing.name);
    };
    bus.handle(CLOSE_TOPIC, ({ body }) => answer(body as Closing), {
      concurrency: 2 * leadership.electionsMax,
    });
  }

  isClosed(name: string): boolean {
    return this.entries.isClosed(name);
  }

  refusesEntry(election: NamedLeadership): boolean {
    return this.entries.refusesEntry(election);
  }

  open(name: string): Promise<void> {
    return this.order.run(OPENING_PREFIX, name, () => this.storeOpening(name));
  }

  private async storeOpening(name: string): Promise<void> {
    const { leadership, opening, placement, node } = this;
    await this.store.whenReady(this.options.store.writeTimeoutMs);
    await this.storage.checkOpening(name, node.running?.storeEngine, node.shutdown.signal);
    if (!leadership.entered.has(name) && !opening.has(name))
      leadership.checkRoom([...opening.keys()].filter((each) => !leadership.entered.has(each)).length);
    opening.set(name, (opening.get(name) ?? 0) + 1);
    try {
      const stored = await this.change(name, (known) => {
        if (isOpen(known)) return undefined;
        const news = known ? undefined : this.former.judgeName(name);
        // In another system, the first node needs a witness that the name is new (L21).
        const needsWitness = news === 'unwatched' && node.running?.leadership.forElection !== undefined;
        const first = placement.chooseFirst(
          name,
          needsWitness ? this.runtime.wall() - this.former.leaseMs : Infinity,
        );
        return { id: this.runtime.id(), ...(first && { first }), ...(news && { news }) };
      });
      await this.awaitCopy(name, stored);
    } finally {
      const calls = (opening.get(name) ?? 0) - 1;
      if (calls > 0) opening.set(name, calls);
      else if (opening.delete(name)) placement.forgetChoice(name);
    }
  }

  async close(name: string): Promise<void> {
    const { election, ownerBefore, closed } = await this.order.run(OPENING_PREFIX, name, async () => {
      const found = this.leadership.findElection(name);
      return {
        election: found,
        ownerBefore: found?.leader?.name,
        closed: await this.change(name, (known) =>
          isOpen(known) ? { id: known.id, isClosed: true } : undefined,
        ),
      };
    });
    if (closed === undefined) return;
    const owner = election?.leader?.name ?? ownerBefore;
    this.entries.end(name, closed.id);
    await this.patterns.markPattern(name);
    // The owner waits for this work, which would thus wait for itself.
    if (election !== undefined && isInsideWork(election)) return;
    const closing = { name, id: closed.id, callers: listWaitingOpenings() };
    await this.waits.awaitUnlessRing(closing, () => this.awaitOwner(closing, owner));
  }

  async find(name: string): Promise<NodeLeadership> {
    const opening = isElectionName(name)
      ? readOpening((await this.store.read(OPENING_PREFIX + name)).value)
      : undefined;
    if (isOpen(opening)) await this.awaitCopy(name, opening);
    const election = this.leadership.entered.get(name);
    if (election !== undefined) return election;
    throw new ClusterError(
      'CLUSTER_NOT_LEADER',
      `the call did not run, because the election ${name} is not open; call openElection() first`,
    );
  }

  /** Resolves with the entry that the store has afterwards. `next` returns undefined to keep it. */
  private async change(
    name: string,
    next: (known: Opening | undefined) => Opening | undefined,
  ): Promise<Opening | undefined> {
    let stored: Opening | undefined;
    await confirmFences();
    await this.store.internals.changeEntry<Opening>(
      OPENING_PREFIX + name,
      (value) => {
        checkFences();
        const changed = next(readOpening(value));
        stored = changed ?? readOpening(value);
        return changed;
      },
      ({ isClosed }) =>
        isClosed && this.patterns.findPattern(name) !== undefined ? this.former.rememberedMs : 0,
    );
    return stored;
  }

  /** The copy of an engine may get an entry after the answer that has it. */
  private async awaitCopy(name: string, opening: Opening | undefined): Promise<void> {
    const hasCopy = (): boolean => this.entries.peek(name)?.id === opening?.id;
    if (!hasCopy()) await holdsWithin(this.options.store.writeTimeoutMs, hasCopy, this.runtime);
    this.entries.review(name, true);
  }

  /** The election may have moved, so all nodes are asked. One that wins it later finds it closed before it begins. */
  private async awaitOwner(closing: Closing, owner: string | undefined): Promise<void> {
    const { answers, missing } = await this.bus.ask(CLOSE_TOPIC, closing, { timeoutMs: CLOSE_MS });
    // A node of 0.9.0 has no such handler, and takes no part in open elections.
    const silent = missing.filter(({ error }) => codeOf(error) !== 'CLUSTER_NO_HANDLER');
    const late = silent.find(({ error }) => codeOf(error) === 'CLUSTER_CALL_TIMEOUT');
    if (late !== undefined)
      throw new ClusterError(
        'CLUSTER_CALL_TIMEOUT',
        `the election ${closing.name} is closed, but ${late.node} has not confirmed within ${CLOSE_MS} ms that its work has ended. Make the work end on its signal`,
      );
    const hasOwnerAnswered = owner === undefined || answers.some(({ node }) => node === owner);
    // An owner that is cut off stops when its lease ends.
    if (silent.length > 0 || !hasOwnerAnswered)
      await pause(this.former.leaseMs, this.node.shutdown.signal, this.runtime);
  }
}
