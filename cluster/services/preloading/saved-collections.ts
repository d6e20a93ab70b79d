/**
 * Saves the packed elements of large collections at a clean shutdown, to speed up the next start. Anything missing or
 * stale is rebuilt from the element rows.
 *
 * ```
 *   meta `packed`:  format u8 | count u32 | count × (partition u16 | db u8 | key | header | rows u32 | checksum u32 | pieces u32)
 *                   0 pieces: the key is listed, but no elements are saved. Empty header: the collection was not loaded
 *   kind `packed`:  partition = index in that list, key = piece number, value = one of `PackedElements.pieces`,
 *                   or the directory of a score index as the only piece
 * ```
 */

import { pagesOf } from '../../background/store-pages.js';
import { readFields, tryDecode } from '../../bytes/byte-fields.js';
import { BYTES, encode, fieldsOf, listOf, prefixed, U32 } from '../../bytes/codecs.js';
import { type PackedElements, PIECES_FORMAT } from '../../collections/packed/packed-elements.js';
import type { Clock } from '../../ports/clock.js';
import type { Store } from '../../ports/store.js';
import type { Address } from '../../ring/address.js';
import { STORED_ADDRESS } from '../../ring/address-codec.js';
import type { Summary } from '../../storage/counts/tally.js';
import { kindRange, STORAGE_KIND, storageKey } from '../../storage/disk/layout.js';
import { readRow, writeRows } from '../../storage/disk/store-calls.js';
import { SAVING_MS_MAX } from './limits.js';

/** The list index must fit in the 16-bit partition field of a storage key. */
export const SAVED_MAX = 2 ** 16;
const LIST_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'packed');
const REMOVE_BATCH_SIZE = 4;
const SUMMARY = fieldsOf<Summary>({ count: U32, sum: U32 });
const ENTRY = fieldsOf({ address: STORED_ADDRESS, header: BYTES, summary: SUMMARY, pieces: U32 });
const LIST = prefixed(PIECES_FORMAT, listOf(ENTRY));

export interface SavedCollection {
  readonly address: Address;
  /** The saved elements are valid only for this collection header and row summary. */
  readonly header: Buffer;
  readonly summary: Summary;
  readonly index: number;
  readonly pieces: number;
}

export interface Saving extends Pick<SavedCollection, 'address' | 'header' | 'summary'> {
  readonly pieces: Iterable<Buffer> | undefined;
}

/** Returns a list entry for a collection with no saved elements. */
export function unsaved(
  { address, header }: Pick<SavedCollection, 'address' | 'header'>,
  index: number,
): SavedCollection {
  return { address, header, summary: { count: 0, sum: 0 }, index, pieces: 0 };
}

// The functions below reject with `StoreError`.

/**
 * If the process dies midway, the list still names every collection, with piece counts for those that were fully saved.
 */
export async function saveAll(store: Store, clock: Clock, all: readonly Saving[]): Promise<void> {
  const untilUs = clock.monotonicUs() + SAVING_MS_MAX * 1000;
  const list = all.map(unsaved);
  await removeAll(store);
  await writeList(store, list);
  for (const [index, { pieces: values = [], summary }] of all.entries()) {
    let pieces = 0;
    for (const value of values) {
      if (clock.monotonicUs() > untilUs || store.diskSpace.isLow) return;
      await writeRows(store, [{ key: pieceKey(index, pieces++), value }], false);
    }
    list[index] = { ...list[index], summary, pieces };
    await writeList(store, list);
  }
}

/** `all` must be sorted by `index`. */
export function writeList(store: Store, all: readonly SavedCollection[]): Promise<void> {
  return writeRows(store, [{ key: LIST_KEY, value: encode(LIST, all) }], false);
}

export async function readList(store: Store): Promise<readonly SavedCollection[]> {
  const row = await readRow(store, LIST_KEY);
  const entries = row && readFields(row, LIST.read);
  return entries?.map((entry, index) => ({ ...entry, index })) ?? [];
}

export function readPiece(store: Store, { index }: SavedCollection, number: number): Promise<Buffer | undefined> {
  return readRow(store, pieceKey(index, number));
}

export function deletePiece(store: Store, { index }: SavedCollection, number: number): Promise<void> {
  return writeRows(store, [{ key: pieceKey(index, number), value: undefined }], true);
}

/** Fills the empty `packed` from the store. Resolves to whether all elements were restored. */
export async function readPieces(store: Store, saved: SavedCollection, packed: PackedElements): Promise<boolean> {
  for (let number = 0; number < saved.pieces; number++) {
    const piece = await readPiece(store, saved, number);
    const restore = (bytes: Buffer): true => {
      packed.restore(bytes);
      return true;
    };
    if (piece === undefined || tryDecode(() => restore(piece)) === undefined) return false;
  }
  return true;
}

/** Deletes the list first, so that it can never refer to pieces from a later shutdown. */
export async function removeAll(store: Store): Promise<void> {
  await writeRows(store, [{ key: LIST_KEY, value: undefined }], false);
  for await (const rows of pagesOf(store, kindRange(STORAGE_KIND.packed), REMOVE_BATCH_SIZE)) {
    const deletions = rows.map(({ key }) => ({ key, value: undefined }));
    if (rows.length > 0) await writeRows(store, deletions, false);
  }
}

function pieceKey(index: number, number: number): Buffer {
  return storageKey(STORAGE_KIND.packed, index, 0, number.toString(16).padStart(8, '0'));
}
