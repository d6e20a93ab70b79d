/** Makes two nodes equal for some keys, with ordinary PUTs and GETs. Whatever they carry is merged. */

import { mergeRow, readHeld } from '../../background/replica-calls.js';
import { Address, compareMarks, type KeyMark } from '../../ring/address.js';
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
export interface Difference extends KeyMark {
  /**
   * `push`: our version is sent. `pull`: theirs is fetched and merged, and the result is sent back if it differs from
   * theirs. `both`: ours is sent, and what they had beside it is fetched.
   */
  readonly way: 'push' | 'pull' | 'both';
  /** Length of the object that is moved. */
  readonly bytes: number;
}

/**
 * The differences between the rows of two nodes for the same range of keys, both in order. The newer version is moved,
 * so that no value travels in vain. Writes that arrived here within the last `recentMs` are left out, because they may
 * still be under way to the other node.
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
    const order = own === undefined ? 1 : their === undefined ? -1 : compareMarks(own, their);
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
  if (own === undefined) return their && { db: their.db, key: their.key, way: 'pull', bytes: their.bytes };
  const { db, key } = own;
  if (own.fingerprint === their?.fingerprint || clock.ageMs(own.counter) < recentMs) return undefined;
  if (their === undefined) return { db, key, way: 'push', bytes: own.bytes };
  if (own.counter > their.counter) return { db, key, way: 'both', bytes: own.bytes };
  return { db, key, way: 'pull', bytes: their.bytes };
}

/** The result of a repair. */
export type Repaired = 'pushed' | 'pulled' | 'nothing to do' | 'failed';

/** Repairs one key of a partition. Never rejects. */
export async function repair(
  node: ExchangeNode,
  peer: Peer,
  partition: Partition,
  { way, db, key }: Difference,
): Promise<Repaired> {
  const address = new Address(partition, db, key);
  if (way === 'pull') return pull(node, peer, address);
  const pushed = await push(node, peer, address);
  if (way === 'push' || pushed !== 'pushed') return pushed;
  return (await pull(node, peer, address)) === 'failed' ? 'failed' : 'pushed';
}

async function push({ replica }: ExchangeNode, peer: Peer, address: Address): Promise<Repaired> {
  const held = await readHeld(replica, address);
  if (held === 'unreadable') return 'failed';
  if (held === null) return 'nothing to do';
  return (await putTo(peer, address, held, LOG)) ? 'pushed' : 'failed';
}

async function pull(node: ExchangeNode, peer: Peer, address: Address): Promise<Repaired> {
  const { replica, hybridClock } = node;
  const held = await readHeld(replica, address);
  // What can't be read here may be damaged: then theirs takes its place.
  const object = await getFrom(peer, address, Buffer.isBuffer(held) ? versionFingerprint(held) : 0);
  if (object === 'same' || object === 'nothing') return 'nothing to do';
  if (typeof object === 'string') return 'failed';
  hybridClock.observe(highestCounter(object));
  if (!(await mergeRow(replica, address, object, LOG))) return 'failed';
  const now = await readHeld(replica, address);
  if (now === null || now === 'unreadable' || versionFingerprint(now) === versionFingerprint(object)) return 'pulled';
  return (await putTo(peer, address, now, LOG)) ? 'pulled' : 'failed';
}
