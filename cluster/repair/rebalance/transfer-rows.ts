/**
 * Stores the progress of transfers: a row `transfer` of kind meta for each partition and N (in place of the database).
 * It exists while this node receives the place, or still has to remove it.
 *
 * ```
 *   state u8 | keys u64 | bytes u64 | began u64 ms | source | mark u8: 0, none; 1: db u8 | key
 *   source, key: length u32, then that many bytes
 * ```
 *
 * The row is written after the rows that it counts. So a crash never loses rows that it says are there.
 */

import { pagesOf } from '../../background/store-pages.js';
import { readable } from '../../bytes/byte-fields.js';
import { type Codec, decode, encode, enumOf, fieldsOf, TEXT, U64 } from '../../bytes/codecs.js';
import type { Log } from '../../ports/log.js';
import type { Store } from '../../ports/store.js';
import type { KeyMark } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import {
  kindRange,
  STORAGE_KIND,
  storageKey,
  storedDb,
  storedKey,
  storedPartition,
} from '../../storage/disk/layout.js';
import { writeRows } from '../../storage/disk/store-calls.js';
import { MARK } from '../../wire/row-fields.js';
import type { Place } from './roles.js';

/** Append-only: a number never gets another meaning. */
const STATES = ['receiving', 'received', 'departing'] as const;

/**
 * receiving: rows come from another node. received: all have come, but were not compared yet. departing: rows that no
 * longer belong here are being removed.
 */
export type TransferState = (typeof STATES)[number];

export interface TransferRow extends Place {
  readonly state: TransferState;
  /** Keys and bytes of the rows that came. */
  readonly keys: number;
  readonly bytes: number;
  readonly beganMs: number;
  /** The node from which all rows came. '': none yet, or several. */
  readonly source: NodeId | '';
  /** Where to continue. */
  readonly mark: KeyMark | undefined;
}

const SOURCE = TEXT as Codec<TransferRow['source']>;
const VALUE = fieldsOf({ state: enumOf(STATES), keys: U64, bytes: U64, beganMs: U64, source: SOURCE, mark: MARK });
const NAME = 'transfer';
const SCAN_ROWS = 256;

export class TransferRows {
  readonly #rows = new Map<number, TransferRow>();

  constructor(private readonly store: Store) {}

  /** Loads the rows of earlier runs. Rejects with `StoreError`. */
  async load(log: Log): Promise<void> {
    for (const row of await read(this.store, log)) this.#rows.set(numberOf(row), row);
  }

  of(place: Place): TransferRow | undefined {
    return this.#rows.get(numberOf(place));
  }

  all(): TransferRow[] {
    return [...this.#rows.values()];
  }

  /** Rejects with `StoreError`. The copy in memory is changed in any case. */
  put(...rows: readonly TransferRow[]): Promise<void> {
    for (const row of rows) this.#rows.set(numberOf(row), row);
    return this.#write(rows.map((row) => ({ key: keyOf(row), value: encode(VALUE, row) })));
  }

  /** Rejects with `StoreError`. The copy in memory is changed in any case. */
  delete(places: readonly Place[]): Promise<void> {
    for (const place of places) this.#rows.delete(numberOf(place));
    return this.#write(places.map((place) => ({ key: keyOf(place), value: undefined })));
  }

  async #write(writes: Parameters<typeof writeRows>[1]): Promise<void> {
    if (writes.length > 0) await writeRows(this.store, writes, false);
  }
}

/** Starts all transfers to this node from the beginning, because its rows were set aside. Rejects with `StoreError`. */
export async function forgetReceived(store: Store, log: Log): Promise<void> {
  const rows = (await read(store, log)).filter(({ state }) => state !== 'departing');
  if (rows.length === 0) return;
  await writeRows(
    store,
    rows.map((row) => ({ key: keyOf(row), value: undefined })),
    false,
  );
}

/** One number for each place. N is below 256. */
export function numberOf({ partition, n }: Place): number {
  return partition * 256 + n;
}

async function read(store: Store, log: Log): Promise<TransferRow[]> {
  const found: TransferRow[] = [];
  for await (const rows of pagesOf(store, kindRange(STORAGE_KIND.meta), SCAN_ROWS)) {
    for (const { key, value } of rows) {
      if (storedKey(key) !== NAME) continue;
      const row = readable(() => decode(VALUE, value));
      if (row !== undefined) found.push({ partition: storedPartition(key), n: storedDb(key), ...row });
      else log.error({ partition: storedPartition(key) }, 'a stored mark of a transfer is damaged');
    }
  }
  return found;
}

function keyOf({ partition, n }: Place): Buffer {
  return storageKey(STORAGE_KIND.meta, partition, n, NAME);
}
