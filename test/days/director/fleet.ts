/** The platform of a day. It starts and ends processes, and knows of them what their notes say. */
import type { Journal } from '../ledger/journal.js';
import type { Code, Fact, Launch, Note, Order } from '../story/notes.js';
import type { Stage, StageProcess } from '../story/stage.js';
import { chimeMsOf, hasChores, type Ending, type Story, type Target } from '../story/story.js';

export interface Replica extends Launch {
  readonly process: StageProcess;
  phase: 'starting' | 'open' | 'stopping' | 'gone';
  status?: Note<'status'>;
  blockedUntil: number;
}

const LOOK_MS = 100;
/** The time between SIGTERM and SIGKILL, and the wait before a failed start is repeated. */
const GRACE_MS = 30_000;
const BACKOFF_MS = 5_000;
const HOLDER_MS = 5_000;

const takesLock = (note: Note): boolean =>
  note.type === 'took' && note.right !== 'feed' && note.right !== 'prices';

const beginsChime = (note: Note): boolean =>
  note.type === 'chore' && note.chore === 'chime' && note.step === 'began';

export class Fleet {
  code: Code = {
    renames: 0,
    methodRenames: 0,
    isHalved: false,
    isDisabled: false,
    isHeld: false,
    isFormer: false,
  };
  /** A new process gets this order too. */
  private standingOrder: Order | undefined;
  /** The latest process of each machine. */
  private readonly byHost = new Map<number, Replica>();
  private readonly watchers = new Set<(note: Note, replica: Replica) => void>();
  private pids = 0;
  private hosts = 0;

  constructor(
    private readonly stage: Stage,
    private readonly story: Story,
    readonly journal: Journal,
  ) {}

  get replicas(): Replica[] {
    return [...this.byHost.values()];
  }

  /** Those to which a load balancer sends requests. */
  get serving(): Replica[] {
    return this.replicas.filter(
      ({ phase, blockedUntil }) => phase === 'open' && blockedUntil <= this.stage.now,
    );
  }

  get isGreen(): boolean {
    return this.replicas.every(({ phase, status }) => phase === 'open' && status?.state === 'green');
  }

  note(fact: Fact, pid = 0, at = this.stage.now): void {
    this.journal.add({ ...fact, at, pid });
  }

  start(
    { isApi, host = ++this.hosts }: { readonly isApi: boolean; readonly host?: number },
    code = this.code,
  ): void {
    const { story } = this;
    const pid = ++this.pids;
    this.hosts = Math.max(this.hosts, host);
    // Only a job that an API disables needs a base name for each kind of process.
    const base = story.setup.api !== 'disablesJobs' ? 'shop' : isApi ? 'api' : 'worker';
    const name = `${base}-${story.setup.keepsNames ? 1 : pid}@host${host}`;
    const launch = { pid, name, host, isApi, code, story };
    this.note({ type: 'launched', name, isApi, ...code }, pid);
    const process = this.stage.launch(launch, (note) => this.follow(replica, note));
    const replica: Replica = { ...launch, process, phase: 'starting', blockedUntil: 0 };
    this.byHost.set(host, replica);
    if (this.standingOrder) process.send(this.standingOrder);
  }

  /** Ends whichever process runs on this machine by now. */
  async end({ host }: Replica, how: Ending): Promise<void> {
    const replica = this.byHost.get(host);
    this.byHost.delete(host);
    if (replica === undefined || replica.phase === 'gone') return;
    const isGone = (): boolean => replica.phase === 'gone';
    if (how === 'stop' && replica.phase === 'open') {
      replica.phase = 'stopping';
      this.note({ type: 'stopping' }, replica.pid);
      replica.process.end(how);
      if (await this.waitFor(isGone, GRACE_MS)) return;
    }
    replica.process.end(how === 'stop' ? 'kill' : how);
    await this.waitFor(isGone, GRACE_MS);
  }

  block(replica: Replica, ms: number): void {
    replica.blockedUntil = Math.max(replica.blockedUntil, this.stage.now + ms);
    this.note({ type: 'blocked', until: replica.blockedUntil }, replica.pid);
    replica.process.block(ms);
  }

  orderAll(order: Order): void {
    this.standingOrder = order;
    for (const { process } of this.replicas) process.send(order);
  }

  /** Calls back for each note. In virtual time, the process has not gone on yet. */
  watch(watcher: (note: Note, replica: Replica) => void): void {
    this.watchers.add(watcher);
  }

  /** Undefined while no process runs. */
  async find(who: Target): Promise<Replica | undefined> {
    if (who === 'holder') return (await this.findAuthor(HOLDER_MS, takesLock)) ?? this.replicas.at(-1);
    const runner = who === 'runner' ? await this.findNextRunner() : undefined;
    const { replicas } = this;
    const named =
      typeof who === 'number'
        ? replicas[who % replicas.length]
        : replicas.find(({ status }) => status?.isLeader);
    return runner ?? named ?? replicas[0];
  }

  /** Resolves as soon as a run begins; with a key, a run of that timer. */
  findRunner(patienceMs: number, key?: string): Promise<Replica | void> {
    return this.findAuthor(patienceMs, (note) => note.type === 'began' && (key ?? note.key) === note.key);
  }

  async waitFor(holds: () => boolean, patienceMs: number): Promise<boolean> {
    const deadline = this.stage.now + patienceMs;
    while (!holds() && this.stage.now < deadline) await this.stage.wait(LOOK_MS);
    return holds();
  }

  /** The runs of the `@Cron()` are short and rare, so a fault would hardly meet one by chance. */
  private findNextRunner(): Promise<Replica | void> {
    const { setup } = this.story;
    return hasChores(setup)
      ? this.findAuthor(chimeMsOf(setup), beginsChime)
      : this.findRunner(setup.periodMs);
  }

  private async findAuthor(patienceMs: number, isWanted: (note: Note) => boolean): Promise<Replica | void> {
    const author = await new Promise<Replica | void>((resolve) => {
      const watch = (note: Note, replica: Replica): unknown => isWanted(note) && resolve(replica);
      this.watchers.add(watch);
      void this.stage.wait(patienceMs).then(() => resolve(void this.watchers.delete(watch)));
    });
    await this.stage.wait(0);
    return author;
  }

  private follow(replica: Replica, note: Note): void {
    this.journal.add(note);
    if (note.type === 'opened') replica.phase = 'open';
    if (note.type === 'status') replica.status = note;
    for (const watch of this.watchers) watch(note, replica);
    if (note.type !== 'exited') return;
    replica.phase = 'gone';
    void this.stage
      .wait(BACKOFF_MS)
      .then(() => this.byHost.get(replica.host) === replica && this.start(replica, replica.code));
  }
}
