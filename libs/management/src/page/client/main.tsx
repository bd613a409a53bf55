/** The page. Polls its node for the state of the cluster, immediately after an event, and displays it. */
import type { ClusterResponse } from '@nest-cluster/management/internal';
import { Api, CallError } from './api.js';
import { ask, askToken } from './dialog.js';
import { part, show } from './dom.js';
import { ElectionList } from './election-list.js';
import { EventLog, isOfEntry } from './event-log.js';
import { EventSourceOverFetch } from './event-source.js';
import { clock } from './format.js';
import { applyEvent } from './apply-event.js';
import { GroupList } from './group-list.js';
import { JobList } from './job-list.js';
import { LoadCharts } from './load-charts.js';
import { LockList } from './lock-list.js';
import { NodeList } from './node-list.js';
import { drawConnection, drawOverview } from './overview.js';
import { PartitionList } from './partition-list.js';
import { currentView, onRoute, showView } from './route.js';
import { RunChart } from './run-chart.js';
import { RunList } from './run-list.js';
import { drawStanding, standingOf, type Standing } from './standing.js';
import { drawTimeline } from './timeline.js';
import { drawTopology } from './topology.js';
import { AccessToken } from './access-token.js';
import { StoreBrowser } from './store-browser.js';
import { Backup } from './backup.js';
import { attempt } from './toast.js';
import type { StreamedEvent } from './event-source.js';

/** Interval of the requests, in milliseconds. Longer with many nodes, and while the page is hidden. */
const ASK_MS = 1_000;
const ASK_MS_PER_NODE = 15;
const ASK_HIDDEN_MS = 10_000;
/** Minimum time between two requests for the lists of the open view, in milliseconds. */
const LISTS_MS = 2_000;

class Page {
  private readonly access = new AccessToken();
  private readonly api = new Api(this.access);
  private readonly log = new EventLog();
  private readonly nodes = new NodeList(this.api, () => this.askNow());
  private readonly store = new StoreBrowser(this.api);
  readonly backup = new Backup(this.api, () => void this.store.load());
  private readonly groups = new GroupList(this.api);
  private readonly locks = new LockList(this.api);
  private readonly load = new LoadCharts(this.api);
  private readonly jobs = new JobList(this.api, () => this.draw());
  private readonly runs = new RunChart(this.api);
  private readonly pastRuns = new RunList(this.api);
  private readonly elections = new ElectionList(this.api);
  private readonly partitions = new PartitionList(this.api, () => this.askNow());
  private cluster: ClusterResponse | undefined;
  private standing: Standing = 'member';
  private lostAt: number | undefined;
  private timer: number | undefined;
  private isAsking = false;
  private mustAskAgain = false;
  /** How far the clock of the node is ahead of the browser's, in milliseconds. */
  private skewMs = 0;
  private listsReadAt = -Infinity;

  start(): void {
    showView();
    onRoute(() => {
      showView();
      this.draw();
      this.readLists();
    });
    part('skip').addEventListener('click', (event) => {
      event.preventDefault();
      part('main').focus();
    });
    part('sign-out').addEventListener('click', () => this.access.signOut());
    for (const mode of ['automatic', 'manual'])
      part(`recovery-${mode}`).addEventListener('click', () => void this.setRecovery(mode));
    part('step-down').addEventListener('click', () => void this.stepDown());
    part('recover').addEventListener('click', () => void this.recover());
    document.addEventListener('visibilitychange', () => this.askNow());
    void this.ask();
  }

  /** Schedules a request soon. Combines several events. */
  private askNow(): void {
    if (this.isAsking) this.mustAskAgain = true;
    else void this.ask();
  }

  private async ask(): Promise<void> {
    clearTimeout(this.timer);
    this.isAsking = true;
    this.mustAskAgain = false;
    try {
      this.update(await this.api.cluster());
    } catch (error) {
      await this.failed(error);
    }
    this.isAsking = false;
    const pause = document.hidden
      ? ASK_HIDDEN_MS
      : ASK_MS + ASK_MS_PER_NODE * (this.cluster?.nodes.length ?? 0);
    this.timer = setTimeout(() => void this.ask(), this.mustAskAgain ? 50 : pause);
  }

  private update(cluster: ClusterResponse): void {
    if (this.cluster === undefined) this.followEvents();
    this.noticeReturn(cluster);
    this.cluster = cluster;
    this.takeStanding(standingOf(cluster));
    this.skewMs = (cluster.nodes.find(({ self }) => self)?.view?.at ?? Date.now()) - Date.now();
    document.body.classList.toggle('read-only', this.api.isReadOnly);
    document.body.classList.toggle('with-engine', Boolean(cluster.engine));
    document.body.classList.toggle('with-store-engine', cluster.store.guarantee !== null);
    show(part('sign-out'), this.access.isGiven);
    drawConnection('live', true);
    this.draw();
    if (performance.now() - this.listsReadAt >= LISTS_MS) this.readLists();
  }

  private takeStanding(standing: Standing): void {
    const isBack = standing === 'member' && this.standing !== 'member';
    this.standing = standing;
    this.api.viewpoint = standing === 'member' ? (this.cluster?.self ?? '') : '';
    if (isBack) this.readAgain();
  }

  private followEvents(): void {
    const events = new EventSourceOverFetch(this.api, {
      received: (event) => this.told(event),
      begun: () => this.readAgain(),
      reset: () => this.resync(),
    });
    void events.follow();
  }

  /** Only the open view costs requests. The jobs are always read, because the navigation shows their failures. */
  private readLists(): void {
    if (this.cluster === undefined || this.standing !== 'member') return;
    this.listsReadAt = performance.now();
    const view = currentView();
    this.jobs.refresh();
    if (view === 'overview' || this.log.hasGap) void this.readHistory();
    if (view === 'overview') void this.load.load();
    if (view === 'jobs') void this.runs.load();
    if (view === 'runs') this.pastRuns.refresh();
    if (view === 'nodes' && !this.cluster.engine) void this.nodes.look();
    if (view === 'locks') for (const list of [this.locks, this.elections, this.groups]) void list.load();
  }

  private async readHistory(): Promise<void> {
    const { hasGap } = this.log;
    const history = await this.api.history().catch(() => undefined);
    if (history === undefined || this.standing !== 'member') return;
    if (hasGap) this.log.fillGap(history.events);
    const replaced = this.cluster?.nodes.filter((node) => node.replaced).map(({ name }) => name) ?? [];
    drawTimeline(history, Date.now() + this.skewMs, replaced);
  }

  private async signIn({ message }: CallError): Promise<void> {
    const { current } = this.access;
    const isGuarded = !message.includes('management token');
    const ours =
      current.token === '' ? 'This page needs the management token.' : 'This token is not the right one.';
    this.access.keep(
      await askToken(
        isGuarded ? `A guard of the application has refused this page: ${message}` : ours,
        current,
        isGuarded,
      ),
    );
    this.mustAskAgain = true;
  }

  private async failed(error: unknown): Promise<void> {
    if (error instanceof CallError && error.status === 401) return this.signIn(error);
    this.lostAt ??= Date.now();
    this.takeStanding('gone');
    drawStanding('gone', this.cluster);
    const node = this.cluster?.self ?? 'the node';
    drawConnection(
      `${node} does not answer since ${clock(this.lostAt)}: ${String(error)}. Trying again…`,
      false,
    );
  }

  /** The node that served this page answers again, possibly after a restart. */
  private noticeReturn(cluster: ClusterResponse): void {
    if (this.lostAt === undefined || this.cluster === undefined) {
      this.lostAt = undefined;
      return;
    }
    const lives = (of: ClusterResponse) => of.nodes.find(({ self }) => self)?.incarnation;
    const how = lives(cluster) === lives(this.cluster) ? 'answers again' : 'was restarted, and answers again';
    if (cluster.self === this.cluster.self)
      this.log.note(`${cluster.self} ${how}; it was silent since ${clock(this.lostAt)}`);
    this.lostAt = undefined;
    this.store.readAgain();
  }

  private told(event: StreamedEvent): void {
    // What a starting node notices is no news of the cluster. The history has the true events of that time.
    if (event['joining'] !== true || isOfEntry(event)) this.log.add(event);
    else this.log.noteGap();
    if (isOfEntry(event)) return this.store.changed(event);
    if (event.type === 'managementAction' || event.type.startsWith('cron')) return;
    // The stream may come from another node than the view.
    if (this.cluster && event['teller'] === this.cluster.self) this.cluster = applyEvent(this.cluster, event);
    this.draw();
    this.askNow();
  }

  private resync(): void {
    this.log.note('some events were missed; everything was read again');
    this.readAgain();
  }

  private readAgain(): void {
    this.log.noteGap();
    this.store.readAgain();
    this.listsReadAt = -Infinity;
    this.askNow();
  }

  private draw(): void {
    const { cluster, nodes } = this;
    if (cluster === undefined) return;
    const now = Date.now() + this.skewMs;
    const view = currentView();
    drawOverview(cluster, now, this.standing === 'member' ? this.jobs.findings : []);
    drawStanding(this.standing, cluster);
    if (view === 'overview') this.load.drawMenus(cluster.nodes);
    if (view === 'runs') this.pastRuns.drawFilters(this.jobs.methods);
    if (view === 'store') this.store.followRoute(cluster.store.ready);
    if (view === 'events') this.log.drawSoon();
    if (view !== 'nodes') return;
    nodes.draw(cluster, now);
    if (cluster.engine) return;
    drawTopology(cluster, now, {
      chosen: nodes.chosen,
      choose: (name) => nodes.choose(name),
      traffic: nodes.traffic,
    });
    this.partitions.draw(cluster.partitions);
  }

  private async setRecovery(mode: string): Promise<void> {
    if (mode === this.cluster?.recovery) return;
    const waits = this.cluster?.partitions.some(({ state }) => state === 'waiting') ?? false;
    const question = {
      title: 'Switch to automatic recovery?',
      text: ['The partition that waits for a choice is merged at once.'],
      confirm: 'Switch and merge',
    };
    if (mode === 'automatic' && waits && !(await ask(question))) return;
    await attempt(`recovery is ${mode}, on every node`, () => this.api.recovery(mode));
    this.askNow();
  }

  private async recover(): Promise<void> {
    const ended = this.cluster?.voters?.missing ?? [];
    const text = [
      `Make sure that these processes have ended: ${ended.join(', ')}.`,
      'If they are only cut off, two nodes will lead. Writes that only they had are lost.',
    ];
    if (!(await ask({ title: 'Continue without the missing voters?', text, confirm: 'Recover' }))) return;
    await attempt('the cluster has a quorum again', () => this.api.recover(ended));
    this.askNow();
  }

  private async stepDown(): Promise<void> {
    const leader = this.cluster?.leader;
    if (!leader) return;
    const text = [
      `${leader.node} stops leading as soon as its work has ended, and an election follows. It may be elected again.`,
    ];
    if (!(await ask({ title: `Let ${leader.node} step down?`, text, confirm: 'Step down' }))) return;
    await attempt(`${leader.node} was asked to step down`, () => this.api.stepDown());
    this.askNow();
  }
}

new Page().start();
