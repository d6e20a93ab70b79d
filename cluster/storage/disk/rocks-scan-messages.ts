/**
 * Messages between the main thread and the scan thread. A page is one transferable buffer, with this for each row:
 *
 *     key length u32le | value length u32le | key | value
 */
import { copyOf } from '../../bytes/short-bytes.js';
import { GAP, type StoreRow } from '../../ports/store.js';

const HEADER_BYTES = 8;
/** A page ends once it has this size, so that other scans can run. */
const PAGE_BYTES = 128 * 1024;

export interface ScanWorkerData {
  readonly path: string;
  readonly tablesMax: number;
  /** Shared memory with the id of the last scan whose iterator was opened. */
  readonly lastOpened: BigInt64Array;
}

/** The bounds are binary strings, because posting a buffer would copy its whole pool. */
export interface ScanRange {
  readonly from: string;
  readonly to: string;
  readonly isReverse: boolean;
}

/** Requests run in order, and only `read` has a response. A scan's last page closes it. */
export type ScanRequest =
  | { readonly kind: 'open'; readonly id: number; readonly range: ScanRange }
  | { readonly kind: 'read'; readonly id: number; readonly count: number }
  | { readonly kind: 'close'; readonly id: number }
  | { readonly kind: 'stop' };

export interface Page {
  readonly rows: ArrayBuffer;
  readonly isLast: boolean;
}

export type ScanResponse = Page | { readonly error: string };

export class PagePacker {
  readonly #scratch = Buffer.allocUnsafeSlow(2 * PAGE_BYTES);

  /** Takes up to `count` rows from the scan. */
  pack(scan: { take(): StoreRow | undefined }, count: number): Page {
    let bytes = this.#scratch;
    let at = 0;
    for (let taken = 0; taken < count && at < PAGE_BYTES; taken++) {
      const row = scan.take();
      if (row === undefined) return pageOf(bytes, at, true);
      const { key, value } = row;
      const end = at + HEADER_BYTES + key.length + value.length;
      if (end > bytes.length) bytes = Buffer.concat([bytes], end);
      bytes.writeUInt32LE(key.length, at);
      bytes.writeUInt32LE(value.length, at + 4);
      bytes.set(key, at + HEADER_BYTES);
      bytes.set(value, end - value.length);
      at = end;
    }
    return pageOf(bytes, at, false);
  }
}

function pageOf(bytes: Buffer, length: number, isLast: boolean): Page {
  return { rows: new Uint8Array(bytes.subarray(0, length)).buffer, isLast };
}

/** Appends the page's rows to `rows`. They are copies, so that a retained key does not keep a whole page allocated. */
export function unpackPage(page: Page, rows: StoreRow[]): void {
  const bytes = Buffer.from(page.rows);
  for (let at = 0; at < bytes.length;) {
    const valueAt = at + HEADER_BYTES + bytes.readUInt32LE(at);
    const end = valueAt + bytes.readUInt32LE(at + 4);
    rows.push({
      key: copyOf(bytes, at + HEADER_BYTES, valueAt),
      value: end === valueAt ? GAP : copyOf(bytes, valueAt, end),
    });
    at = end;
  }
}
