/**
 * Recomputes a replica's derived state from its rows, and reports where it differs. The check is synchronous and
 * changes nothing, so the simulator can run it between any two events. It holds all rows in memory.
 */
import { addTo } from '../../bytes/add-to.js';
import type { StoreRow } from '../../ports/store.js';
import { type Address, elementName, isElement } from '../../ring/address.js';
import { versionFingerprint } from '../../versioning/encoded.js';
import { firstExpiryMs } from '../../versioning/expired.js';
import { isHidden } from '../../versioning/staged-rows.js';
import type { DataSize } from '../cache/data-size.js';
import { ENTRY_OVERHEAD_BYTES } from '../cache/limits.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { DEAD, EXPIRING, isLiveRecord, livenessOf } from '../cache/record.js';
import type { Collection } from '../counts/collection.js';
import { checksumTerm } from '../counts/collection-counts.js';
import type { CollectionTable } from '../counts/collection-table.js';
import { countedDot, liveDots } from '../counts/counted-dot.js';
import type { ExpiryIndex } from '../counts/expiry-index.js';
import type { KeyCounts } from '../counts/key-counts.js';
import { extraElementsIn } from '../counts/runs.js';
import { countIn } from '../counts/tally.js';
import type { Watermarks } from '../counts/watermarks.js';
import { readExpiryKey, STORAGE_KIND, storedAddress } from '../disk/layout.js';
import type { BulkWriteStore } from './bulk-write-store.js';
import type { ScannedRow } from './partition-scan.js';

/** A cache entry keeps its expiry in seconds, as a u32. */
const MS_PER_S = 1000;
const CACHED_EXPIRY_MS_MAX = 2 ** 32 * MS_PER_S;

export interface Verification {
  /** The replica's records, valid only in this tick. */
  readonly rows: readonly ScannedRow[];
  readonly errors: readonly string[];
}

interface ReplicaState {
  readonly cache: ObjectCache;
  readonly collections: CollectionTable;
  readonly counts: KeyCounts;
  readonly expiries: ExpiryIndex;
  readonly size: DataSize;
  readonly store: BulkWriteStore;
  readonly watermarks: Watermarks;
}

interface Row extends ScannedRow {
  /** When the scan of the cache treats the row as expired. Undefined if the row is not cached. */
  readonly expiresMs: number | undefined;
}

/** `stored` is everything that the store holds now, with tombstones under their own kind. */
export function verify(stored: Iterable<StoreRow>, state: ReplicaState): Verification {
  const { counts, size, watermarks } = state;
  const byKind = new Map<number, StoreRow[]>();
  for (const row of stored) addTo(byKind, row.key[0], row);
  const rows = currentRows(
    [STORAGE_KIND.tombstone, STORAGE_KIND.data].flatMap((kind) => byKind.get(kind) ?? []),
    state,
  );
  const held = rows.filter(({ address, record }) => !watermarks.isFlushed(address.db, record));
  const errors = [
    ...counts.verify(
      held.map(({ address: { partition, db }, record }) => ({ partition, db, liveness: livenessOf(record) })),
    ),
    ...expiryErrors(held, byKind.get(STORAGE_KIND.expiry) ?? [], state),
    ...collectionErrors(held, state),
  ];
  const bytes = bytesOf(rows);
  const deadBytes = bytesOf(rows.filter(({ record }) => livenessOf(record) === DEAD));
  if (deadBytes !== size.deadBytes) errors.push(`size of tombstones: ${size.deadBytes} instead of ${deadBytes}`);
  if (bytes !== size.bytes) errors.push(`data size: ${size.bytes} instead of ${bytes}`);
  return { rows, errors };
}

function bytesOf(rows: readonly Row[]): number {
  return rows.reduce((sum, { address, record }) => sum + ENTRY_OVERHEAD_BYTES + address.key.length + record.length, 0);
}

function currentRows(stored: readonly StoreRow[], { cache: { table }, store }: ReplicaState): Row[] {
  const rows = new Map<string, Row>();
  const put = (address: Address, record: Buffer | undefined, expiresMs?: number): void => {
    if (record === undefined) rows.delete(idOf(address));
    else rows.set(idOf(address), { address, record, expiresMs });
  };
  for (const { key, value } of [...stored, ...store.pendingWrites]) put(storedAddress(key), value);
  for (let id = 0; id < table.end; id++) {
    const entry = table.isUsed(id) ? table.at(id) : undefined;
    if (entry?.loading === false) put(entry.address, entry.record, entry.expiresMs);
  }
  return [...rows.values()];
}

/** Active expiry must be able to find each value with a TTL, in the cache or in the index. */
function* expiryErrors(
  rows: readonly Row[],
  index: readonly StoreRow[],
  { expiries }: ReplicaState,
): Generator<string> {
  const keys = [...index.flatMap(({ key }) => readExpiryKey(key) ?? []), ...expiries.pending];
  const indexed = new Set(keys.map(({ address }) => idOf(address)));
  for (const { address, record, expiresMs } of rows) {
    if (livenessOf(record) !== EXPIRING) continue;
    const isFound =
      expiresMs === undefined
        ? indexed.has(idOf(address))
        : Math.abs(expiresMs - Math.min(firstExpiryMs(record), CACHED_EXPIRY_MS_MAX)) <= MS_PER_S;
    if (!isFound) yield `expiry of ${idOf(address)}: not scheduled`;
  }
}

function* collectionErrors(rows: readonly Row[], { collections, watermarks }: ReplicaState): Generator<string> {
  const owners = new Map(Array.from(collections.owners(0), (owner) => [idOf(owner), owner]));
  const elements = new Map<string, ScannedRow[]>();
  for (const { address, record: whole } of rows) {
    const record = isElement(address) ? watermarks.survivorsOf(address.db, whole) : undefined;
    if (record === undefined || !isLiveRecord(record)) continue;
    const { owner } = address;
    owners.set(idOf(owner), owner);
    addTo(elements, idOf(owner), { address, record });
  }
  for (const [id, owner] of owners) {
    const collection = collections.peek(owner);
    const errors = collection
      ? countErrors(collection, elements.get(id) ?? [], collections.flushesOf(owner))
      : ['not counted'];
    for (const error of errors) yield `collection ${id}: ${error}`;
  }
}

function* countErrors(collection: Collection, rows: readonly ScannedRow[], flushes: number): Generator<string> {
  const { hidden, clock, first, last } = collection;
  const found = { all: { count: 0, sum: 0, extra: 0 }, visible: { count: 0, sum: 0, extra: 0 } };
  for (const { address, record } of rows) {
    const name = elementName(address);
    const term = checksumTerm(address, versionFingerprint(record));
    countIn(found.all, term, extraElementsIn(record));
    if (!isHidden(hidden, countedDot(record, hidden))) countIn(found.visible, term, extraElementsIn(record));
    if (name < (first ?? name) || name > (last ?? name)) yield `${JSON.stringify(name)} is outside the bounds`;
    if (liveDots(record).some(({ actor, counter }) => counter > (clock.get(actor) ?? 0)))
      yield `${JSON.stringify(name)} is ahead of the clock`;
  }
  for (const tally of ['all', 'visible'] as const) {
    const counted = collection[tally].counted(flushes);
    const [kept, actual] = [counted, { ...found[tally], sum: found[tally].sum >>> 0 }].map((each) =>
      JSON.stringify(each),
    );
    if (counted !== undefined && kept !== actual) yield `${tally} rows are ${kept} instead of ${actual}`;
  }
}

function idOf({ partition, db, key }: Address): string {
  return `${partition}/${db}/${JSON.stringify(key)}`;
}
