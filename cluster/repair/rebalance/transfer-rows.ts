/**
 * Persists transfer progress in one `transfer` metadata row per replication group; the key's database field holds N.
 * The row exists while this node receives or cleans up the group.
 *
 * ```
 *   state u8 | keys u64 | bytes u64 | began u64 ms | source | cursor u8: 0, none; 1: db u8 | key
 *   source, key: length u32, then that many bytes
 * ```
 *
 * Progress is written after the data that it covers, so it is never ahead of the data after a crash.
 */

import { pagesOf } from '../../background/store-pages.js';
import { tryDecode } from '../../bytes/byte-fields.js';
import { type Codec, decode, encode, enumOf, fieldsOf, TEXT, U64 } from '../../bytes/codecs.js';
import type { Log } from '../../ports/log.js';
import type { Store } from '../../ports/store.js';
import type { KeyCursor } from '../../ring/address.js';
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
import { SCAN_CURSOR } from '../../wire/row-fields.js';
import type { ReplicationGroup } from './roles.js';

/** The indexes are stored on disk: only append new states. */
const STATES = ['receiving', 'received', 'departing'] as const;

/**
 * `receiving`: rows are being pulled. `received`: all were pulled, but not yet verified. `departing`: rows that no
 * longer belong here are being removed.
 */
export type TransferState = (typeof STATES)[number];

export interface TransferRow extends ReplicationGroup {
  readonly state: TransferState;
  /** Keys and bytes received so far. */
  readonly keys: number;
  readonly bytes: number;
  readonly beganMs: number;
  /** The node that supplied all rows, or '' if there is none yet or there were several. */
  readonly source: NodeId | '';
  /** The key after which the pull resumes. */
  readonly cursor: KeyCursor | undefined;
}

const SOURCE = TEXT as Codec<TransferRow['source']>;
const VALUE = fieldsOf({
  state: enumOf(STATES),
  keys: U64,
  bytes: U64,
  beganMs: U64,
  source: SOURCE,
  cursor: SCAN_CURSOR,
});
const NAME = 'transfer';
const SCAN_ROWS = 256;

export class TransferRows {
  readonly #rows = new Map<number, TransferRow>();

  constructor(private readonly store: Store) {}

  /** Loads the rows of earlier runs. Rejects with `StoreError`. */
  async load(log: Log): Promise<void> {
    for (const row of await read(this.store, log)) this.#rows.set(groupIdOf(row), row);
  }

  of(group: ReplicationGroup): TransferRow | undefined {
    return this.#rows.get(groupIdOf(group));
  }

  all(): TransferRow[] {
    return [...this.#rows.values()];
  }

  /** Rejects with `StoreError`, but updates the in-memory state even then. */
  put(...rows: readonly TransferRow[]): Promise<void> {
    for (const row of rows) this.#rows.set(groupIdOf(row), row);
    return this.#write(rows.map((row) => ({ key: keyOf(row), value: encode(VALUE, row) })));
  }

  /** Rejects with `StoreError`, but updates the in-memory state even then. */
  delete(groups: readonly ReplicationGroup[]): Promise<void> {
    for (const group of groups) this.#rows.delete(groupIdOf(group));
    return this.#write(groups.map((group) => ({ key: keyOf(group), value: undefined })));
  }

  async #write(writes: Parameters<typeof writeRows>[1]): Promise<void> {
    if (writes.length > 0) await writeRows(this.store, writes, false);
  }
}

/**
 * Restarts all incoming transfers from the beginning, because this node's rows were quarantined. Rejects with
 * `StoreError`.
 */
export async function resetIncomingTransfers(store: Store, log: Log): Promise<void> {
  const rows = (await read(store, log)).filter(({ state }) => state !== 'departing');
  if (rows.length === 0) return;
  await writeRows(
    store,
    rows.map((row) => ({ key: keyOf(row), value: undefined })),
    false,
  );
}

/** A unique id for a replication group. N is below 256. */
export function groupIdOf({ partition, n }: ReplicationGroup): number {
  return partition * 256 + n;
}

async function read(store: Store, log: Log): Promise<TransferRow[]> {
  const found: TransferRow[] = [];
  for await (const rows of pagesOf(store, kindRange(STORAGE_KIND.meta), SCAN_ROWS)) {
    for (const { key, value } of rows) {
      if (storedKey(key) !== NAME) continue;
      const row = tryDecode(() => decode(VALUE, value));
      if (row !== undefined) found.push({ partition: storedPartition(key), n: storedDb(key), ...row });
      else log.error({ partition: storedPartition(key) }, 'stored transfer progress is damaged');
    }
  }
  return found;
}

function keyOf({ partition, n }: ReplicationGroup): Buffer {
  return storageKey(STORAGE_KIND.meta, partition, n, NAME);
}
