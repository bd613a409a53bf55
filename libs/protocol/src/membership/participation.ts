/**
 * A node that participates in the cluster: its parts, and how they handle each input. Due timers run only
 * after the input was handled (T3).
 */
import type { Instant } from '../instant.js';
import type { NodeInput } from '../machine.js';
import type { Claim, MembershipMessage, Message } from '../message.js';
import { isUp, type Incarnation, type NodeInfo } from '../node.js';
import type { MembershipOptions } from '../options.js';
import type { Random } from '../random.js';
import { TimerQueue } from './timer-queue.js';
import { Probes } from './failure-detection/probes.js';
import { ProbeResults } from './failure-detection/probe-results.js';
import { ClaimIntake } from './dissemination/claim-intake.js';
import { NameConflicts } from './members/name-conflicts.js';
import { Dialer } from './links/dialer.js';
import { Disseminator } from './dissemination/disseminator.js';
import type { MembershipContext } from './context.js';
import { LocalHealth } from './failure-detection/local-health.js';
import { CONTACTS_MAX } from './limits.js';
import type { MemberRecord } from './members/member-record.js';
import { MembershipLinks } from './links/links.js';
import { MemberTable } from './members/member-table.js';
import { OwnClaim } from './dissemination/own-claim.js';
import { Prober, type Renewals } from './failure-detection/prober.js';
import { PushPull } from './dissemination/push-pull.js';
import { IndirectProbes } from './failure-detection/indirect-probes.js';
import { PartitionDetector } from './members/partition-detector.js';
import { MemberTransitions } from './members/member-transitions.js';
import { Suspicions } from './failure-detection/suspicions.js';
import type { Step } from './step.js';
import { PauseDetector } from './failure-detection/pause-detector.js';

export class Participation {
  readonly table: MemberTable;
  private readonly timers = new TimerQueue();
  private readonly health = new LocalHealth();
  private readonly disseminator: Disseminator;
  private readonly dialer: Dialer;
  private readonly transitions: MemberTransitions;
  private readonly suspicions: Suspicions;
  private readonly probes: Probes;
  private readonly probeResults: ProbeResults;
  private readonly indirectProbes: IndirectProbes;
  private readonly prober: Prober;
  private readonly pushPull: PushPull;
  private readonly nameConflicts: NameConflicts;
  private readonly own: OwnClaim;
  private readonly intake: ClaimIntake;
  private readonly links: MembershipLinks;
  private readonly pauseDetector: PauseDetector;

  constructor(
    self: Claim & { readonly kind: 'alive' },
    options: MembershipOptions,
    random: Random,
    private readonly step: Step,
    /** An older process that is still running has this node's name. */
    onNameTaken: (holder: NodeInfo) => void,
    private readonly renewals?: Renewals,
  ) {
    this.table = new MemberTable(self, options.membersMax, random);
    this.table.self.upSince = step.wall;
    const context: MembershipContext = { options, random, step, timers: this.timers, table: this.table };
    this.disseminator = new Disseminator(context);
    this.dialer = new Dialer(context);
    this.transitions = new MemberTransitions(
      context,
      this.disseminator,
      this.dialer,
      new PartitionDetector(context),
      (record) => this.suspicions.drop(record),
      (record) => {
        this.suspicions.drop(record);
        this.probes.drop(record);
        this.prober.unwatch(record);
        this.nameConflicts.nameFreed(record);
      },
    );
    this.suspicions = new Suspicions(context, this.transitions, this.disseminator);
    this.probes = new Probes(context, this.disseminator, this.dialer, this.health, {
      answered: (probe, how) => this.probeResults.answered(probe, how),
      unanswered: (probe) => this.probeResults.unanswered(probe),
      gone: (target) => this.probeResults.gone(target),
    });
    this.indirectProbes = new IndirectProbes(context, this.disseminator, this.dialer);
    this.prober = new Prober(context, this.probes, this.health);
    this.pushPull = new PushPull(context, this.disseminator);
    this.nameConflicts = new NameConflicts(
      context,
      this.transitions,
      this.dialer,
      this.probes,
      this.pushPull,
      onNameTaken,
    );
    this.probeResults = new ProbeResults(
      context,
      this.transitions,
      this.suspicions,
      this.nameConflicts,
      this.prober,
    );
    this.own = new OwnClaim(context, this.disseminator, this.transitions);
    this.intake = new ClaimIntake(
      context,
      this.own,
      this.transitions,
      this.suspicions,
      this.probes,
      this.nameConflicts,
      this.dialer,
    );
    const { transitions, dialer, probes, indirectProbes, nameConflicts, pushPull } = this;
    this.links = new MembershipLinks(
      context,
      transitions,
      dialer,
      probes,
      indirectProbes,
      nameConflicts,
      pushPull,
    );
    this.pauseDetector = new PauseDetector(
      context,
      this.own,
      probes,
      indirectProbes,
      this.suspicions,
      nameConflicts,
    );
    this.prober.start();
  }

  handle(input: NodeInput, now: Instant): void {
    this.pauseDetector.check(now);
    this.take(input);
    this.timers.runDue(now.mono);
    this.disseminator.flush();
  }

  nextDeadline(): number {
    return this.timers.next();
  }

  /** Announces to all members that this node leaves. No other message follows (M5, D4). */
  leave(): void {
    const { table, step } = this;
    const { node, claim } = table.self;
    const left: Claim = { kind: 'left', node, version: claim.version };
    table.setClaim(table.self, left);
    for (const other of table.others) step.send(other, { type: 'gossip', claims: [left] });
  }

  /** Ends the participation: informs all members that this node is down, and closes the links. */
  abandon(): NodeInfo[] {
    const { table, step } = this;
    const nodes = table.others.map((record) => record.node);
    for (const node of nodes) step.event({ type: 'nodeDown', node, reason: 'left' });
    const { node, version } = table.self.claim;
    for (const linked of table.linked()) {
      step.send(linked, { type: 'gossip', claims: [{ kind: 'down', node, version }] });
      step.closeLink(linked.node.incarnation);
    }
    this.nameConflicts.abandon();
    return nodes;
  }

  /** Adopts a link that was open before this node participated. */
  adoptLink(peer: NodeInfo): void {
    this.links.opened(peer);
  }

  private take(input: NodeInput): void {
    switch (input.type) {
      case 'contacts':
        for (const address of input.addresses.slice(0, CONTACTS_MAX)) {
          if (input.isAnnounced) this.dialer.takeTurns(address);
          this.dialer.dialContact(address);
        }
        return;
      case 'linkOpened':
        return this.links.opened(input.peer);
      case 'linkClosed':
        return this.links.closed(input.incarnation);
      case 'dialFailed':
        return this.links.dialFailed(input.address, input.refused);
      case 'message':
        return this.receive(input.from, input.message);
      case 'moved':
        return this.own.move(input.address);
      case 'mainThread':
        return this.own.lag(input.lagMs);
    }
  }

  private receive(from: Incarnation, message: Message): void {
    const record = this.table.get(from);
    if (message.type === 'nameTaken') return this.nameConflicts.nameTaken(message.holder);
    if (this.nameConflicts.isWaiting(from) && message.type === 'probe')
      this.acknowledge(from, message.seq, []);
    if (!record || record === this.table.self) return;
    this.step.from = record;
    if (record.claim.kind === 'left') return this.receiveFromLeft(record, message);
    this.transitions.received(record);
    if (message.type !== 'ack') this.probes.received(record);
    if (!isMembershipMessage(message)) return this.noteRenewal(record, message);
    for (const claim of message.claims) this.intake.take(claim, record);
    this.respond(record, message);
  }

  private noteRenewal(record: MemberRecord, message: Message): void {
    if (!this.renewals || !isUp(record)) return;
    if (message.type === 'accepted') this.prober.voted(record, this.renewals);
    else if (message.type === 'accept' && message.leading) this.prober.renewed(record, this.renewals);
  }

  /** Messages of a node that has left are ignored, except the claim that it is alive. */
  private receiveFromLeft(record: MemberRecord, message: Message): void {
    if (!isMembershipMessage(message)) return;
    for (const claim of message.claims)
      if (claim.node.incarnation === record.node.incarnation) this.intake.take(claim, record);
  }

  private respond(
    record: MemberRecord,
    message: Exclude<MembershipMessage, { readonly type: 'nameTaken' }>,
  ): void {
    switch (message.type) {
      case 'probe':
        this.pushPull.compare(record, message.digest);
        if (record.linked)
          this.acknowledge(record.node.incarnation, message.seq, this.disseminator.claimsFor(record));
        return;
      case 'ack':
        this.pushPull.compare(record, message.digest);
        if (!this.probes.acked(message.seq, record)) this.indirectProbes.acked(message.seq, record);
        return this.probes.received(record);
      case 'indirectProbe':
        return this.indirectProbes.ask(record, message);
      case 'indirectAck':
        return this.probes.relayed(record, message);
      case 'pushPull':
        if (message.reply) this.pushPull.answer(record);
        return;
    }
  }

  private acknowledge(to: Incarnation, seq: number, claims: readonly Claim[]): void {
    const { digest } = this.table;
    this.step.sendTo(to, { type: 'ack', seq, digest, lagMs: this.own.lagMs, claims });
  }
}

function isMembershipMessage(
  message: Message,
): message is Exclude<MembershipMessage, { readonly type: 'nameTaken' }> {
  return 'claims' in message;
}
