/** Repairs keys that differ between two nodes, using ordinary PUTs and GETs. Received objects are always merged. */

import { mergeRow, readLocal } from '../../background/replica-calls.js';
import { Address, compareCursors, type KeyCursor } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { LOG } from '../../storage/replica/replica.js';
import { highestCounter, versionFingerprint } from '../../versioning/encoded.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import type { Peer } from '../../wire/peer.js';
import { getFrom, putTo } from '../../wire/peer-calls.js';
import type { ExchangeNode } from './exchange-node.js';
import type { LeafRow } from './leaf-page.js';
import { RECENT_MS } from './limits.js';

/** A key with different versions at two nodes, and how to repair it. */
export interface Difference extends KeyCursor {
  /**
   * `push` sends the local version. `pull` fetches and merges the peer's version, and sends the result back if it
   * differs. `both` pushes, then pulls any concurrent siblings.
   */
  readonly direction: 'push' | 'pull' | 'both';
  /** Length of the object that is moved. */
  readonly bytes: number;
}

/**
 * Compares two nodes' sorted rows of the same key range. The newer version is transferred, to avoid sending obsolete
 * values. Local versions younger than `recentMs` are skipped, because they may still be replicating.
 */
export function differences(
  ours: readonly LeafRow[],
  theirs: readonly LeafRow[],
  clock: Pick<HybridClock, 'ageMs'>,
  recentMs: number = RECENT_MS,
): Difference[] {
  const found: Difference[] = [];
  let i = 0;
  let j = 0;
  for (;;) {
    const own = ours[i];
    const their = theirs[j];
    if (own === undefined && their === undefined) return found;
    const order = own === undefined ? 1 : their === undefined ? -1 : compareCursors(own, their);
    if (order <= 0) i++;
    if (order >= 0) j++;
    const difference = differenceOf(order <= 0 ? own : undefined, order >= 0 ? their : undefined, clock, recentMs);
    if (difference !== undefined) found.push(difference);
  }
}

function differenceOf(
  own: LeafRow | undefined,
  their: LeafRow | undefined,
  clock: Pick<HybridClock, 'ageMs'>,
  recentMs: number,
): Difference | undefined {
  if (own === undefined) return their && { db: their.db, key: their.key, direction: 'pull', bytes: their.bytes };
  const { db, key } = own;
  if (own.fingerprint === their?.fingerprint || clock.ageMs(own.counter) < recentMs) return undefined;
  if (their === undefined) return { db, key, direction: 'push', bytes: own.bytes };
  if (own.counter > their.counter) return { db, key, direction: 'both', bytes: own.bytes };
  return { db, key, direction: 'pull', bytes: their.bytes };
}

/** The result of a repair. */
export type Repaired = 'pushed' | 'pulled' | 'nothing to do' | 'failed';

/** Repairs one key of a partition. Never rejects. */
export async function repair(
  node: ExchangeNode,
  peer: Peer,
  partition: Partition,
  { direction, db, key }: Difference,
): Promise<Repaired> {
  const address = new Address(partition, db, key);
  if (direction === 'pull') return pull(node, peer, address);
  const pushed = await push(node, peer, address);
  if (direction === 'push' || pushed !== 'pushed') return pushed;
  return (await pull(node, peer, address)) === 'failed' ? 'failed' : 'pushed';
}

async function push({ replica }: ExchangeNode, peer: Peer, address: Address): Promise<Repaired> {
  const held = await readLocal(replica, address);
  if (held === 'unreadable') return 'failed';
  if (held === null) return 'nothing to do';
  return (await putTo(peer, address, held, LOG)) ? 'pushed' : 'failed';
}

async function pull(node: ExchangeNode, peer: Peer, address: Address): Promise<Repaired> {
  const { replica, hybridClock } = node;
  const held = await readLocal(replica, address);
  // An unreadable local row may be corrupt, so fetch the peer's version to replace it.
  const object = await getFrom(peer, address, Buffer.isBuffer(held) ? versionFingerprint(held) : 0);
  if (object === 'same' || object === 'nothing') return 'nothing to do';
  if (typeof object === 'string') return 'failed';
  hybridClock.observe(highestCounter(object));
  if (!(await mergeRow(replica, address, object, LOG))) return 'failed';
  const now = await readLocal(replica, address);
  if (now === null || now === 'unreadable' || versionFingerprint(now) === versionFingerprint(object)) return 'pulled';
  return (await putTo(peer, address, now, LOG)) ? 'pulled' : 'failed';
}
