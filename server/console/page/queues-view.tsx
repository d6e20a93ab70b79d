import { useState } from 'preact/hooks';
import type { NamedKey, Queue } from '../../monitoring/cluster/report-fields.js';
import { countText } from '../../monitoring/status/format.js';
import type { Group } from '../api-types.js';
import { AUTOLOAD_ELEMENTS_MAX, STREAMS_MAX } from '../limits.js';
import { callApi, useQuery } from './api-client.js';
import { Card, type Column, countOf, KeyLink, MissingNodes, Name, QueryResult, Quiet, Table } from './components.js';
import type { ViewProps } from './view-props.js';

const POLL_MS = 10_000;

const INITIAL_POLL_MS = 3000;

const QUEUE_COLUMNS: readonly Column<Queue>[] = [
  { title: 'key', kind: 'bytes', cell: (key) => <KeyLink to={key} /> },
  { title: 'type', cell: ({ type }) => <span class="tag">{type}</span> },
  { title: 'length', kind: 'number', cell: ({ length }) => countText(length) },
  { title: 'blocked clients', kind: 'number', cell: ({ waiting }) => countText(waiting) },
];

const GROUP_COLUMNS: readonly Column<Group>[] = [
  { title: 'stream', kind: 'bytes', cell: (key) => <KeyLink to={key} /> },
  { title: 'group', kind: 'bytes', cell: ({ name }) => <Name of={name} /> },
  { title: 'pending', kind: 'number', cell: ({ pending }) => countText(pending) },
  { title: 'not delivered', kind: 'number', cell: ({ lag }) => (lag === null ? '?' : countText(lag)) },
  { title: 'consumers', kind: 'number', cell: ({ consumers }) => countText(consumers) },
  { title: 'oldest pending', kind: 'number', cell: ({ oldestPending }) => oldestPending ?? '–' },
];

export function QueuesView({ nodes }: ViewProps) {
  const queues = useQuery(
    () => callApi('queues', {}),
    [],
    (report) => (report?.complete === false ? INITIAL_POLL_MS : POLL_MS),
  );
  const streams = (queues.data?.queues ?? []).filter(({ type }) => type === 'stream').slice(0, STREAMS_MAX);
  return (
    <>
      <Card title="Queues" note="the longest lists and streams, and keys with blocked clients">
        <QueryResult query={queues}>
          {(report) => (
            <>
              <MissingNodes report={report} nodes={nodes} />
              {!report.complete && <Quiet>The scan is still running. These results are partial.</Quiet>}
              <Table rows={report.queues} columns={QUEUE_COLUMNS} empty="No lists, streams or blocked clients." />
            </>
          )}
        </QueryResult>
      </Card>
      {streams.length > 0 && <Groups of={streams} />}
    </>
  );
}

export function Groups({ of }: { of: readonly (NamedKey & { readonly length: number })[] }) {
  const [areAllWanted, setAllWanted] = useState(false);
  const wanted = of.filter(({ length }) => areAllWanted || length <= AUTOLOAD_ELEMENTS_MAX);
  // Sort by key, so that the query's inputs stay the same when stream lengths change.
  const streams = wanted.map(({ db, key }) => ({ db, key })).sort((a, b) => a.db - b.db || (a.key < b.key ? -1 : 1));
  const groups = useQuery(() => callApi('groups', { streams }), streams, POLL_MS);
  return (
    <Card title="Consumer groups" note="pending: delivered but not acknowledged">
      {wanted.length > 0 && (
        <QueryResult query={groups}>
          {(rows) => <Table rows={rows} columns={GROUP_COLUMNS} empty="No groups." />}
        </QueryResult>
      )}
      {wanted.length < of.length && (
        <button type="button" onClick={() => setAllWanted(true)}>
          Load the groups of {countOf(of.length - wanted.length, 'large stream')}
        </button>
      )}
    </Card>
  );
}
