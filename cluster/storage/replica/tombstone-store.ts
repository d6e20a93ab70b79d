/**
 * HOT PATH (`get`, `write`). A store wrapper that keeps deleted records in a range of their own, so that reading a
 * collection or listing keys does not step through a day of tombstones. Callers see all records under the kind `data`.
 *
 * A key's `data` row, if it has one, hides its `tombstone` row. Writing a value therefore costs nothing extra, and a
 * read that checks `data` first needs no snapshot: the tombstone that it finds was current at some time between its two
 * steps.
 */
import {
  type DiskSpace,
  GAP,
  type Store,
  type StoreError,
  type StoreRow,
  type StoreScan,
  type StoreWrite,
} from '../../ports/store.js';
import { newestLiveSibling } from '../../versioning/encoded.js';
import { STORAGE_KIND } from '../disk/layout.js';
import { mergeScans } from '../disk/merged-scans.js';

class Tombstone implements StoreRow {
  constructor(
    readonly key: Buffer,
    readonly value: Buffer,
  ) {}
}

export class TombstoneStore implements Store {
  readonly diskSpace: DiskSpace;

  constructor(private readonly inner: Store) {
    this.diskSpace = inner.diskSpace;
  }

  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    this.inner.get(key, (error, value) => {
      if (error === undefined && value === undefined && isRecord(key)) this.inner.get(tombstoneKey(key), done);
      else done(error, value);
    });
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void {
    const rows: StoreWrite[] = [];
    for (const write of writes) {
      const { key, value } = write;
      if (!isRecord(key) || (value !== undefined && newestLiveSibling(value, 0) >= 0)) rows.push(write);
      else rows.push({ key: tombstoneKey(key), value }, { key, value: undefined });
    }
    this.inner.write(rows, sync, done);
  }

  scan(from: Buffer, to: Buffer, isReverse = false, skipsTombstones = false): StoreScan {
    const live = this.inner.scan(from, to, isReverse);
    if (skipsTombstones || !isRecord(from)) return live;
    const deleted = this.inner.scan(tombstoneKey(from), tombstoneKey(to), isReverse);
    const next: StoreScan['next'] = async (count, bytesMax) =>
      (await deleted.next(count, bytesMax)).map(
        ({ key, value }) => new Tombstone(withKind(key, STORAGE_KIND.data), value),
      );
    return this.#withoutStale(mergeScans(live, { next, close: () => deleted.close() }, isReverse));
  }

  /** The live rows in a gap fail to hide their keys' old tombstones, so those are returned as gaps too. */
  #withoutStale(scan: StoreScan): StoreScan {
    let isAfterGap = false;
    const next: StoreScan['next'] = async (count, bytesMax) => {
      const rows = await scan.next(count, bytesMax);
      for (let at = 0; at < rows.length; at++) {
        const row = rows[at];
        if (!(row instanceof Tombstone)) isAfterGap ||= row.value === GAP;
        else if (isAfterGap && !(await this.#isAbsent(row.key))) rows[at] = { key: row.key, value: GAP };
      }
      return rows;
    };
    return { next, close: () => scan.close() };
  }

  #isAbsent(key: Buffer): Promise<boolean> {
    return new Promise((resolve) => this.inner.get(key, (error, value) => resolve((error ?? value) === undefined)));
  }

  close(): Promise<void> {
    return this.inner.close();
  }
}

function isRecord(key: Buffer): boolean {
  return key[0] === STORAGE_KIND.data;
}

/** Also converts the upper bound of all records, which starts with the next kind. */
function tombstoneKey(key: Buffer): Buffer {
  return withKind(key, key[0] + STORAGE_KIND.tombstone - STORAGE_KIND.data);
}

function withKind(key: Buffer, kind: number): Buffer {
  const copy = Buffer.from(key);
  copy[0] = kind;
  return copy;
}
