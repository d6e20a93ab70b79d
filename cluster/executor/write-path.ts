/** HOT PATH. Chooses how the rows of a non-strict batch reach other nodes. `README.md` has the table. */
import type { Failure } from '../failure.js';
import { type BatchContent, readBytes, rowBytes } from '../quorum/batches/batch-message.js';
import { type BatchRoute, isQuorumAlone, routeOf } from '../quorum/batches/batch-route.js';
import { missingWriters } from '../quorum/key-placement.js';
import type { Batch } from './batch.js';
import type { CommitChecks } from './commit-checks.js';
import type { CommitRows } from './commit-rows.js';

export type WritePath =
  | { readonly kind: 'record' | 'large record'; readonly route: BatchRoute; readonly content: BatchContent }
  /** `verify`: a replica must first confirm what the batch has read. */
  | { readonly kind: 'no witness' | 'verify' }
  | { readonly kind: 'no quorum'; readonly failure: Failure };

export function writePathOf(batch: Batch, rows: CommitRows, checks: CommitChecks): WritePath {
  const { quorum } = batch.deps;
  const sets = rows.replicaSets();
  for (const { keyspace, placement } of sets) {
    const failure = missingWriters(placement, keyspace);
    if (failure !== undefined) return { kind: 'no quorum', failure };
  }
  const route = routeOf(quorum, sets, checks.admits, batch.remoteLeaders);
  if (needsNoWitness(batch, rows, route)) return { kind: 'no witness' };
  if (batch.unverified.length > quorum.thresholds.batchRowsMax) return { kind: 'verify' };
  const content = checks.contentWith(rows.rows, rows.storage);
  const isOneMessage = rows.areFew && fitsOneMessage(batch, content);
  if (content.isChecked && !(isOneMessage && checks.canBeChecked(route))) return { kind: 'verify' };
  // Without a witness, only the intent log can make several rows atomic.
  const isLogged = route.peers.length === 0 && isQuorumAlone(route) && content.rows.length > 1;
  return { kind: isOneMessage && !isLogged ? 'record' : 'large record', route, content };
}

/**
 * Whether a record's keys stay locked until W replicas have every row. A client that pops a transaction's element, or
 * takes the lock that it deleted, must find its other writes. With one leader and one replica set, the later job's
 * messages follow the record on the same links.
 */
export function keepsLocks({ deps, remote }: Batch, { rows }: CommitRows, { sets }: BatchRoute): boolean {
  if (!deps.batches.features.has('ordering') || (remote === undefined && sets.length === 1)) return false;
  const { name } = rows[0].address.owner;
  return rows.some(({ address }) => address.owner.name !== name);
}

/** With W = 1 a leader need not wait for another node, if every replica stores each job's rows in one step. */
function needsNoWitness({ deps, remote, unverified }: Batch, all: CommitRows, route: BatchRoute): boolean {
  if (remote !== undefined || unverified.length > 0 || !all.areFew || !isQuorumAlone(route)) return false;
  const { replica, thresholds } = deps.quorum;
  const { rows } = all;
  // A leader without disk space keeps its locks while the other replicas store the rows.
  if (replica.health.isDiskShort && route.peers.length > 0) return false;
  if (!all.isAtomic || rows.length === 1) return true;
  const bytes = rows.reduce((sum, row) => sum + rowBytes(row), 0);
  const isOnePut = rows.length <= thresholds.groupRowsMax && bytes <= thresholds.batchBytesMax;
  return isOnePut && route.sets.length === 1 && route.sets[0].placement.isPrimary;
}

/** Unchanged rows travel as short patches. They must still fit a frame, because a witness may lack them. */
function fitsOneMessage({ deps }: Batch, content: BatchContent): boolean {
  const { sizes, thresholds } = deps.quorum;
  let bytes = bytesOf(content);
  if (bytes > thresholds.batchBytesMax && bytes <= sizes.objectBytesMax && deps.batches.features.has('patches'))
    for (const { base, object } of content.rows) if (base === object) bytes -= object.length;
  return bytes <= thresholds.batchBytesMax;
}

function bytesOf({ rows, reads, receipts }: BatchContent): number {
  let bytes = 0;
  for (const row of rows) bytes += rowBytes(row);
  for (const key of reads) bytes += readBytes(key);
  for (const list of receipts) bytes += list.bytes.length;
  return bytes;
}
