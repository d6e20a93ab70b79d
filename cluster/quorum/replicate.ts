/**
 * HOT PATH. Writes one or many rows to their replicas.
 *
 * Rows whose replicas are the same nodes, and that have the same settings, are a *group*. A group is one write
 * (`quorum-write.ts`): one frame to each node, which applies all of its rows or none, in memory and on its disk.
 */

import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import type { Address } from '../ring/address.js';
import { whenKnown } from '../storage/replica/when-known.js';
import type { WriteDependencies } from './dependencies.js';
import { GROUP_BYTES_MAX } from './limits.js';
import { afterAll } from './outcome.js';
import { QuorumWrite } from './quorum-write.js';
import { tryWriteRemotely } from './remote-write.js';
import { addValueBytes, type Policy, type ReplicateDone, type RowPut } from './row-put.js';

/**
 * Writes rows, each group in one step. Keys that are not in memory are loaded first. Calls `done` once all rows are
 * written or have failed, with the first failure. That may be during this call.
 */
export function replicate(node: WriteDependencies, rows: readonly RowPut[], policy: Policy, done: ReplicateDone): void {
  if (rows.length === 1) {
    const { address } = rows[0];
    const keyspace = node.keyspaces.ofRow(address);
    const placement = node.routes.placement(address.partition, keyspace.n);
    const write = new QuorumWrite(node, rows, keyspace, placement, policy, done);
    if (!write.start()) write.startWhenLoaded();
  } else if (!replicateLoaded(node, rows, policy, done)) replicateWhenLoaded(node, rows, policy, done);
}

/** Like `replicate`, but returns false without side effects unless all keys are in memory. */
export function replicateLoaded(
  node: WriteDependencies,
  rows: readonly RowPut[],
  policy: Policy,
  done: ReplicateDone,
): boolean {
  const groups = groupsOf(node, rows);
  if (rows.length === 1 || (groups.length === 1 && groups[0].isOneWrite)) return groups[0].start(node, policy, done);
  if (rows.some(({ address }) => node.replica.peek(address) === undefined)) return false;
  const ended = afterAll(groups.length, (failure) => done(failure, []));
  for (const group of groups) {
    const separately = (end: ReplicateDone): void => replicateSeparately(node, group.rows, policy, end);
    const hasStarted = group.isOneWrite
      ? group.start(node, policy, ended)
      : tryWriteRemotely(group, policy, ended, separately);
    if (!hasStarted) separately(ended);
  }
  if (rows.length === 0) done(undefined, []);
  return true;
}

/** As `replicate`, but each row is a write of its own. */
export function replicateSeparately(
  node: WriteDependencies,
  rows: readonly RowPut[],
  policy: Policy,
  done: ReplicateDone,
): void {
  const ended = afterAll(rows.length, (failure) => done(failure, []));
  for (const row of rows) replicate(node, [row], policy, ended);
}

/** Whether the rows would be replicated as a single atomic write. */
export function formOneWrite(node: WriteDependencies, rows: readonly RowPut[]): boolean {
  const [group, ...others] = groupsOf(node, rows);
  return others.length === 0 && (rows.length === 1 || group?.isOneWrite === true);
}

function replicateWhenLoaded(
  node: WriteDependencies,
  rows: readonly RowPut[],
  policy: Policy,
  done: ReplicateDone,
): void {
  const { replica, writes } = node;
  const bytes = rows.reduce((sum, row) => sum + bytesOf(row), 0);
  writes.begin(bytes);
  const addresses = rows.map(({ address }) => address);
  whenKnown(replica, addresses, (failure) => {
    writes.end(bytes);
    if (failure !== undefined || !replicateLoaded(node, rows, policy, done))
      replicateSeparately(node, rows, policy, done);
  });
}

function bytesOf(row: RowPut): number {
  return addValueBytes(row.address.key.length, row);
}

/** Rows that are replicated together in one quorum write. */
class Group {
  readonly rows: RowPut[] = [];
  #bytes = 0;

  constructor(
    readonly keyspace: KeyspaceRow,
    readonly placement: Placement,
    private readonly rowsMax: number,
  ) {}

  add(row: RowPut, bytes: number): void {
    this.rows.push(row);
    this.#bytes += bytes;
  }

  /** Whether a row with this many bytes may be added. */
  accepts({ w, writeZones, sloppy, durability }: KeyspaceRow, { group }: Placement, bytes: number): boolean {
    const { keyspace, placement } = this;
    if (group !== placement.group || this.rows.length >= this.rowsMax) return false;
    if (this.#bytes + bytes > GROUP_BYTES_MAX || writeZones !== keyspace.writeZones) return false;
    return w === keyspace.w && sloppy === keyspace.sloppy && durability === keyspace.durability;
  }

  get isOneWrite(): boolean {
    return this.placement.isPrimary && this.rows.length > 1;
  }

  start(node: WriteDependencies, policy: Policy, done: ReplicateDone): boolean {
    return new QuorumWrite(node, this.rows, this.keyspace, this.placement, policy, done).start();
  }
}

/** Splits rows into groups. If any address occurs twice, each row is written separately, in order. */
function groupsOf(node: WriteDependencies, rows: readonly RowPut[]): Group[] {
  const groups: Group[] = [];
  const isUngrouped = hasDuplicates(rows);
  let group: Group | undefined;
  for (const row of rows) {
    const keyspace = node.keyspaces.ofRow(row.address);
    const placement = node.routes.placement(row.address.partition, keyspace.n);
    const bytes = bytesOf(row);
    // A row usually belongs to the same group as the previous row.
    if (isUngrouped) group = undefined;
    else if (group?.accepts(keyspace, placement, bytes) !== true) {
      group = groups.find((each) => each.accepts(keyspace, placement, bytes));
    }
    if (group === undefined) {
      group = new Group(keyspace, placement, node.thresholds.groupRowsMax);
      groups.push(group);
    }
    group.add(row, bytes);
  }
  return groups;
}

/** Up to this many rows are compared pairwise, which is faster than a set. */
const COMPARED_ROWS_MAX = 16;

function hasDuplicates(rows: readonly RowPut[]): boolean {
  if (rows.length > COMPARED_ROWS_MAX) {
    // Compare keys first: they usually differ, and `name` has to build a string.
    if (new Set(rows.map(({ address }) => address.key)).size === rows.length) return false;
    return new Set(rows.map(({ address }) => address.name)).size < rows.length;
  }
  for (let at = 1; at < rows.length; at++) {
    const { address } = rows[at];
    for (let before = 0; before < at; before++) if (isSame(rows[before].address, address)) return true;
  }
  return false;
}

function isSame(one: Address, other: Address): boolean {
  return one.partition === other.partition && one.db === other.db && one.key === other.key;
}
