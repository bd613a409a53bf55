/** What all views share: the cluster as the node has last reported it, its events, and the results of actions. */
import type { ClusterResponse } from '@nest-cluster/management/internal';
import { createContext } from 'preact';
import { useContext, useLayoutEffect } from 'preact/hooks';
import { AccessToken, type Credentials } from './access-token.js';
import { Api, CallError } from './api.js';
import { applyEvent } from './apply-event.js';
import { EventLog, isOfEntry } from './event-log.js';
import { EventSourceOverFetch, type StreamedEvent } from './event-source.js';
import { clock } from './format.js';
import { Poller } from './poller.js';
import { currentView } from './route.js';

/** Interval of the requests, in milliseconds. Longer with many nodes. */
const ASK_MS = 1_000;
const ASK_MS_PER_NODE = 15;
const TOAST_MS = 6_000;

/** Only a member can speak for the cluster. */
export type Standing = 'member' | 'joining' | 'left' | 'gone';

export class PageState {
  readonly access = new AccessToken();
  readonly api = new Api(this.access);
  readonly toasts = new Set<{ readonly text: string; readonly kind: 'done' | 'failed' }>();
  /** Events about entries may come by the thousand, so they do not render the page. */
  readonly entryListeners = new Set<(event: StreamedEvent) => void>();
  log = new EventLog();
  cluster: ClusterResponse | undefined;
  standing: Standing = 'member';
  isReadOnly = false;
  /** Why the node wants another token. */
  refusal: CallError | undefined;
  silence: { readonly since: number; readonly error: string } | undefined;
  /** Grows whenever what the views have read may be outdated. They read it again then. */
  epoch = 0;
  /** The same for the operator's actions. */
  actions = 0;
  /** How far the clock of the node is ahead of the browser's, in milliseconds. */
  private skewMs = 0;
  private frame: number | undefined;
  private readonly poller = new Poller(() => this.readCluster());

  constructor(private readonly render: () => void) {}

  /** The time of the node. */
  get now(): number {
    return Date.now() + this.skewMs;
  }

  readAgain(): void {
    this.epoch++;
    this.poller.askNow();
    this.render();
  }

  noteAction(): void {
    this.actions++;
    this.poller.askNow();
    this.render();
  }

  signIn(credentials: Credentials): void {
    this.access.keep(credentials);
    this.poller.askNow();
  }

  showToast(text: string, kind: 'done' | 'failed' = 'done'): void {
    const toast = { text, kind };
    this.toasts.add(toast);
    this.render();
    setTimeout(() => this.toasts.delete(toast) && this.render(), TOAST_MS);
  }

  /** Runs an action, and shows its result. Resolves with its error, if it has one. */
  async attempt(done: string, act: () => Promise<unknown>): Promise<CallError | undefined> {
    const error = await act().then(
      () => undefined,
      (cause: CallError) => cause,
    );
    this.showToast(error ? String(error) : done, error ? 'failed' : 'done');
    this.noteAction();
    return error;
  }

  private async readCluster(): Promise<number> {
    try {
      this.takeCluster(await this.api.cluster());
      this.refusal = undefined;
    } catch (error) {
      this.refusal = error instanceof CallError && error.status === 401 ? error : undefined;
      if (!this.refusal) this.silence = { since: this.silence?.since ?? Date.now(), error: String(error) };
      if (!this.refusal) this.takeStanding('gone');
    }
    this.render();
    return this.refusal ? Infinity : ASK_MS + ASK_MS_PER_NODE * (this.cluster?.nodes.length ?? 0);
  }

  private takeCluster(cluster: ClusterResponse): void {
    const before = this.cluster;
    if (before === undefined) this.followEvents();
    if (before && this.silence) this.noteReturn(before, cluster, this.silence.since);
    // The read-only token must not see the names that the full one has brought.
    if (this.api.isReadOnly && !this.isReadOnly) this.log = new EventLog();
    if (
      before &&
      (this.refusal || before.state !== cluster.state || before.store.ready !== cluster.store.ready)
    )
      this.epoch++;
    this.cluster = cluster;
    this.isReadOnly = this.api.isReadOnly;
    this.silence = undefined;
    this.skewMs = (ownNodeOf(cluster)?.view?.at ?? Date.now()) - Date.now();
    this.takeStanding(cluster.member ? (cluster.joining ? 'joining' : 'member') : 'left');
  }

  private takeStanding(standing: Standing): void {
    if (standing === 'member' && this.standing !== 'member') this.noteGap();
    this.standing = standing;
    this.api.viewpoint = standing === 'member' ? (this.cluster?.self ?? '') : '';
  }

  private noteReturn(before: ClusterResponse, cluster: ClusterResponse, since: number): void {
    const isSame = ownNodeOf(cluster)?.incarnation === ownNodeOf(before)?.incarnation;
    const how = isSame ? 'answers again' : 'was restarted, and answers again';
    if (cluster.self === before.self)
      this.log.note(`${cluster.self} ${how}; it was silent since ${clock(since)}`);
  }

  private noteGap(): void {
    this.log.noteGap();
    this.readAgain();
  }

  private followEvents(): void {
    const events = new EventSourceOverFetch(this.api, {
      received: (event) => this.takeEvent(event),
      begun: () => this.noteGap(),
      reset: () => {
        this.log.note('some events were missed; everything was read again');
        this.noteGap();
      },
    });
    void events.follow();
  }

  private takeEvent(event: StreamedEvent): void {
    if (isOfEntry(event)) return this.takeEntryEvent(event);
    // What a starting node notices is no news of the cluster. The history has the true events of that time.
    if (event['joining'] === true) this.log.noteGap();
    else this.log.add(event);
    if (event.type === 'managementAction' || event.type.startsWith('cron')) return this.renderSoon();
    // The stream may come from another node than the view.
    if (this.cluster && event['teller'] === this.cluster.self) this.cluster = applyEvent(this.cluster, event);
    if (event.type === 'stateChanged') this.epoch++;
    this.poller.askNow();
    this.render();
  }

  private takeEntryEvent(told: StreamedEvent): void {
    // A system that keeps the entries does not record who has deleted one, so the event has its own name.
    const isAnonymous =
      told.type === 'storeDeleted' && !this.cluster?.nodes.some(({ name }) => name === told['node']);
    const event = isAnonymous ? { ...told, node: undefined } : told;
    this.log.add(event);
    for (const listener of this.entryListeners) listener(event);
    if (currentView() === 'events') this.renderSoon();
  }

  private renderSoon(): void {
    this.frame ??= requestAnimationFrame(() => {
      this.frame = undefined;
      this.render();
    });
  }
}

function ownNodeOf({ nodes }: ClusterResponse): ClusterResponse['nodes'][number] | undefined {
  return nodes.find(({ self }) => self);
}

export const PageContext = createContext<PageState | undefined>(undefined);

export function usePage(): PageState {
  const page = useContext(PageContext);
  if (page === undefined) throw new Error('this component is outside of the page');
  return page;
}

export function useEntryEvents(listener: (event: StreamedEvent) => void): void {
  const { entryListeners } = usePage();
  useLayoutEffect(() => {
    entryListeners.add(listener);
    return () => void entryListeners.delete(listener);
  });
}
