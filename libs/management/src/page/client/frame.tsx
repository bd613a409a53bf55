/** The navigation, the header, and what lies above each view. */
import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { Button } from './controls.js';
import { needsAttention } from './diagnosis.js';
import { clock } from './format.js';
import { countTroubled, useJobs } from './job-summary.js';
import { STATE_SIGNS } from './overview.js';
import { usePage } from './page-state.js';
import { addressOf, currentView, VIEWS, type View } from './route.js';
import { SignIn } from './sign-in.js';
import { Views } from './views.js';

const ICONS: Readonly<Record<View, string>> = {
  overview: 'M3 12h4l3-7 4 14 3-7h4',
  nodes: 'M4 4h16v6H4zM4 14h16v6H4zM8 7h.01M8 17h.01',
  jobs: 'M12 3a9 9 0 1 0 .01 0zM12 7v5l3 3',
  runs: 'M3 7l2 2 3-4M3 17l2 2 3-4M12 7h9M12 17h9',
  store: 'M4 6c0-4 16-4 16 0s-16 4-16 0v12c0 4 16 4 16 0V6M4 12c0 4 16 4 16 0',
  locks: 'M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3',
  events: 'M9 6h11M9 12h11M9 18h11M4 6h.01M4 12h.01M4 18h.01',
};
const OUTSIDE = { joining: 'is still joining', left: 'has left', gone: 'does not answer' } as const;

export function Frame(): JSX.Element {
  const { cluster, standing, silence, refusal, access, isReadOnly, toasts, log } = usePage();
  const main = useRef<HTMLElement>(null);
  const jobs = useJobs();
  const view = currentView();
  const name = cluster?.cluster ?? 'Cluster';
  const outside = standing === 'member' ? '' : `${cluster?.self ?? 'The node'} ${OUTSIDE[standing]}`;
  const state = standing === 'gone' ? 'unknown' : cluster?.state;
  const title = outside
    ? `? ${name} – ${outside}`
    : state
      ? `${STATE_SIGNS[state]} ${name} – ${state}`
      : name;
  const modes = {
    'read-only': isReadOnly,
    'with-engine': cluster?.engine,
    'with-store-engine': cluster?.store.guarantee,
    outside,
    stale: silence,
  };
  const classes = Object.entries(modes)
    .flatMap(([mode, isOn]) => (isOn ? mode : []))
    .join(' ');
  const alerts: Partial<Record<View, number>> = {
    nodes: cluster?.nodes.filter(needsAttention).length,
    jobs: countTroubled(jobs),
  };
  const skip = (event: Event): void => {
    event.preventDefault();
    main.current?.focus();
  };
  useLayoutEffect(() => void (document.title = title), [title]);
  useLayoutEffect(() => scrollTo(0, 0), [view]);

  return (
    <div class={classes}>
      <a id="skip" class="skip" href="#main" onClick={skip}>
        Skip to content
      </a>
      <nav aria-label="Views">
        <p class="brand">nest-cluster</p>
        {VIEWS.map((each) => (
          <a href={addressOf(each)} id={`to-${each}`} aria-current={each === view ? 'page' : 'false'}>
            <svg viewBox="0 0 24 24" aria-hidden="true">
              <path d={ICONS[each]} />
            </svg>
            {each.replace(/^./, (first) => first.toUpperCase())}
            <span id={`${each}-alerts`} class="alerts" title="Need attention">
              {alerts[each] || null}
            </span>
          </a>
        ))}
      </nav>
      <header>
        <h1 id="cluster-name">{name}</h1>
        <p id="health" class="pill" data-state={state === 'unknown' ? 'red' : state}>
          {state && `${STATE_SIGNS[state]} ${state}`}
        </p>
        <p class="small grow">
          seen from <strong id="self-name">{cluster?.self ?? '…'}</strong>
        </p>
        {isReadOnly && <p class="pill">read-only</p>}
        <p
          id="connection"
          class="pill"
          role="status"
          data-live={String(Boolean(cluster && !silence && !refusal))}
        >
          {refusal
            ? 'signed out'
            : silence
              ? `${cluster?.self ?? 'the node'} does not answer since ${clock(silence.since)}: ${silence.error}. Trying again…`
              : cluster
                ? 'live'
                : 'connecting…'}
        </p>
        {cluster && access.isGiven && (
          <Button id="sign-out" class="plain" act={() => access.signOut()}>
            Sign out
          </Button>
        )}
      </header>
      <main id="main" tabindex={-1} ref={main} hidden={Boolean(cluster && refusal)}>
        {outside && (
          <p id="standing" role="alert">
            {outside}, so this page does not know the present state of the cluster.
          </p>
        )}
        {/* With another kind of token, the views forget all that they have read. */}
        {cluster && <Views key={isReadOnly} cluster={cluster} jobs={jobs} outside={outside} />}
      </main>
      <p id="spoken" class="unseen" role="log" aria-live="polite">
        {log.spoken}
      </p>
      <div id="toasts" role="status">
        {Array.from(toasts, (toast) => (
          <p key={toast} class={`toast ${toast.kind}`}>
            {toast.text}
          </p>
        ))}
      </div>
      {/* Only a submit empties the fields. The node refuses again whenever the operator returns from another tab. */}
      {refusal && <SignIn key={access.current} refusal={refusal.message} />}
    </div>
  );
}
