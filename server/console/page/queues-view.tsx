import { useState } from 'preact/hooks';
import type { NamedKey, Queue } from '../../monitoring/cluster/report-fields.js';
import { countText } from '../../monitoring/status/amounts.js';
import type { Group } from '../api-fields.js';
import { STREAMS_MAX, UNASKED_ELEMENTS_MAX } from '../limits.js';
import { ask, useAsked } from './ask.js';
import { Answered, Card, type Column, countOf, KeyLink, Name, Quiet, Silent, Table } from './parts.js';
import type { ViewProps } from './view-props.js';

const PAUSE_MS = 10_000;

const FIRST_PAUSE_MS = 3000;

const QUEUE_COLUMNS: readonly Column<Queue>[] = [
  { title: 'key', kind: 'bytes', cell: (key) => <KeyLink to={key} /> },
  { title: 'type', cell: ({ type }) => <span class="tag">{type}</span> },
  { title: 'length', kind: 'number', cell: ({ length }) => countText(length) },
  { title: 'clients waiting', kind: 'number', cell: ({ waiting }) => countText(waiting) },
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
  const queues = useAsked(
    () => ask('queues', {}),
    [],
    (report) => (report?.complete === false ? FIRST_PAUSE_MS : PAUSE_MS),
  );
  const streams = (queues.answer?.queues ?? []).filter(({ type }) => type === 'stream').slice(0, STREAMS_MAX);
  return (
    <>
      <Card title="Queues" note="the longest lists and streams, and all keys that clients wait for">
        <Answered asked={queues}>
          {(report) => (
            <>
              <Silent report={report} nodes={nodes} />
              {!report.complete && <Quiet>The nodes are still looking. This is what they have found so far.</Quiet>}
              <Table rows={report.queues} columns={QUEUE_COLUMNS} empty="No lists, no streams, and nobody waits." />
            </>
          )}
        </Answered>
      </Card>
      {streams.length > 0 && <Groups of={streams} />}
    </>
  );
}

export function Groups({ of }: { of: readonly (NamedKey & { readonly length: number })[] }) {
  const [areAllWanted, setAllWanted] = useState(false);
  const wanted = of.filter(({ length }) => areAllWanted || length <= UNASKED_ELEMENTS_MAX);
  // In an order that stays while their lengths change.
  const streams = wanted.map(({ db, key }) => ({ db, key })).sort((a, b) => a.db - b.db || (a.key < b.key ? -1 : 1));
  const groups = useAsked(() => ask('groups', { streams }), streams, PAUSE_MS);
  return (
    <Card title="Groups of consumers" note="pending: delivered, and not acknowledged">
      {wanted.length > 0 && (
        <Answered asked={groups}>{(rows) => <Table rows={rows} columns={GROUP_COLUMNS} empty="No groups." />}</Answered>
      )}
      {wanted.length < of.length && (
        <button type="button" onClick={() => setAllWanted(true)}>
          Read those of {countOf(of.length - wanted.length, 'long stream')}
        </button>
      )}
    </Card>
  );
}
