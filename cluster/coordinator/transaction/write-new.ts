/** Large collections that a transaction has put under its keys. Their elements are written before the transaction's commit. */

import type { Failure } from '../../failure.js';
import { inParts } from '../../in-parts.js';
import type { Target } from '../../placement/target.js';
import type { RowsToWrite } from '../../quorum/row-put.js';
import type { Address } from '../../ring/address.js';
import { decodeObject } from '../../version/codec.js';
import { decodeCollection, type Element, elementCount } from '../../version/collection.js';
import { newestKind } from '../../version/encoded.js';
import { keyExpiryMs } from '../../version/key-expiry.js';
import { COLLECTION } from '../../version/kinds.js';
import { OwnRows } from '../collections/collection-rows.js';
import { writtenByLead } from '../collections/lead-rows.js';
import { NEW_IN_RUNS_AT_ONCE, SMALL_BYTES_MAX } from '../collections/limits.js';
import { type NewCollection, writeNew } from '../collections/new-collection.js';
import { isPrimary } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import { ONE_VALUE_BYTES_MAX } from './limits.js';
import type { ViewedKey, ViewedKeys } from './viewed-keys.js';

type Changes = ReadonlyMap<string, Element | undefined>;

const NO_CHANGES: Changes = new Map();

interface Ahead extends NewCollection {
  readonly rows: RowsToWrite;
}

/** What is written ahead of this key. Undefined: it goes with the commit. `strictRows`: where the rows of a strict key go. */
export function newCollectionIn(
  node: Coordination,
  { taken, object, opened, lent }: ViewedKey,
  lead: Target,
  strictRows: RowsToWrite | undefined,
): Ahead | undefined {
  const { smallElementsMax } = node;
  const { address, object: before } = taken;
  if (lent !== undefined || object === null || object === before || newestKind(object) !== COLLECTION) return undefined;
  const [sibling, ...others] = decodeObject(object).siblings;
  if (sibling === undefined || others.length > 0 || opened?.isMissing === true) return undefined;
  const rows = strictRows ?? writerOfRows(node, address, lead);
  if (rows === undefined) return undefined;
  const later = opened?.takeLater();
  const changes = opened === undefined ? NO_CHANGES : opened.changes();
  if (changes === null) {
    if (later !== undefined) opened?.copyLater(later);
    return undefined;
  }
  let bytes = sibling.value.length;
  for (const element of changes.values()) bytes += element?.value.length ?? 0;
  const bytesMax = strictRows === undefined ? ONE_VALUE_BYTES_MAX : SMALL_BYTES_MAX;
  const isSmall = elementCount(sibling.value) + changes.size <= smallElementsMax && bytes <= bytesMax;
  if (isSmall && later === undefined) return undefined;
  const { type, clock, elements } = decodeCollection(sibling.value);
  const expiryMs = opened?.expiryMs ?? keyExpiryMs(sibling);
  return { type, clock, expiryMs, elements: changed(elements, changes, later ?? []), rows };
}

/** Undefined: this node is the leader, but no primary. */
function writerOfRows(node: Coordination, address: Address, { peer }: Target): RowsToWrite | undefined {
  if (isPrimary(node, address)) return new OwnRows(node, address);
  return peer && writtenByLead(node, peer, address);
}

/** Writes it, and leaves the head to the commit. */
export async function writeAhead(
  node: Coordination,
  keys: ViewedKeys,
  viewed: ViewedKey,
  made: Ahead,
): Promise<Failure | undefined> {
  const { address, actor, object: before } = viewed.taken;
  const object = await writeNew(node, address, before, made, { actor, mint: keys.mint }, made.rows, keys.goesOn);
  if ('code' in object) return object;
  viewed.object = object;
  viewed.opened = undefined;
  return undefined;
}

/** For a collection that goes with the commit: adds what it was to get later, with turns for others between. Undefined: there is nothing. */
export function completeNew(node: Coordination, keys: ViewedKeys, { opened }: ViewedKey): Promise<void> | undefined {
  const later = opened?.takeLater();
  if (opened === undefined || later === undefined) return undefined;
  return (async () => {
    for (const some of inParts(later, NEW_IN_RUNS_AT_ONCE)) {
      keys.goesOn();
      opened.copy(some);
      await new Promise<void>((resolve) => void node.world.timers.after(0, resolve));
    }
  })();
}

function* changed(elements: readonly Element[], changes: Changes, later: Iterable<Element>): Generator<Element, void> {
  for (const element of elements) if (!changes.has(element.name)) yield element;
  for (const element of changes.values()) if (element !== undefined) yield element;
  // What was added to their numbers belongs to the key that they come from.
  for (const { name, value, dot, expiryMs } of later) yield { name, value, dot, expiryMs };
}
