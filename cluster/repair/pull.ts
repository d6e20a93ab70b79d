/**
 * Fetches a partition from another node, page by page, in (db, key) order. Little-endian.
 *
 * ```
 *   request:   partition u16 | start u8 (0: first key; 1: after the cursor that follows) | optional N u8 (default: all keys)
 *   response:  more u8 | rows until the end: db u8 | key | object     (empty: the node cannot serve the request)
 *              more: 0, last page; 1, continue after the last row; 2, continue after the cursor that precedes the rows
 *   cursor:    db u8 | key
 *   key, object: length u32, then that many bytes
 * ```
 */

import {
  BULK_ROWS_PER_UNIT,
  PULL_BYTES_MAX,
  PULL_ROWS_MAX,
  PULL_SCANNED_MAX,
  REFILL_BYTES_PER_UNIT,
} from '../background/limits.js';
import { FieldWriter, readFields, tryDecode } from '../bytes/byte-fields.js';
import { decode, encode, fieldsOf, prefixed, restOf, TEXT, trailing, U8 } from '../bytes/codecs.js';
import type { Keyspaces } from '../placement/keyspaces/keyspaces.js';
import { StoreError } from '../ports/store.js';
import { Address, type KeyCursor } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import type { Replica } from '../storage/replica/replica.js';
import { objectLength } from '../versioning/encoded.js';
import type { Peer } from '../wire/peer.js';
import { queryPeer } from '../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import { KEY_CURSOR, OBJECT, PARTITION, SCAN_CURSOR } from '../wire/row-fields.js';

const END = 0;
const AFTER_LAST_ROW = 1;
const AFTER_CURSOR = 2;

export interface PulledRow {
  readonly address: Address;
  readonly object: Buffer;
}

export interface PulledPage {
  readonly rows: readonly PulledRow[];
  /** Cursor for the next page, or undefined on the last page. */
  readonly next: KeyCursor | undefined;
}

/** Statistics of a page sent to a peer. */
export interface SentPage {
  readonly partition: Partition;
  /** The replication factor of the requested keys, or undefined for all keys. */
  readonly n: number | undefined;
  readonly rows: number;
  readonly bytes: number;
  readonly isLast: boolean;
}

interface PullRequest {
  readonly partition: Partition;
  readonly after: KeyCursor | undefined;
  readonly n: number | undefined;
}

const REQUEST = fieldsOf<PullRequest>({ partition: PARTITION, after: SCAN_CURSOR, n: trailing(U8) });
const ROW = fieldsOf({ db: U8, key: TEXT, object: OBJECT });
const ROWS = restOf(ROW);

/**
 * Serves `QUERY_KIND.pull` if the replica serves the partition. Calls `onSent` for every page. While `mayLoseRows`
 * holds, the peer gets all readable rows but no last page, so that it does not count its copy as complete.
 */
export function servePull(
  replica: Replica,
  keyspaces: Keyspaces,
  partitionCount: number,
  onSent?: (to: NodeId, page: SentPage) => void,
  mayLoseRows?: (to: NodeId, partition: Partition, n: number | undefined) => Promise<boolean>,
): QueryResponder {
  return (from, body, answer) => {
    const request = tryDecode(() => decode(REQUEST, body));
    if (request === undefined || request.partition >= partitionCount || !replica.serves(request.partition)) {
      answer(Buffer.alloc(0));
      return;
    }
    const { partition, n } = request;
    readPage(replica, keyspaces, request).then(
      async ({ encoded, rows, last, isFull }) => {
        const isLast = !isFull && (await mayLoseRows?.(from, partition, n)) !== true;
        if (!isLast && last === undefined) return answer(Buffer.alloc(0));
        const page = Buffer.concat([headerOf(isLast ? undefined : last, n), encoded]);
        onSent?.(from, { partition, n, rows, bytes: page.length, isLast });
        return answer(page);
      },
      (error: unknown) => {
        if (!(error instanceof StoreError)) throw error;
        answer(Buffer.alloc(0));
      },
    );
  };
}

/**
 * Fetches the page that follows `after`, optionally only keys with N = `n`. Returns undefined if the peer cannot serve
 * it now. Never rejects.
 */
export async function pullPage(
  peer: Peer,
  partition: Partition,
  after: KeyCursor | undefined,
  n?: number,
): Promise<PulledPage | undefined> {
  const answer = await queryPeer(peer, QUERY_KIND.pull, encode(REQUEST, { partition, after, n }));
  return typeof answer === 'string' ? undefined : readResponse(answer, partition);
}

/** Passes all of the peer's rows of the partition to `onRows`, page by page. Returns whether the pull completed. */
export async function pullPartition(
  peer: Peer,
  partition: Partition,
  onRows: (rows: readonly PulledRow[]) => Promise<boolean>,
): Promise<boolean> {
  let after: KeyCursor | undefined;
  for (;;) {
    const page = await pullPage(peer, partition, after);
    if (page === undefined || !(await onRows(page.rows))) return false;
    after = page.next;
    if (after === undefined) return true;
  }
}

/**
 * The throttle's charge for rows that restore a missing copy. It is low because the data is at risk until they arrive.
 */
export function refillUnits(rows: readonly PulledRow[]): number {
  const bytes = rows.reduce((sum, { object }) => sum + object.length, 0);
  return Math.min(rows.length, Math.ceil(Math.max(rows.length / BULK_ROWS_PER_UNIT, bytes / REFILL_BYTES_PER_UNIT)));
}

/** `last` is the last row that was scanned, whether or not it was requested. */
async function readPage(
  replica: Replica,
  keyspaces: Keyspaces,
  { partition, after, n }: PullRequest,
): Promise<{ encoded: Buffer; rows: number; last: KeyCursor | undefined; isFull: boolean }> {
  const writer = new FieldWriter();
  let rows = 0;
  let bytes = 0;
  let scannedCount = 0;
  let last: KeyCursor | undefined;
  let isFull = false;
  await replica.scans.scanPartition(
    partition,
    (scanned) => {
      for (const { address, record } of scanned) {
        const { db, key } = address;
        if (n === undefined || keyspaces.ofRow(address).n === n) {
          ROW.write(writer, { db, key, object: record });
          rows++;
          bytes += key.length + objectLength(record);
        }
        scannedCount++;
        last = address;
        isFull = rows >= PULL_ROWS_MAX || bytes >= PULL_BYTES_MAX || scannedCount >= PULL_SCANNED_MAX;
        if (isFull) return false;
      }
      return true;
    },
    after,
  );
  return { encoded: writer.finish(), rows, last, isFull };
}

/**
 * Encodes where the next page starts. A request that filters keys by their replication factor `n` skips rows, so it
 * gets an explicit cursor. An unfiltered request continues after the last row of the page.
 */
function headerOf(end: KeyCursor | undefined, n: number | undefined): Buffer {
  if (end === undefined) return Buffer.of(END);
  if (n === undefined) return Buffer.of(AFTER_LAST_ROW);
  return encode(prefixed(AFTER_CURSOR, KEY_CURSOR), end);
}

function readResponse(answer: Buffer, partition: Partition): PulledPage | undefined {
  return readFields(answer, (reader) => {
    const more = reader.u8();
    const cursor = more === AFTER_CURSOR ? KEY_CURSOR.read(reader) : undefined;
    const rows = ROWS.read(reader).map(({ db, key, object }) => ({ address: new Address(partition, db, key), object }));
    return { rows, next: more === AFTER_LAST_ROW ? rows.at(-1)?.address : cursor };
  });
}
