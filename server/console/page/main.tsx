/** The console's page: the verdict at the top, and one view below it. */
import { type FunctionComponent, render } from 'preact';
import { useEffect } from 'preact/hooks';
import type { StatusReport } from '../../monitoring/cluster/status-report.js';
import type { Welcome } from '../api-fields.js';
import { ask, useAsked } from './ask.js';
import { ClusterView } from './cluster-view.js';
import { KeysView } from './keys-view.js';
import { LoadView } from './load-view.js';
import { LoggedIn } from './login.js';
import { colourOf } from './nodes.js';
import { Name } from './parts.js';
import { linkTo, usePlace } from './place.js';
import { QueuesView } from './queues-view.js';
import { TopKeysView } from './top-keys-view.js';
import { Verdict } from './verdict.js';
import type { ViewProps } from './view-props.js';

const VIEWS: readonly (readonly [name: string, title: string, view: FunctionComponent<ViewProps>])[] = [
  ['cluster', 'Cluster', ClusterView],
  ['load', 'Load', LoadView],
  ['top', 'Hot & big', TopKeysView],
  ['keys', 'Keys', KeysView],
  ['queues', 'Queues', QueuesView],
];
const STATUS_WITHIN_MS = 8000;

/** The asked node reads the answers of all nodes, so a large cluster is asked less often. */
function statusPauseMs(status: StatusReport | undefined): number {
  return Math.max(3000, 100 * (status?.nodes.length ?? 0));
}

function Console({ welcome, logOut }: { welcome: Welcome; logOut: () => void }) {
  const place = usePlace();
  const status = useAsked(() => ask('status', {}, STATUS_WITHIN_MS), [], statusPauseMs);
  const nodes = status.answer?.nodes ?? [];
  for (const { id } of nodes) colourOf(id);
  const [shown, , View] = VIEWS.find(([name]) => name === place.view) ?? VIEWS[0];
  const isUnwell = status.fault === undefined ? Boolean(status.answer?.faults.length) : status.fault.status !== 403;
  useEffect(() => {
    document.title = `${isUnwell ? '⚠ ' : ''}${welcome.clusterName} · console`;
  }, [isUnwell, welcome]);
  return (
    <>
      <header class="top">
        <span class="brand" title={`Cartwheel ${welcome.version}`}>
          <img src="icon.svg" alt="" />
          {welcome.clusterName}
        </span>
        <nav>
          {VIEWS.map(([name, title]) => (
            <a href={linkTo({ view: name })} aria-current={name === shown ? 'page' : undefined}>
              {title}
            </a>
          ))}
        </nav>
        <span class="user">
          <span title="The user of the ACL">
            as <Name of={welcome.user} />
          </span>
          <button type="button" onClick={logOut}>
            {welcome.hasPassword ? 'Log out' : 'Log in'}
          </button>
        </span>
      </header>
      <Verdict status={status} />
      <main class={status.fault?.status === 0 ? 'stale' : undefined}>
        {/* Behind the first status, which gives the nodes their names and colours. */}
        {(status.answer ?? status.fault) && (
          <View place={place} status={status} nodes={nodes} databases={welcome.databases} />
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
