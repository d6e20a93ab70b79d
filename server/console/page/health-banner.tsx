/** The cluster health banner, listing each problem with its remedy. */

import type { ComponentChildren } from 'preact';
import type { StatusReport } from '../../monitoring/cluster/status-report.js';
import { downFault } from '../../monitoring/status/faults.js';
import { countText } from '../../monitoring/status/format.js';
import { placementHints } from '../../monitoring/status/placement-hints.js';
import { slowWarnings } from '../../monitoring/status/slow-warnings.js';
import { writeWarnings } from '../../monitoring/status/write-warnings.js';
import type { QueryState } from './api-client.js';
import { Advice, countOf, sinceText, timeText } from './components.js';
import { addressOf } from './nodes.js';

const FAULTS_SHOWN = 3;

export function HealthBanner({ status: { data, failure } }: { status: QueryState<StatusReport> }) {
  if (failure?.status === 403) {
    return (
      <Banner
        kind="unknown"
        title="Your user may not view the cluster's health"
        more="It needs the permission +dynamo|status."
      />
    );
  }
  if (failure !== undefined)
    return <Banner kind="bad" title={failure.message} more={data && <OtherConsoles status={data} />} />;
  if (data === undefined) return <Banner kind="unknown" title="Loading …" />;
  return <Verdict status={data} />;
}

function Verdict({ status }: { status: StatusReport }) {
  const { stopped, atRisk, onOneMachine } = writeWarnings(status);
  const texts = [atRisk ?? [], onOneMachine ?? [], slowWarnings(status), placementHints(status)].flat();
  const warning = texts.map((text) => <p class="writes warn">{text}.</p>);
  const isWritable = stopped === undefined;
  if (isWritable && status.faults.length === 0) {
    return (
      <Banner kind="good" title="Cluster is healthy" more={summaryOf(status)}>
        {warning}
      </Banner>
    );
  }
  const lines = status.faults.map((what, at) => {
    const down = status.nodes.find((node) => !node.reachable && downFault(node) === what);
    const fault = down?.downSince ? `${addressOf(down)} has been down ${sinceText(down.downSince, status.at)}` : what;
    return (
      <li>
        <b>{fault}.</b> <Advice text={status.remedies[at] ?? ''} />
      </li>
    );
  });
  return (
    <Banner
      kind={isWritable ? 'poor' : 'bad'}
      title="Cluster is unhealthy"
      more={isWritable ? 'Writes are still accepted.' : 'Clients are receiving errors.'}
    >
      {stopped && <p class="writes fault">{stopped}.</p>}
      {warning}
      <ul>{lines.slice(0, FAULTS_SHOWN)}</ul>
      {lines.length > FAULTS_SHOWN && (
        <details>
          <summary>{lines.length - FAULTS_SHOWN} more</summary>
          <ul>{lines.slice(FAULTS_SHOWN)}</ul>
        </details>
      )}
    </Banner>
  );
}

function Banner(props: { kind: string; title: string; more?: ComponentChildren; children?: ComponentChildren }) {
  return (
    <section class={`verdict ${props.kind}`}>
      <h1 aria-live="polite">{props.title}</h1>
      <p>{props.more}</p>
      {props.children}
    </section>
  );
}

function summaryOf({ nodes, keys, views, site }: StatusReport): string {
  const sum = (field: 'commandsPerSecond' | 'clients'): number =>
    Object.values(views).reduce((total, view) => total + view[field], 0);
  const moves = nodes.some(({ toReceive, state }) => toReceive > 0 || state === 'leaving');
  return [
    countOf(nodes.length, 'node'),
    countOf(keys, 'key'),
    `${countText(sum('commandsPerSecond'))} commands per second`,
    ...(moves ? ['partitions are moving'] : []),
    ...(site?.links ?? []).flatMap(({ name, state }) =>
      state === 'catching-up' ? `the link to ${name} is catching up` : [],
    ),
  ].join(' · ');
}

/** Links to the consoles of other nodes, shown when this node stops responding. */
function OtherConsoles({ status: { nodes, views, askedId, at } }: { status: StatusReport }) {
  const others = nodes.filter(({ id }) => id !== askedId && (views[id]?.consolePort ?? 0) > 0).slice(0, FAULTS_SHOWN);
  return (
    <>
      Last updated at {timeText(at)}. {others.length > 0 && "Open another node's console:"}
      {others.map((node) => {
        const address = addressOf({ ...node, port: views[node.id]?.consolePort ?? 0 });
        return <a href={`//${address}/`}>{address}</a>;
      })}
    </>
  );
}
