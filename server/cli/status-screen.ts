/** Renders the text output of `cartwheel status`. */

import {
  bytesText,
  countText,
  durationText,
  lagText,
  latencyText,
  progressBar,
  secondsBetween,
} from '../monitoring/status/format.js';
import { placementHints } from '../monitoring/status/placement-hints.js';
import { placementText } from '../monitoring/status/placement-text.js';
import { slowWarnings } from '../monitoring/status/slow-warnings.js';
import type {
  ClusterStatus,
  DifferingKeyspace,
  DifferingUser,
  NodeStatus,
  TransferStatus,
} from '../monitoring/status/status-fields.js';
import { writeWarnings } from '../monitoring/status/write-warnings.js';

const BAR_WIDTH = 20;
const NONE = '-';

/** A column of the node table. Numbers are right-aligned. */
interface Column {
  readonly title: string;
  readonly isNumber?: true;
  /** The column is hidden if every cell has this value. */
  readonly hideIfAll?: string;
  readonly cell: (node: NodeStatus) => string;
}

const PROGRAM: Column = { title: 'version', cell: ({ program }) => program ?? NONE };

const COLUMNS: readonly Column[] = [
  { title: 'zone', hideIfAll: NONE, cell: ({ zone }) => zone || NONE },
  { title: 'machine', hideIfAll: NONE, cell: ({ machine, host }) => (machine === host ? NONE : machine) },
  { title: 'weight', isNumber: true, hideIfAll: '1', cell: ({ weight }) => String(weight) },
  { title: 'share', isNumber: true, cell: ({ share }) => `${(share * 100).toFixed(1)} %` },
  { title: 'state', cell: stateText },
  { title: 'link', cell: linkText },
  { title: 'keys', isNumber: true, cell: ({ keys }) => (keys === null ? NONE : countText(keys)) },
  { title: 'hints', isNumber: true, cell: ({ hints }) => (hints === null ? NONE : countText(hints)) },
  { title: 'get p99.9', isNumber: true, cell: ({ getP999Us }) => (getP999Us === null ? NONE : latencyText(getP999Us)) },
  { title: 'put p99.9', isNumber: true, cell: ({ putP999Us }) => (putP999Us === null ? NONE : latencyText(putP999Us)) },
  { title: 'clock', hideIfAll: NONE, cell: ({ clock }) => (clock === null || clock === 'right' ? NONE : clock) },
];

/** Returns the output lines, without line terminators. */
export function screenLines(status: ClusterStatus): string[] {
  return [
    ...verdictLines(status),
    headline(status),
    '',
    ...nodeLines(status),
    ...section('placement', status.nodes.length > 1 ? [placementText(status)] : []),
    ...section('down', downLines(status)),
    ...section('linked sites', siteLines(status)),
    ...section('transfers', transferLines(status)),
    ...section('waiting for nodes that are down', waitingLines(status)),
    ...section('not served yet', unvalidatedLines(status)),
    ...section('keys that are stored apart', placementHints(status)),
    ...section(
      'keyspaces that differ',
      status.differingKeyspaces.flatMap((row) => keyspaceLines(row, status)),
    ),
    ...section(
      'users that differ',
      status.differingUsers.flatMap((row) => userLines(row, status)),
    ),
  ];
}

/** Returns the health summary, which shows whether the operator needs to act. */
function verdictLines(status: ClusterStatus): string[] {
  const { stopped, atRisk, onOneMachine } = writeWarnings(status);
  const warnings = [stopped, atRisk, onOneMachine, ...slowWarnings(status)].flatMap((text) =>
    text === undefined ? [] : `WARNING: ${text}`,
  );
  if (status.faults.length > 0) return [`UNHEALTHY: ${status.faults.join('; ')}`, ...warnings];
  return stopped === undefined ? ['healthy', ...warnings] : warnings;
}

function headline({
  asked,
  askedState,
  state,
  nodes,
  partitions,
  keys,
  events,
  agreed,
  transfers,
}: ClusterStatus): string {
  const leaving = nodes.filter((node) => node.state === 'leaving').length;
  const moving = transfers.filter((transfer) => transfer.partitionsDone < transfer.partitions).length;
  const isStable = nodes.every((node) => node.state === 'member' && node.toReceive + node.toHandOver === 0);
  const answering = nodes.filter((node) => node.answered).length;
  // Report hinted handoff only if all nodes are reachable, since hints for a down node can't be delivered yet.
  const isHandingOff = nodes.every((node) => node.reachable) && nodes.some((node) => (node.hints ?? 0) > 0);
  const parts = [
    `${countOf(nodes.length - leaving, 'node')}${leaving > 0 ? ` and ${leaving} leaving` : ''}`,
    countOf(partitions, 'partition'),
    `${countOf(keys, 'key')}${answering < nodes.length ? ` on ${countOf(answering, 'responding node')}` : ''}`,
    moving > 0 ? `${countOf(moving, 'transfer')} in progress` : activityText(isStable, isHandingOff),
    ...(events > 0 ? [agreed ? 'membership agreed' : 'membership change still spreading'] : []),
    ...(state === 'ok' ? [] : [`state ${state.toUpperCase()}: too few nodes to write`]),
  ];
  return `cluster as ${asked}${askedState === 'member' ? '' : ` (${askedState})`} sees it: ${parts.join(', ')}`;
}

function activityText(isStable: boolean, isHandingOff: boolean): string {
  if (!isStable) return 'rebalancing';
  return isHandingOff ? 'hinted handoff in progress' : 'no transfers';
}

function countOf(count: number, what: string): string {
  return `${countText(count)} ${what}${count === 1 ? '' : 's'}`;
}

function stateText({ state, readiness, held, toReceive, toHandOver }: NodeStatus): string {
  if (state === 'leaving') return `leaving, ${held} left`;
  if (readiness === 'refilling') return `refilling, ${toReceive} left`;
  if (toReceive > 0) return `receiving ${toReceive}`;
  return toHandOver > 0 ? `${state}, ${toHandOver} to release` : state;
}

function linkText({ reachable, answered, catchesUp }: NodeStatus): string {
  if (!reachable) return 'DOWN';
  if (!answered) return 'up, silent';
  return catchesUp === true ? 'up, catching up' : 'up';
}

function nodeLines({ nodes, askedId }: ClusterStatus): string[] {
  const all: readonly Column[] = [
    { title: 'node', cell: (node) => `${addressOf(node)}${node.id === askedId ? ' *' : ''}` },
    ...COLUMNS,
    // Show the version column only if the nodes run different versions.
    ...(new Set(nodes.flatMap(({ program }) => program ?? [])).size > 1 ? [PROGRAM] : []),
  ];
  const columns = all.filter(
    ({ hideIfAll, cell }) => hideIfAll === undefined || nodes.some((node) => cell(node) !== hideIfAll),
  );
  const rows = [columns.map(({ title }) => title), ...nodes.map((node) => columns.map(({ cell }) => cell(node)))];
  const widths = columns.map((_, at) => Math.max(...rows.map((row) => row[at]?.length ?? 0)));
  return rows.map((row) => {
    const cells = row.map((cell, at) => {
      const width = widths[at] ?? 0;
      return columns[at]?.isNumber === true ? cell.padStart(width) : cell.padEnd(width);
    });
    return `  ${cells.join('  ')}`.trimEnd();
  });
}

function addressOf({ host, port }: Pick<NodeStatus, 'host' | 'port'>): string {
  return `${host}:${port}`;
}

function downLines({ nodes, at }: ClusterStatus): string[] {
  return nodes.flatMap((node) =>
    node.downSince === null
      ? []
      : `${addressOf(node)} since ${node.downSince} (${durationText(secondsBetween(node.downSince, at))})`,
  );
}

function siteLines({ site }: ClusterStatus): string[] {
  return (site?.links ?? []).map(
    ({ name, state, lagOutMs, lagInMs }) => `${name}: ${state}, lag out ${lagText(lagOutMs)}, in ${lagText(lagInMs)}`,
  );
}

function transferLines({ nodes, transfers }: ClusterStatus): string[] {
  const addresses = new Map(nodes.map((node) => [node.id, addressOf(node)]));
  const named = transfers.map((transfer) => ({
    transfer,
    route: `${addresses.get(transfer.from) ?? transfer.from} → ${addresses.get(transfer.to) ?? transfer.to}`,
  }));
  const width = Math.max(0, ...named.map(({ route }) => route.length));
  return named.map(({ transfer, route }) => `${route.padEnd(width)}  ${progressText(transfer)}`);
}

/** Returns a line, including the remedy, for each transfer that is blocked by a down node. */
function waitingLines({ nodes, transfers }: ClusterStatus): string[] {
  const addresses = new Map(nodes.map((node) => [node.id, addressOf(node)]));
  return transfers.flatMap(({ from, to, waitsSince }): string[] => {
    if (waitsSince === null) return [];
    const [waiting, down] = [from, to].map((id) => addresses.get(id) ?? id);
    return [
      `${waiting} has been waiting for ${down} since ${waitsSince}: restart it, or remove it: CLUSTER FORGET ${to}`,
    ];
  });
}

/** Returns a line for each node that must still validate partitions after long downtime. */
function unvalidatedLines({ nodes }: ClusterStatus): string[] {
  const addresses = new Map(nodes.map((node) => [node.id, addressOf(node)]));
  return nodes.flatMap((node): string[] => {
    if (!node.unsettled) return [];
    const awaited = node.awaits.map((id) => addresses.get(id) ?? id).join(', ');
    const reason =
      awaited === '' ? 'copies them from others' : `was down for a long time, and is waiting for ${awaited}`;
    return [`${countOf(node.unsettled, 'partition')} of ${addressOf(node)}: it ${reason}`];
  });
}

function progressText({ partitionsDone, partitions, keys, bytes, bytesPerSecond, etaSeconds }: TransferStatus): string {
  const done = partitions === 0 ? 1 : partitionsDone / partitions;
  const percent = `${Math.floor(done * 100)} %`.padStart(5);
  const parts = [`${partitionsDone}/${partitions} partitions`, countOf(keys, 'key'), bytesText(bytes)];
  if (done < 1) parts.push(`${bytesText(bytesPerSecond)}/s`);
  if (done < 1 && etaSeconds !== null) parts.push(`ready in ${durationText(etaSeconds)}`);
  return `${progressBar(done, BAR_WIDTH)} ${percent}  ${done < 1 ? parts.join(', ') : `${parts.join(', ')}, done`}`;
}

function keyspaceLines({ name, variants }: DifferingKeyspace, { nodes }: ClusterStatus): string[] {
  const addresses = new Map(nodes.map((node) => [node.id, addressOf(node)]));
  return variants.map(({ settings, nodes: ids }) => {
    const where = ids.map((id) => addresses.get(id) ?? id).join(', ');
    return `${name}: ${settings ?? 'not there'} on ${where}`;
  });
}

function userLines({ name, variants }: DifferingUser, { nodes }: ClusterStatus): string[] {
  const addresses = new Map(nodes.map((node) => [node.id, addressOf(node)]));
  const hasConflict = variants.filter(({ isThere }) => isThere).length > 1;
  return variants.map(({ isThere, nodes: ids }) => {
    const where = ids.map((id) => addresses.get(id) ?? id).join(', ');
    return `${name}: ${isThere ? (hasConflict ? 'other passwords or rights' : 'there') : 'not there'} on ${where}`;
  });
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  ${line}`)];
}
