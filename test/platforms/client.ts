/** A client that sends work without a pause, keeps a ledger of what was acknowledged, and checks the cluster against it. */
import type { Note } from './application/notes.js';
import {
  findLostCounts,
  findLostWrites,
  findMissingRuns,
  findReportedLosses,
  findRivalLeaders,
  findWrongRepeats,
  listRepeats,
  type Interruption,
  type Work,
} from './rules.js';
import { waitFor } from './wait.js';
import type { NodeState, Witness } from './witness/witness.js';

const KINDS = ['write', 'count', 'schedule'] as const;
const PACE_MS = 200;
/** A run that ended this long before a crash may not be recorded yet. */
const UNRECORDED_MS = 5_000;
/** Time for the work that was due during an outage. */
const CATCH_UP_MS = 120_000;
/** The job of a new cluster must have begun within this time. */
const FIRST_TICK_MS = 10_000;

interface Request extends Work {
  readonly sentAt: number;
  readonly status: number | string;
}

const isAcknowledged = ({ status }: Request): boolean => status === 201;

const describeFailure = ({ kind, id, sentAt, status }: Request): string =>
  `the ${kind} ${id}, sent at ${new Date(sentAt).toISOString()}, failed with ${status}`;

export class Client {
  private readonly requests: Request[] = [];
  private readonly open = new Set<Promise<void>>();
  private readonly interruptions: Interruption[] = [];
  private readonly timer: NodeJS.Timeout;
  private sent = 0;
  /** The cluster owes only what came after this time. */
  private owesSince = Date.now();
  private checked = { requests: 0, repeats: 0 };
  /** Processes that have outlived a documented loss, and may report it. */
  private excused = new Set<string>();

  constructor(
    private readonly witness: Witness,
    private readonly url: string,
  ) {
    this.timer = setInterval(() => this.sendWork(), PACE_MS);
  }

  stop(): void {
    clearInterval(this.timer);
  }

  /** Call this before the nodes are killed, or stopped together. */
  allowRepeats(nodes: readonly NodeState[]): void {
    const since = Date.now() - UNRECORDED_MS;
    this.interruptions.push(...nodes.map(({ process }) => ({ process, since })));
  }

  /** Call this when a cluster without disks runs again after a stop of all nodes. */
  allowLoss(): void {
    this.owesSince = Date.now();
    this.excused = new Set(this.witness.notes.map(({ process }) => process));
  }

  async waitForAcceptance(): Promise<void> {
    const began = Date.now();
    await waitFor('each kind of work is accepted', () =>
      KINDS.every((kind) =>
        this.requests.some((each) => each.kind === kind && each.sentAt >= began && isAcknowledged(each)),
      ),
    );
  }

  /** Throws unless the running nodes accept work, have all writes, and have run all that is due. */
  async checkWork(): Promise<void> {
    await this.waitForAcceptance();
    await this.waitForWork(this.listOwed());
  }

  /** Throws unless the cluster accepts work, and has kept all promises so far. Describes the requests since the last check. */
  async checkLedger(mayFail: boolean): Promise<string> {
    await this.waitForAcceptance();
    await Promise.all(this.open);
    const recent = this.requests.slice(this.checked.requests);
    const owed = this.listOwed();
    await this.waitForWork(owed);

    const { notes } = this.witness;
    const failures = recent.filter((each) => !isAcknowledged(each)).map(({ status }) => status);
    const failed = `${failures.length} of ${recent.length} requests failed`;
    const reasons = failures.length > 0 ? ` (${[...new Set(failures)].join(', ')})` : '';
    const violations = [
      ...(mayFail ? [] : recent.filter((each) => !isAcknowledged(each)).map(describeFailure)),
      ...findLostCounts(owed),
      ...findWrongRepeats(notes, this.interruptions),
      ...findRivalLeaders(notes),
      ...findReportedLosses(notes.filter(({ process }: Note) => !this.excused.has(process))),
    ];
    if (violations.length > 0) throw new Error(summarize(violations));
    const repeats = listRepeats(notes).length;
    const repeated = `${repeats - this.checked.repeats} runs were repeated`;
    this.checked = { requests: this.checked.requests + recent.length, repeats };
    return `${failed}${reasons}, ${repeated}`;
  }

  private listOwed(): Request[] {
    return this.requests.filter((each) => each.sentAt >= this.owesSince && isAcknowledged(each));
  }

  private async waitForWork(owed: readonly Work[]): Promise<void> {
    const to = Math.max(Date.now(), this.owesSince + FIRST_TICK_MS);
    let missing: string[] = [];
    const isComplete = async (): Promise<boolean> => {
      const nodes = this.witness.listNodes();
      const lost = await Promise.all(nodes.map((node) => this.findLostWritesOf(node, owed)));
      missing = [...lost.flat(), ...findMissingRuns(owed, this.witness.notes, this.owesSince, to)];
      return nodes.length > 0 && missing.length === 0;
    };
    await waitFor(() => `all work is there, but ${summarize(missing)}`, isComplete, CATCH_UP_MS);
  }

  private async findLostWritesOf({ address }: NodeState, owed: readonly Work[]): Promise<string[]> {
    const { status, body } = await this.witness.sendRequest('GET', `http://${address}:3000/ledger/entries`);
    return status === 200
      ? findLostWrites(owed, JSON.parse(body) as string[])
      : [`${address} answers ${status}`];
  }

  private sendWork(): void {
    const [id, kind, sentAt] = [String(this.sent), KINDS[this.sent++ % KINDS.length] ?? 'write', Date.now()];
    const answered = this.witness.sendRequest('POST', `${this.url}/ledger/${kind}/${id}`).then((answer) => {
      this.requests.push({ kind, id, sentAt, ...answer });
      this.open.delete(answered);
    });
    this.open.add(answered);
  }
}

function summarize(violations: readonly string[]): string {
  return (
    violations.slice(0, 5).join('; ') + (violations.length > 5 ? `; and ${violations.length - 5} more` : '')
  );
}
