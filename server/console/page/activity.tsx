/** Shows transfers, hinted handoff and repairs in progress. */
import type { ComponentChildren } from 'preact';
import { useRef } from 'preact/hooks';
import type { StatusReport } from '../../monitoring/cluster/status-report.js';
import { bytesText, durationText } from '../../monitoring/status/format.js';
import type { TransferStatus } from '../../monitoring/status/status-fields.js';
import { Advice, Bar, Card, countOf, NodeName, Quiet, timeText } from './components.js';
import { nameOf } from './nodes.js';

export function Activity({ status }: { status: StatusReport }) {
  const { nodes, views, transfers } = status;
  const repaired = Object.values(views).reduce((sum, view) => sum + view.repaired, 0);
  const justRepaired = useIncrease(repaired, status.at);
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
    ...nodes.flatMap(({ id, reachable, readiness, catchesUp, unsettled, awaits, state, held }) => {
      const hints = Object.values(views).flatMap((view) => view.hints.filter(({ node }) => node === id));
      const hintCount = hints.reduce((sum, { count }) => sum + count, 0);
      const awaited = awaits.map((other) => nameOf(other, nodes)).join(', ');
      return [
        hintCount > 0 && `${reachable ? 'is receiving' : 'has missed'} ${countOf(hintCount, 'write')}, kept as hints`,
        catchesUp &&
          (readiness === 'refilling' ? 'is refilling its empty disk' : 'is catching up through anti-entropy'),
        unsettled &&
          `does not serve ${countOf(unsettled, 'partition')} yet${awaited && `: it is waiting for ${awaited}`}`,
        state === 'leaving' && `is leaving and still holds ${countOf(held, 'partition')}`,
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
    ...(justRepaired > 0 ? [`Read repair and anti-entropy just repaired ${countOf(justRepaired, 'key')}`] : []),
  ];
  return (
    <Card title="In progress" note={repaired > 0 && `${countOf(repaired, 'key')} repaired since the nodes started`}>
      {lines.length === 0 && <Quiet>No transfers, no hints (writes kept for a node that is down), no repairs.</Quiet>}
      <ul class="lines">
        {lines.map((line) => (
          <li>{line}</li>
        ))}
      </ul>
    </Card>
  );
}

/** Returns a counter's increase since the previous report. */
function useIncrease(count: number, at: string): number {
  const last = useRef({ count, at, rise: 0 });
  if (last.current.at !== at) last.current = { count, at, rise: count - last.current.count };
  return last.current.rise;
}

function progressText(transfer: TransferStatus): string {
  const { partitionsDone, partitions, keys, bytesPerSecond, etaSeconds, waitsSince, to } = transfer;
  const done = `${partitionsDone} of ${partitions} partitions, ${countOf(keys, 'key')}`;
  if (waitsSince !== null) {
    return `${done}. Stalled since ${timeText(waitsSince)}: start that node, or remove it with \`CLUSTER FORGET ${to}\``;
  }
  return `${done}, ${bytesText(bytesPerSecond)}/s${etaSeconds === null ? '' : `, done in ${durationText(etaSeconds)}`}`;
}
