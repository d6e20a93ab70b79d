/** Each keyspace's quorums, and how many node failures its writes tolerate. */
import type { ClusterStatus, KeyspaceStatus } from '../../monitoring/status/status-fields.js';
import { Card, type Column, countOf, Table } from './components.js';

export function Keyspaces({ status }: { status: ClusterStatus }) {
  const columns: Column<KeyspaceStatus>[] = [
    {
      title: 'keyspace',
      cell: ({ name, isLocal }) => (
        <>
          <bdi>{name}</bdi>
          {isLocal && (
            <span class="tag local" title="Not sent to other sites">
              link=no
            </span>
          )}
        </>
      ),
    },
    {
      title: 'N',
      cell: ({ n, configuredN }) =>
        n === configuredN ? n : <span class="held">{`${n} (${configuredN} configured)`}</span>,
    },
    { title: 'R', cell: ({ r }) => r },
    { title: 'W', cell: ({ w, writeZones }) => (writeZones > 1 ? `${w}, in ${writeZones} zones` : w) },
    { title: 'quorum', cell: ({ quorum }) => (quorum === 'primaries' ? 'primaries only' : quorum) },
    { title: 'writes', cell: (keyspace) => <Margin of={keyspace} status={status} /> },
  ];
  return (
    <Card title="Keyspaces" note="A key has N replicas. A read waits for R of them, and a write for W">
      <Table rows={status.keyspaces} columns={columns} />
    </Card>
  );
}

function Margin({ of, status: { nodes, partitions } }: { of: KeyspaceStatus; status: ClusterStatus }) {
  if (of.partitionsStopped > 0)
    return <span class="tag bad held">{`stopped in ${of.partitionsStopped} of ${partitions} partitions`}</span>;
  if (nodes.length === 1) return <span class="tag held">on a single node</span>;
  const failure = nodes.every(({ reachable }) => reachable) ? 'failure' : 'further failure';
  if (of.failuresTolerated === 0) return <span class="tag poor held">tolerate no {failure}</span>;
  return <span class="tag good held">tolerate {countOf(of.failuresTolerated, failure)}</span>;
}
