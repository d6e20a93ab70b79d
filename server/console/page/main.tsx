/** Entry point of the console page: the health banner, with the selected view below it. */

import { type FunctionComponent, render } from 'preact';
import { useEffect } from 'preact/hooks';
import type { StatusReport } from '../../monitoring/cluster/status-report.js';
import { writeWarnings } from '../../monitoring/status/write-warnings.js';
import type { LoginInfo } from '../api-types.js';
import { callApi, useQuery } from './api-client.js';
import { ClusterView } from './cluster-view.js';
import { Name } from './components.js';
import { HealthBanner } from './health-banner.js';
import { KeysView } from './keys-view.js';
import { LoadView } from './load-view.js';
import { LoggedIn } from './login.js';
import { colourOf } from './nodes.js';
import { QueuesView } from './queues-view.js';
import { linkTo, useRoute } from './route.js';
import { SearchView } from './search-view.js';
import { SitesView } from './sites-view.js';
import { TopKeysView } from './top-keys-view.js';
import type { ViewProps } from './view-props.js';

const VIEWS: readonly (readonly [name: string, title: string, view: FunctionComponent<ViewProps>])[] = [
  ['cluster', 'Cluster', ClusterView],
  ['sites', 'Sites', SitesView],
  ['load', 'Load', LoadView],
  ['top', 'Hot & big', TopKeysView],
  ['keys', 'Keys', KeysView],
  ['search', 'Search', SearchView],
  ['queues', 'Queues', QueuesView],
];
const STATUS_TIMEOUT_MS = 8000;

/** A status request fans out to all nodes, so larger clusters are polled less often. */
function statusPollMs(status: StatusReport | undefined): number {
  return Math.max(3000, 100 * (status?.nodes.length ?? 0));
}

function needsAttention(status: StatusReport | undefined): boolean {
  return status !== undefined && (status.faults.length > 0 || writeWarnings(status).stopped !== undefined);
}

function hasIndexes(status: StatusReport | undefined): boolean {
  return Object.values(status?.views ?? {}).some(({ search }) => search !== undefined);
}

function Console({ welcome, logOut }: { welcome: LoginInfo; logOut: () => void }) {
  const route = useRoute();
  const status = useQuery(() => callApi('status', {}, STATUS_TIMEOUT_MS), [], statusPollMs);
  const nodes = status.data?.nodes ?? [];
  for (const { id } of nodes) colourOf(id);
  const isOffered: Readonly<Record<string, boolean>> = {
    sites: Boolean(status.data?.site?.links.length),
    // A user who may not see the status may still search.
    search: route.view === 'search' || status.failure?.status === 403 || hasIndexes(status.data),
  };
  const views = VIEWS.filter(([name]) => isOffered[name] ?? true);
  const [shown, , View] = views.find(([name]) => name === route.view) ?? VIEWS[0];
  const isUnhealthy = status.failure === undefined ? needsAttention(status.data) : status.failure.status !== 403;
  useEffect(() => {
    document.title = `${isUnhealthy ? '⚠ ' : ''}${welcome.clusterName} · console`;
  }, [isUnhealthy, welcome]);
  return (
    <>
      <header class="top">
        <span class="brand" title={`Cartwheel ${welcome.version}`}>
          <img src="icon.svg" alt="" />
          {welcome.clusterName}
        </span>
        <nav>
          {views.map(([name, title]) => (
            <a href={linkTo({ view: name })} aria-current={name === shown ? 'page' : undefined}>
              {title}
            </a>
          ))}
        </nav>
        <span class="user">
          <span title="ACL user">
            as <Name of={welcome.user} />
          </span>
          <button type="button" onClick={logOut}>
            {welcome.hasPassword ? 'Log out' : 'Log in'}
          </button>
        </span>
      </header>
      <HealthBanner status={status} />
      <main class={status.failure?.status === 0 ? 'stale' : undefined}>
        {/* Wait for the first status, which supplies node names and colours. */}
        {(status.data ?? status.failure) && (
          <View route={route} status={status} nodes={nodes} databases={welcome.databases} />
        )}
      </main>
    </>
  );
}

const page = document.getElementById('page');
if (page !== null) {
  render(
    <LoggedIn>{(welcome, logOut) => <Console key={welcome.token} welcome={welcome} logOut={logOut} />}</LoggedIn>,
    page,
  );
}
