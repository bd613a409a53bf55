/** Chooses the view of the address. Only that one costs requests. */
import type { ClusterResponse } from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import { diagnose } from './diagnosis.js';
import { EventList } from './event-list.js';
import { JobsView } from './job-list.js';
import { findTrouble, type JobSummary } from './job-summary.js';
import { LoadCharts } from './load-charts.js';
import { LocksView } from './lock-list.js';
import { NodesView } from './node-list.js';
import { Findings, Limits, Overview } from './overview.js';
import { usePage } from './page-state.js';
import { currentView } from './route.js';
import { RunsView } from './run-list.js';
import { StoreView } from './store-browser.js';
import { Timeline } from './timeline.js';

interface ViewsProps {
  readonly cluster: ClusterResponse;
  readonly jobs: JobSummary;
  /** Why the node cannot speak for the cluster; empty if it can. */
  readonly outside: string;
}

export function Views({ cluster, jobs, outside }: ViewsProps): JSX.Element {
  const view = currentView();
  const findings = diagnose(cluster, usePage().now, outside ? [] : findTrouble(jobs));
  return (
    <>
      <div data-view="overview" hidden={view !== 'overview'}>
        <Overview cluster={cluster} findings={findings} outside={outside} />
      </div>
      {(view === 'overview' || view === 'nodes') && <Findings findings={findings} />}
      <div key={view} data-view={view} hidden={view === 'store'}>
        {view === 'overview' && [
          <LoadCharts cluster={cluster} />,
          <Timeline cluster={cluster} />,
          <Limits cluster={cluster} />,
        ]}
        {view === 'nodes' && <NodesView cluster={cluster} />}
        {view === 'jobs' && <JobsView summary={jobs} />}
        {view === 'runs' && <RunsView summary={jobs} />}
        {view === 'locks' && <LocksView />}
        {view === 'events' && <EventList />}
      </div>
      {/* An unsaved edit and a running import outlast a visit to another view. */}
      <div data-view="store" hidden={view !== 'store'}>
        <StoreView cluster={cluster} isShown={view === 'store'} />
      </div>
    </>
  );
}
