/**
 * The replicated state of the databases: each one's flush watermark, and the mapping from client-visible numbers to
 * stored databases. A merge takes the higher watermarks and the newer mapping, so updates can arrive in any order, any
 * number of times. Pure.
 */

import { DB_COUNT } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';

/** Maps the database numbers that clients use to the stored databases. Changed by `SWAPDB`. */
export interface DatabaseOrder {
  /** Hybrid time of the latest swap, or 0 if there was none. */
  readonly stamp: number;
  /** The node that ran the swap. The higher id wins if stamps are equal. */
  readonly node: NodeId;
  /** A permutation: the stored database for each client-visible number. */
  readonly stored: readonly number[];
}

export interface DatabaseState {
  /** For each stored database, the counter up to which writes are flushed, or 0 if it was never flushed. */
  readonly watermarks: readonly number[];
  readonly order: DatabaseOrder;
}

const STAMPS = 2 ** 48;
const DATABASES: readonly number[] = Array.from({ length: DB_COUNT }, (_, db) => db);

/** The state of a cluster without any flush or swap. */
export const UNTOUCHED: DatabaseState = {
  watermarks: DATABASES.map(() => 0),
  order: { stamp: 0, node: '00'.repeat(20) as NodeId, stored: DATABASES },
};

/** Joins two states. Commutative, associative, idempotent. Returns `a` itself if `b` has nothing new. */
export function joinStates(a: DatabaseState, b: DatabaseState): DatabaseState {
  const isHigher = b.watermarks.some((counter, db) => counter > watermarkOf(a, db));
  const isLater = compareOrders(b.order, a.order) > 0;
  if (!isHigher && !isLater) return a;
  return {
    watermarks: a.watermarks.map((counter, db) => Math.max(counter, watermarkOf(b, db))),
    order: isLater ? b.order : a.order,
  };
}

/** The state after these stored databases were flushed up to `counter`. */
export function flushed(state: DatabaseState, dbs: readonly number[], counter: number): DatabaseState {
  const watermarks = state.watermarks.map((before, db) => (dbs.includes(db) ? Math.max(before, counter) : before));
  return { ...state, watermarks };
}

/** Returns the state after swapping the databases with the client-visible numbers `a` and `b`. */
export function swapped(state: DatabaseState, a: number, b: number, stamp: number, node: NodeId): DatabaseState {
  const { stored } = state.order;
  const order = stored.map((db, number) =>
    number === a ? storedIn(stored, b) : number === b ? storedIn(stored, a) : db,
  );
  return { ...state, order: { stamp, node, stored: order } };
}

export function watermarkOf({ watermarks }: DatabaseState, db: number): number {
  return watermarks[db] ?? 0;
}

/**
 * The latest flush that is known to have emptied the database with the client-visible number 0. Before the last swap,
 * that number may have meant any stored database, so only a flush of all of them counts.
 */
export function firstFlushedUpTo(state: DatabaseState): number {
  const upTo = watermarkOf(state, storedIn(state.order.stored, 0));
  return upTo > state.order.stamp ? upTo : Math.min(...state.watermarks);
}

/** The highest hybrid time in the state. */
export function highestStamp({ watermarks, order }: DatabaseState): number {
  return Math.max(order.stamp, ...watermarks);
}

/** A checksum of the state. Different states rarely collide. */
export function stampOf({ watermarks, order }: DatabaseState): number {
  return watermarks.reduce((sum, counter) => (sum + counter) % STAMPS, order.stamp % STAMPS);
}

function storedIn(stored: readonly number[], number: number): number {
  return stored[number] ?? number;
}

/** Positive if `a` is the later one. */
function compareOrders(a: DatabaseOrder, b: DatabaseOrder): number {
  if (a.stamp !== b.stamp) return a.stamp - b.stamp;
  if (a.node !== b.node) return a.node < b.node ? -1 : 1;
  return 0;
}
