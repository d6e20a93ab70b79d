/**
 * The packed elements of long collections in the store, from an orderly stop to the next start. They are only a shortcut: whatever is lost or
 * does not fit is made from the rows of the elements.
 *
 * ```
 *   meta `packed`:  format u8 | count u32 | count × (partition u16 | db u8 | key | head | rows u32 | sum u32 | pieces u32)
 *                   0 pieces: the key is noted, and nothing is saved. Without a head it was not open
 *   kind `packed`:  the place of the collection in that list as its partition, the number of a piece as its key: `PackedElements.pieces`
 * ```
 */

import { pagesOf } from '../../background/store-pages.js';
import { FieldReader, FieldWriter, readable, readEach } from '../../bytes/byte-fields.js';
import { type PackedElements, PIECES_FORMAT } from '../../collections/packed/packed-elements.js';
import type { Clock } from '../../ports/clock.js';
import type { Store } from '../../ports/store.js';
import { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Summary } from '../../storage/counts/tally.js';
import { kindRange, STORAGE_KIND, storageKey } from '../../storage/disk/layout.js';
import { readRow, writeRows } from '../../storage/disk/store-calls.js';
import { SAVED_ROW_BYTES, SAVING_MS_MAX } from './limits.js';

/** Places are partitions of storage keys. */
export const SAVED_MAX = 2 ** 16;
const LIST_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'packed');
const REMOVED_AT_ONCE = 4;

export interface SavedCollection {
  readonly address: Address;
  /** The elements are those of this head, and of rows with this summary. */
  readonly head: Buffer;
  readonly summary: Summary;
  readonly place: number;
  readonly pieces: number;
}

export interface Saving extends Pick<SavedCollection, 'address' | 'head' | 'summary'> {
  readonly packed: PackedElements | undefined;
}

/** For the list: a collection of which nothing is saved. */
export function unsaved({ address, head }: Pick<SavedCollection, 'address' | 'head'>, place: number): SavedCollection {
  return { address, head, summary: { count: 0, sum: 0 }, place, pieces: 0 };
}

// All of these reject with `StoreError`.

/** Whenever the process ends meanwhile, the list has all of them, with the pieces of those that were saved by then. */
export async function saveAll(store: Store, clock: Clock, all: readonly Saving[]): Promise<void> {
  const untilUs = clock.monotonicUs() + SAVING_MS_MAX * 1000;
  const list = all.map(unsaved);
  await removeAll(store);
  await writeList(store, list);
  for (const [place, { packed, summary }] of all.entries()) {
    let pieces = 0;
    for (const value of packed?.pieces(SAVED_ROW_BYTES) ?? []) {
      if (clock.monotonicUs() > untilUs || store.room.isShort) return;
      await writeRows(store, [{ key: pieceKey(place, pieces++), value }], false);
    }
    list[place] = { ...list[place], summary, pieces };
    await writeList(store, list);
  }
}

/** `all`: in the order of their places. */
export function writeList(store: Store, all: readonly SavedCollection[]): Promise<void> {
  const to = new FieldWriter().u8(PIECES_FORMAT).u32(all.length);
  for (const { address, head, summary, pieces } of all) {
    to.u16(address.partition).u8(address.db).text(address.key).bytes(head);
    to.u32(summary.count).u32(summary.sum).u32(pieces);
  }
  return writeRows(store, [{ key: LIST_KEY, value: to.finish() }], false);
}

export async function readList(store: Store): Promise<readonly SavedCollection[]> {
  const row = await readRow(store, LIST_KEY);
  if (row === undefined || row[0] !== PIECES_FORMAT) return [];
  const from = new FieldReader(row, 1);
  let place = 0;
  const readOne = (): SavedCollection => ({
    address: new Address(from.u16() as Partition, from.u8(), from.text()),
    head: from.bytes(),
    summary: { count: from.u32(), sum: from.u32() },
    pieces: from.u32(),
    place: place++,
  });
  return readable(() => readEach(from, readOne)) ?? [];
}

/** Resolves to whether `packed`, which is empty, has got all of the elements. */
export async function readPieces(store: Store, saved: SavedCollection, packed: PackedElements): Promise<boolean> {
  for (let number = 0; number < saved.pieces; number++) {
    const piece = await readRow(store, pieceKey(saved.place, number));
    const restore = (bytes: Buffer): true => {
      packed.restore(bytes);
      return true;
    };
    if (piece === undefined || readable(() => restore(piece)) === undefined) return false;
  }
  return true;
}

/** The list goes first, so that it never names pieces of a later stop. */
export async function removeAll(store: Store): Promise<void> {
  await writeRows(store, [{ key: LIST_KEY, value: undefined }], false);
  for await (const rows of pagesOf(store, kindRange(STORAGE_KIND.packed), REMOVED_AT_ONCE)) {
    const deletions = rows.map(({ key }) => ({ key, value: undefined }));
    if (rows.length > 0) await writeRows(store, deletions, false);
  }
}

function pieceKey(place: number, number: number): Buffer {
  return storageKey(STORAGE_KIND.packed, place, 0, number.toString(16).padStart(8, '0'));
}
