/** Counts that only the engine holds (Z11). One request to it is under way at a time, and has a step for each client that waits. */
import { ClusterError } from '@nest-cluster/core';
import { inBackground, Watchdog, type RequestCounts, type Runtime } from '@nest-cluster/core/internal';
import { decide, type Answer, type Count, type Limits } from './count.js';
import { LateCountError, WAIT_MS } from './exact-counts.js';
import { LastAnswers } from './last-answers.js';
import { answersIn, countOf, stepOf } from './stored-count.js';

/** The most clients in one request to the engine, and the most requests that wait for the next ones. */
const STEPS_MAX = 512;
const WAITING_MAX = 65_536;
/** After a batch with so many clients, the next one gathers for so many milliseconds. A batch costs as much as ten of its steps. */
const BUSY = { steps: 4, ms: 1 };
const SILENT = `the engine has not answered within ${WAIT_MS} ms`;
const FULL =
  'the counts in the engine have no room for further clients; raise store.bytesMax (CLUSTER_STORE_BYTES_MAX), or give Redis more memory';

interface Request {
  readonly id: string;
  readonly limits: Limits;
  readonly others: readonly Count[];
  readonly resolve: (answer: Answer | undefined) => void;
  readonly reject: (error: unknown) => void;
}

/** The requests of one client with the same limits. */
type Group = [Request, ...Request[]];

export class CountsInEngine {
  private answers = new LastAnswers();
  private lastClear = 0;
  private waiting: Request[] = [];
  private isSending = false;
  private sent: { readonly groups: readonly Group[]; readonly counted: Promise<unknown> } | undefined;
  /** The engine has not answered in time. Until it does, one batch at a time waits for it, and the other requests fail at once. */
  private isSilent = false;
  private readonly watchdog: Watchdog;

  constructor(
    private readonly engine: RequestCounts,
    private readonly runtime: Runtime,
  ) {
    this.watchdog = new Watchdog(WAIT_MS, () => this.giveUp(), inBackground(runtime));
  }

  /** False if the store must count this request. An engine gets only limits that are numbers, and under which a request lasts. */
  takes({ ttl, limit, blockDuration }: Limits): boolean {
    return this.engine.isUsable && ttl > 0 && limit >= 0 && blockDuration >= 0;
  }

  /** The client's count in the engine, as far as this node knows it. */
  readLast(id: string): Count[] {
    const last = this.current.get(id, this.runtime.wall());
    return last === undefined ? [] : [countOf(last.text)];
  }

  /** `others` are the client's counts in other places. Resolves with undefined if the store must count this request after all. */
  count(id: string, limits: Limits, others: readonly Count[]): Promise<Answer | undefined> {
    const now = this.runtime.wall();
    const last = this.current.get(id, now);
    // The last answer may be outdated, but a block that it shows is real. So floods cost no requests.
    if (last?.isSpent || others.length > 0) {
      const known = decide(last && countOf(last.text), others, limits, now);
      if (known.next === undefined) return Promise.resolve(known.answer);
    }
    if (this.isSilent && this.sent) throw new ClusterError('CLUSTER_CALL_TIMEOUT', SILENT);
    if (this.waiting.length >= WAITING_MAX)
      throw new ClusterError('CLUSTER_BUSY', `${WAITING_MAX} requests wait for the engine already`);
    return new Promise((resolve, reject) => {
      this.waiting.push({ id, limits, others, resolve, reject });
      if (!this.isSending) this.sendSoon();
    });
  }

  private get current(): LastAnswers {
    if (this.lastClear !== this.engine.lastClear) this.answers = new LastAnswers();
    this.lastClear = this.engine.lastClear;
    return this.answers;
  }

  /** All requests that have arrived when the event loop has read its sockets share the batch. */
  private sendSoon(lastSteps = 0): void {
    const { runtime } = this;
    const send = (): void => void runtime.soon(() => void this.sendBatch());
    this.isSending = this.waiting.length > 0;
    if (!this.isSending) return;
    if (lastSteps >= BUSY.steps && lastSteps < STEPS_MAX) runtime.after(BUSY.ms, send);
    else send();
  }

  private async sendBatch(): Promise<void> {
    const groups = this.takeGroups();
    const counted = this.addGroups(groups);
    this.sent = { groups, counted };
    this.watchdog.begin();
    try {
      await counted;
      this.isSilent = false;
    } catch (error) {
      for (const { reject } of groups.flat()) reject(error);
    }
    this.watchdog.end();
    this.sent = undefined;
    this.sendSoon(groups.length);
  }

  private takeGroups(): Group[] {
    const groups = new Map<string, Group>();
    this.waiting = this.waiting.filter((request) => {
      const group = groups.get(request.id);
      if (group ? !areSame(group[0].limits, request.limits) : groups.size >= STEPS_MAX) return true;
      if (group) group.push(request);
      else groups.set(request.id, [request]);
      return false;
    });
    return [...groups.values()];
  }

  /** Returns the groups whose counts have room. The others fail, and go on from what other nodes have counted for them in the engine. */
  private async admitGroups(groups: readonly Group[], answers: LastAnswers): Promise<readonly Group[]> {
    const texts = await this.engine.read(groups.map(([{ id }]) => id));
    const now = this.runtime.wall();
    const full = new ClusterError('CLUSTER_STORE_FULL', FULL);
    return groups.filter((group, at) => {
      const [[{ id, limits }], text] = [group, texts?.[at]];
      if (text !== undefined) {
        const { blockedUntil } = countOf(text);
        answers.set(
          id,
          { text, isSpent: blockedUntil > now, until: Math.max(now + limits.ttl, blockedUntil) },
          now,
        );
        if (this.engine.hasRoom(true)) return true;
      }
      for (const { reject } of group) reject(full);
      return false;
    });
  }

  private async addGroups(all: readonly Group[]): Promise<void> {
    // A clear meanwhile replaces them, so the answer does not outlast it.
    const answers = this.current;
    const groups = this.engine.hasRoom(false) ? all : await this.admitGroups(all, answers);
    if (groups.length === 0) return;
    const now = Math.floor(this.runtime.wall());
    const steps = groups.map(({ 0: { id, others, limits }, length }) =>
      stepOf(id, length, others, limits, now),
    );
    const texts = await this.engine.add(steps);
    if (texts === undefined) return groups.flat().forEach(({ resolve }) => resolve(undefined));
    let growth = 0;
    for (const [at, step] of steps.entries()) {
      const [group, text] = [groups[at] as Group, texts[at]];
      if (text === undefined) throw new Error('the engine sent no count');
      let isSpent = false;
      for (const [place, answer] of answersIn(text, step, group[0].limits).entries()) {
        isSpent = answer.isBlocked || answer.totalHits >= step.limit;
        group[place]?.resolve(answer);
      }
      growth += answers.set(step.key, { text, isSpent, until: Math.max(step.windowEnd, step.blockEnd) }, now);
    }
    this.engine.noteGrowth(growth);
  }

  private giveUp(): void {
    const { sent } = this;
    if (sent === undefined) return;
    this.isSilent = true;
    const late = new LateCountError(sent.counted, SILENT);
    const unsent = new ClusterError('CLUSTER_CALL_TIMEOUT', SILENT);
    for (const { reject } of sent.groups.flat()) reject(late);
    for (const { reject } of this.waiting.splice(0)) reject(unsent);
  }
}

function areSame(one: Limits, other: Limits): boolean {
  return one.ttl === other.ttl && one.limit === other.limit && one.blockDuration === other.blockDuration;
}
