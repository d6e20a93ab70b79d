/** Transfers, hints and repairs. */
import type { ComponentChildren } from 'preact';
import { useRef } from 'preact/hooks';
import type { StatusReport } from '../../monitoring/cluster/status-report.js';
import { bytesText, durationText } from '../../monitoring/status/amounts.js';
import type { TransferStatus } from '../../monitoring/status/status-fields.js';
import { nameOf } from './nodes.js';
import { Advice, Bar, Card, countOf, NodeName, Quiet, timeText } from './parts.js';

export function UnderWay({ status }: { status: StatusReport }) {
  const { nodes, views, transfers } = status;
  const repaired = Object.values(views).reduce((sum, view) => sum + view.repaired, 0);
  const lately = useRise(repaired, status.at);
  const isBeginning = status.ring.moving.length > 0 && transfers.every((one) => one.partitionsDone === one.partitions);
  const name = (id: string) => <NodeName id={id} nodes={nodes} />;
  const lines: ComponentChildren[] = [
    ...transfers
      .filter(({ partitionsDone, partitions }) => partitionsDone < partitions)
      .map((transfer) => (
        <>
          {name(transfer.from)} → {name(transfer.to)} <Bar part={transfer.partitionsDone / transfer.partitions} />
          <div class="quiet">
            <Advice text={progressText(transfer)} />
          </div>
        </>
      )),
    ...nodes.flatMap(({ id, reachable, catchesUp, unsettled, awaits, state, held }) => {
      const hints = Object.values(views).flatMap((view) => view.hints.filter(({ node }) => node === id));
      const owed = hints.reduce((sum, { count }) => sum + count, 0);
      const awaited = awaits.map((other) => nameOf(other, nodes)).join(', ');
      return [
        owed > 0 && `${reachable ? 'is getting' : 'has missed'} ${countOf(owed, 'write')}, kept as hints`,
        catchesUp && 'compares its keys with the others, to find what it has missed',
        unsettled && `does not serve ${countOf(unsettled, 'partition')} yet${awaited && `: it waits for ${awaited}`}`,
        state === 'leaving' && `leaves, and still holds ${countOf(held, 'partition')}`,
      ].flatMap((what) =>
        what ? (
          <>
            {name(id)} {what}
          </>
        ) : (
          []
        ),
      );
    }),
    ...(isBeginning ? [`${countOf(status.ring.moving.length, 'partition')} will move`] : []),
    ...(lately > 0 ? [`Reads and comparisons have just repaired ${countOf(lately, 'key')}`] : []),
  ];
  return (
    <Card title="Under way" note={repaired > 0 && `${countOf(repaired, 'key')} repaired since the nodes started`}>
      {lines.length === 0 && <Quiet>No transfers, no hints (writes kept for a node that is away), no repairs.</Quiet>}
      <ul class="lines">
        {lines.map((line) => (
          <li>{line}</li>
        ))}
      </ul>
    </Card>
  );
}

/** By how much a count has risen since the previous report. */
function useRise(count: number, at: string): number {
  const last = useRef({ count, at, rise: 0 });
  if (last.current.at !== at) last.current = { count, at, rise: count - last.current.count };
  return last.current.rise;
}

function progressText(transfer: TransferStatus): string {
  const { partitionsDone, partitions, keys, bytesPerSecond, etaSeconds, waitsSince, to } = transfer;
  const done = `${partitionsDone} of ${partitions} partitions, ${countOf(keys, 'key')}`;
  if (waitsSince !== null) {
    return `${done}. It waits since ${timeText(waitsSince)}: start that node, or give it up with \`CLUSTER FORGET ${to}\``;
  }
  return `${done}, ${bytesText(bytesPerSecond)}/s${etaSeconds === null ? '' : `, ready in ${durationText(etaSeconds)}`}`;
}
