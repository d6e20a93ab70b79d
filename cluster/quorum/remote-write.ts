/**
 * Writes decided rows of which this node is no replica straight to their primaries. A `QuorumWrite` would also store
 * each row here, with a hint, and hand it off later.
 */

import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import { FSYNC } from '../storage/replica/replica.js';
import type { PutHandler } from '../wire/peer.js';
import { durabilityPlan } from './durability.js';
import { PUT_STORED } from './put-status.js';
import type { Policy, ReplicateDone, RowPut } from './row-put.js';

interface RowGroupWrite {
  readonly keyspace: KeyspaceRow;
  readonly placement: Placement;
  readonly rows: readonly RowPut[];
}

/**
 * Returns false, without side effects, unless all primaries are other nodes and reachable, and any W of them will do.
 * If one fails, `writeWithHints` takes over. Calls `done` once.
 */
export function tryWriteRemotely(
  { keyspace, placement, rows }: RowGroupWrite,
  policy: Policy,
  done: ReplicateDone,
  writeWithHints: (done: ReplicateDone) => void,
): boolean {
  const { targets, n, written, isOwn } = placement;
  if (policy.mustReplicate !== true || isOwn || written !== n) return false;
  const peers = targets.slice(0, n).flatMap(({ peer }) => (peer?.reachable() === true ? peer : []));
  const objects = rows.flatMap(({ final }) => (final === undefined ? [] : [final]));
  if (peers.length < n || objects.length < rows.length || keyspace.writeZones !== undefined) return false;
  if ((placement.sharedMachines?.ofPrimaries ?? n) < n) return false;
  let [missing, isDone, hasFailed] = [Math.min(keyspace.w, n), false, false];
  const end: ReplicateDone = (failure) => {
    if (isDone) return;
    isDone = true;
    done(failure, []);
  };
  const failed = (): void => {
    if (hasFailed) return;
    hasFailed = true;
    writeWithHints(end);
  };
  const putReplied: PutHandler['putReplied'] = (_peer, status) => {
    if (status !== PUT_STORED) failed();
    else if (--missing === 0) end(undefined, []);
  };
  const { remote, localRequired } = durabilityPlan(keyspace, policy.bulkDurability);
  const group = { addresses: rows.map(({ address }) => address), objects, isAtomic: policy.isSeparable !== true };
  for (const peer of peers) peer.putTogether({ putReplied, failed }, undefined, group, localRequired ? FSYNC : remote);
  return true;
}
