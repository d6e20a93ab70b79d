/** Fetches writes that went to a fallback instead of this node, without waiting for hinted handoff. */

import { mergeRow } from '../background/replica-calls.js';
import { chunksOf } from '../bytes/chunks.js';
import { isReachable } from '../placement/target.js';
import type { ReadDependencies } from '../quorum/dependencies.js';
import { mayBeReaped } from '../quorum/fallbacks.js';
import { placementOf } from '../quorum/key-placement.js';
import { canAcknowledge } from '../quorum/write-rule.js';
import type { Address } from '../ring/address.js';
import { BUFFER } from '../storage/replica/replica.js';
import { clockIn, type ObjectBytes, siblingsIn } from '../versioning/codec.js';
import { joinBytes } from '../versioning/encoded.js';
import { LARGE } from '../versioning/kinds.js';
import { hasSeen, joinClocks, type VersionVector } from '../versioning/object.js';
import type { Peer } from '../wire/peer.js';
import { type CallError, getFrom, type ReplicaResult } from '../wire/peer-calls.js';
import { MISSED_KEYS_CONCURRENCY } from './limits.js';
import { HELD, MISSED, queryCollection } from './summary-message.js';

/** The reachable primaries of a key, and the fallbacks that may have accepted writes for them. */
export function possibleHolders(node: ReadDependencies, address: Address): Peer[] {
  const { targets, n } = placementOf(node, address);
  const holders = mayBeAnywhere(node, address) ? targets : targets.slice(0, 2 * n);
  return holders.flatMap(({ peer }) => (peer?.reachable() === true ? [peer] : []));
}

/**
 * While a primary is down, any node that coordinates a write counts its own copy. With W = 1 that may be the only one.
 */
export function mayBeAnywhere(node: ReadDependencies, address: Address): boolean {
  const { w, sloppy } = node.keyspaces.ofRow(address);
  return sloppy && w === 1;
}

export interface HintedRows {
  count: number;
  /** This node could not store some of them, as when its disk is full. */
  areRefused: boolean;
}

/** Merges the element rows that a peer has hinted for this node, and adds them to `found`. */
export async function fetchHintedRows(
  node: ReadDependencies,
  peer: Peer,
  owner: Address,
  found: HintedRows,
): Promise<void> {
  for (let from = 0; ;) {
    const response = await queryCollection(peer, node, { kind: 'missed', owner, from }, MISSED);
    if (typeof response === 'string') return;
    const { next, rows } = response;
    const merges = rows.map(({ name, object }) => mergeRow(node.replica, owner.element(name), object, BUFFER));
    if ((await Promise.all(merges)).includes(false)) found.areRefused = true;
    found.count += rows.length;
    if (next === 0) return;
    from = next;
  }
}

/**
 * Whether no reachable primary is caught up, so that acknowledged rows may be only on fallbacks, even without hints.
 */
export function mayBeOnlyOnFallbacks(node: ReadDependencies, address: Address): boolean {
  const { targets, n } = placementOf(node, address);
  if (targets.length <= n || !node.keyspaces.ofRow(address).sloppy) return false;
  return !targets.slice(0, n).some((target) => isReachable(target) && node.leaders.isNodeCaughtUp(target));
}

/**
 * Merges the element rows of the reachable fallbacks. Resolves to false after a timeout, or if a row was not stored.
 */
export async function fetchFallbackRows(node: ReadDependencies, owner: Address): Promise<boolean> {
  const { targets, n } = placementOf(node, owner);
  const primaries = targets.slice(0, n).map(({ peer }) => peer);
  for (const peer of possibleHolders(node, owner).filter((holder) => !primaries.includes(holder))) {
    for (let from = ''; ;) {
      const rows = await queryCollection(peer, node, { kind: 'held', owner, from }, HELD);
      if (rows === 'timeout') return false;
      // Release 1.1.0 refuses the query, as does a node whose rows may predate purged deletions.
      if (typeof rows === 'string' || rows.length === 0) break;
      const merges = rows
        .filter(({ object }) => !mayBeReaped(node, object))
        .map(({ name, object }) => mergeRow(node.replica, owner.element(name), object, BUFFER));
      if ((await Promise.all(merges)).includes(false)) return false;
      from = `${rows[rows.length - 1].name}\0`;
    }
  }
  return true;
}

/** Whether an acknowledged write can be on none of the R replicas that a read asks. */
export function canReadMissWrites(node: ReadDependencies, address: Address): boolean {
  const { targets, n } = placementOf(node, address);
  const { r, w, sloppy } = node.keyspaces.ofRow(address);
  return r + w <= n || (sloppy && targets.length > n);
}

/** Joins the versions that all possible holders have of a row. Undefined if none has it. */
export async function readFromAll(node: ReadDependencies, address: Address): Promise<ObjectBytes | undefined> {
  return joinCopies(await askHolders(possibleHolders(node, address), address));
}

function askHolders(holders: readonly Peer[], address: Address): Promise<(ReplicaResult | CallError)[]> {
  return Promise.all(holders.map((peer) => getFrom(peer, address, 0)));
}

function joinCopies(copies: readonly (ReplicaResult | CallError)[]): ObjectBytes | undefined {
  const objects = copies.filter((copy) => Buffer.isBuffer(copy)) as ObjectBytes[];
  return objects.length === 0 ? undefined : objects.reduce((all, one) => joinBytes(all, one));
}

interface HeaderSearch {
  /** `unknown`: the nodes that do not answer could have acknowledged one. */
  readonly missed: 'found' | 'none' | 'unknown';
  /**
   * The key's clock. If the other nodes have no unseen version, it includes the dropped writers that they still list.
   */
  readonly clock: VersionVector;
}

/** Looks for a header that `keyClock` does not cover. */
export async function findMissedHeader(
  node: ReadDependencies,
  owner: Address,
  keyClock: VersionVector,
): Promise<HeaderSearch> {
  const unreachable = placementOf(node, owner).targets.filter(({ peer }) => peer?.reachable() === false);
  const holders = possibleHolders(node, owner);
  const copies = await askHolders(holders, owner);
  const joined = joinCopies(copies);
  const siblings = [joined, node.replica.peek(owner)].flatMap((copy) => (copy ? siblingsIn(copy) : []));
  const unseen = siblings.filter(({ dot }) => !hasSeen(keyClock, dot));
  const clock = joined === undefined || unseen.length > 0 ? keyClock : joinClocks(keyClock, clockIn(joined));
  if (unseen.some(({ kind }) => kind === LARGE)) return { missed: 'found', clock };
  const failed = holders.filter((_peer, at) =>
    ['unreachable', 'timeout', 'refused'].some((error) => copies[at] === error),
  );
  const isUnknown = canAcknowledge([...unreachable, ...failed], { w: node.keyspaces.ofRow(owner).w });
  return { missed: isUnknown ? 'unknown' : 'none', clock };
}

/** Like `readFromAll`, and stores the results. */
export async function fetchFromAll(node: ReadDependencies, rows: readonly Address[]): Promise<void> {
  const fetch = async (address: Address): Promise<void> => {
    const object = await readFromAll(node, address);
    if (object !== undefined) await mergeRow(node.replica, address, object, BUFFER);
  };
  for (const chunk of chunksOf(rows, MISSED_KEYS_CONCURRENCY)) await Promise.all(chunk.map(fetch));
}
