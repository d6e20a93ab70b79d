/**
 * How a collection becomes large: each element gets a row, and then the key another head.
 *
 * All rows have the dot of the write that has made the collection too long. Whoever sees the small collection after that has seen the rows
 * too. So where a lead dies in between, the rows that it has written are hidden when another one begins anew.
 *
 * The head has the counter that follows that write, which nobody else mints. So however long the rows take, what a client has put in place of
 * the collection meanwhile is newer.
 */
import type { Failure } from '../../failure.js';
import { replicate } from '../../quorum/replicate.js';
import type { RowPut } from '../../quorum/row-put.js';
import { encodeSuccessor } from '../../quorum/successor.js';
import { whenKnown } from '../../replica/when-known.js';
import type { Address } from '../../ring/address.js';
import { actorBytes, readActor } from '../../version/actor.js';
import { decodeObject, type ObjectBytes } from '../../version/codec.js';
import {
  type Collection,
  decodeCollection,
  type Element,
  mergeCollections,
  mergeElements,
} from '../../version/collection.js';
import { keyExpiryOf } from '../../version/collection-expiry.js';
import { highestCounter, newestKind, siblingCount, type Written } from '../../version/encoded.js';
import { COLLECTION, LARGE } from '../../version/kinds.js';
import { encodeHead, type LargeHead } from '../../version/large-collection.js';
import { type Dot, hasSeen, isLive, joinClocks, type VersionVector } from '../../version/object.js';
import type { Coordination } from '../coordination.js';
import { rowsOf } from './element-rows.js';
import { ROWS_AT_ONCE, SPREAD_US_MAX } from './limits.js';

const NOT_IN_TIME: Failure = { code: 'Overloaded', reason: 'a collection took too long to become large' };

/** What a collection has once each element has a row. */
export interface Grown {
  readonly elements: readonly Element[];
  /** The value of the key's own row. */
  readonly head: Buffer;
}

/**
 * `written`: the collection, which the key has by now. `seen`: the newest writes of rows that are there already. Resolves to undefined if the
 * key has something else, or the database was flushed meanwhile. Only for whoever has the key's turn.
 */
export async function giveRows(
  node: Coordination,
  address: Address,
  written: Written,
  seen: VersionVector,
): Promise<Grown | Failure | undefined> {
  const { replica, world } = node;
  const { type, clock, elements } = decodeCollection(Buffer.from(written.value));
  const untilUs = world.clock.monotonicUs() + SPREAD_US_MAX;
  const held = replica.peek(address);
  if (!held || newestKind(held) !== COLLECTION) return undefined;
  const { clock: context } = decodeObject(held);
  const before = highestCounter(held);
  const dot = newestOf(clock);
  for (let at = 0; at < elements.length; at += ROWS_AT_ONCE) {
    const some = elements.slice(at, at + ROWS_AT_ONCE).map((element): [string, Element] => [element.name, element]);
    const failure = await putWith(node, rowsOf(address, some), dot);
    if (failure !== undefined) return failure;
  }
  // Others may take what they have of the rows for remains.
  if (world.clock.monotonicUs() > untilUs) return NOT_IN_TIME;
  if (replica.flushedUpTo(address.db) >= dot.counter) return undefined;
  const hidden = joinClocks(seen, clock).set(dot.actor, dot.counter - 1);
  const expiryMs = keyExpiryOf({ value: Buffer.from(written.value), expiryMs: written.expiryMs });
  const head = encodeHead({ type, hidden });
  const row = { address, context, written: [{ ...written, kind: LARGE, expiryMs, value: head }] };
  const unknown = await known(node, [address]);
  if (unknown !== undefined) return unknown;
  const now = replica.peek(address);
  if (!now || highestCounter(now) !== before) return undefined;
  const failure = await putWith(node, [row], { actor: readActor(replica.mintingActor(now), 0), counter: before + 1 });
  return failure ?? { elements: elements.map((element) => ({ ...element, dot })), head };
}

/** The last write of all that a clock has seen. */
function newestOf(clock: VersionVector): Dot {
  let newest: Dot | undefined;
  for (const [actor, counter] of clock)
    if (newest === undefined || counter > newest.counter) newest = { actor, counter };
  if (newest === undefined) throw new Error('nobody has written this');
  return newest;
}

/** Writes rows that all have the same dot. */
async function putWith(node: Coordination, rows: readonly RowPut[], dot: Dot): Promise<Failure | undefined> {
  const { replica, clockEntriesMax } = node;
  const failure = await known(
    node,
    rows.map(({ address }) => address),
  );
  if (failure !== undefined) return failure;
  node.hybridClock.observe(dot.counter);
  const minting = {
    actor: actorBytes(dot.actor),
    mint: () => dot.counter,
    clockEntriesMax,
    isMember: node.isMember.bind(node),
  };
  const made = rows.map((row): RowPut => {
    const { record } = encodeSuccessor(replica.peek(row.address) ?? null, row.context, row.written, minting);
    return { ...row, made: record };
  });
  return put(node, made);
}

function known({ replica }: Coordination, addresses: readonly Address[]): Promise<Failure | undefined> {
  return new Promise((resolve) => whenKnown(replica, addresses, resolve));
}

function put(node: Coordination, rows: readonly RowPut[]): Promise<Failure | undefined> {
  return new Promise((resolve) => replicate(node, rows, {}, resolve));
}

/**
 * The small collection that stands beside the head of a large one, because it became large on one side of a cut only. Undefined: there is
 * none.
 */
export function besideHead(
  object: ObjectBytes,
  { type }: Pick<LargeHead, 'type'>,
  nowMs: number,
): Collection | undefined {
  if (siblingCount(object) === 1 && newestKind(object) !== COLLECTION) return undefined;
  let beside: Collection | undefined;
  for (const sibling of decodeObject(object).siblings) {
    if (sibling.kind !== COLLECTION || !isLive(sibling, nowMs)) continue;
    const collection = decodeCollection(sibling.value);
    if (collection.type === type) beside = beside === undefined ? collection : mergeCollections(beside, collection);
  }
  return beside;
}

/**
 * What has to change in a large collection that hides `hidden` and has these `rows`, so that it has all of a small one too. What either
 * side has removed of what the other had stays removed.
 */
export function mergedInto(
  rows: Iterable<Element>,
  { type, hidden }: LargeHead,
  { clock, elements }: Collection,
): Map<string, Element | undefined> {
  const changes = new Map<string, Element | undefined>();
  const others = new Map(elements.map((element) => [element.name, element]));
  for (const row of rows) {
    const other = others.get(row.name);
    others.delete(row.name);
    const merged = other === undefined ? row : mergeElements(type, row, other);
    if (merged !== row && merged.value !== row.value) changes.set(row.name, merged);
    if (other === undefined && hasSeen(clock, row.dot)) changes.set(row.name, undefined);
  }
  for (const [name, element] of others) if (!hasSeen(hidden, element.dot)) changes.set(name, element);
  return changes;
}
