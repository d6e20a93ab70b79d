/**
 * Wire format of `QUERY_KIND.scan`, which requests the next keys of several partitions. Little-endian.
 *
 * ```
 *   query:     db u8 | rows per partition u16 | count u16 | count x ( partition u16 | after u64 )
 *   response:  for each requested partition, in order:
 *              0 u8: this node cannot serve the partition
 *              1 u8 | up to u64 | count u32 | count x ( hash u64 | state u8 | key )
 *              (empty if the query was malformed)
 *   state:     0: the key has a value that a read would not return; 1: the key is live
 *   key:       length u32, then that many bytes
 * ```
 *
 * A page lists, in hash order, every key that has a value and a hash in (`after`, `up to`]. An empty range means that
 * the node needs more time and the query must be retried.
 *
 * A search for siblings sets the top bit of `rows per partition`. Each key is then followed by its version, encoded
 * like a key.
 *
 * Since version 17, a filter may follow the query: `pattern | 0 u8` or `pattern | 1 u8 | type`, both encoded like a key.
 * A page then omits the keys that do not pass, and ends with the number of keys examined, as a u32.
 */

import { readFields, tryDecode } from '../../bytes/byte-fields.js';
import {
  type Codec,
  decode,
  encode,
  FLAG,
  fieldsOf,
  listOf,
  maybe,
  restOf,
  TEXT,
  trailing,
  U8,
  U16,
  U32,
  U64,
} from '../../bytes/codecs.js';
import { DB_COUNT } from '../../ring/address.js';
import { PARTITION } from '../../wire/row-fields.js';
import type { KeyFilter } from './key-filter.js';
import { FILTER_BYTES_MAX, PAGE_ROWS_MAX, QUERY_PARTITIONS_MAX } from './limits.js';
import type { ScanPosition } from './scan-position.js';

export interface ScanQuery {
  readonly db: number;
  /** From 1 to PAGE_ROWS_MAX. */
  readonly rows: number;
  readonly positions: readonly ScanPosition[];
  /** Whether the scan looks only for keys with siblings. */
  readonly findsSiblings?: boolean;
  readonly filter?: KeyFilter;
}

/** One replica's view of a key. */
export interface ScanRow {
  readonly hash: number;
  /** Binary string. */
  readonly key: string;
  /** Whether a read of this replica alone would return a value, of the filter's type. */
  readonly isLive: boolean;
  /** Identifies the replica's writes, or is empty if they are siblings. Present only in a search for siblings. */
  readonly version?: string;
}

export interface ScanPage {
  /** Sorted by hash. */
  readonly rows: readonly ScanRow[];
  /** Highest hash that the page covers. */
  readonly upTo: number;
  /** The keys examined, including those omitted. Present only with a filter. */
  readonly examined?: number;
}

const FINDS_SIBLINGS = 0x8000;
const POSITION = fieldsOf<ScanPosition>({ partition: PARTITION, after: U64 });
const FILTER = trailing(fieldsOf<KeyFilter>({ pattern: TEXT, type: maybe(TEXT) }));
const QUERY = fieldsOf<Omit<ScanQuery, 'findsSiblings'>>({
  db: U8,
  rows: U16,
  positions: listOf(POSITION, U16),
  filter: FILTER,
});
const ROW = fieldsOf<Omit<ScanRow, 'version'>>({ hash: U64, isLive: FLAG, key: TEXT });
const VERSION: Codec<string | undefined> = { read: TEXT.read, write: (out, version = '') => TEXT.write(out, version) };
const VERSIONED_ROW = fieldsOf<ScanRow>({ hash: U64, isLive: FLAG, key: TEXT, version: VERSION });
const EXAMINED: Codec<number | undefined> = { read: U32.read, write: (out, count = 0) => U32.write(out, count) };

/** The parts of a query that determine the form of its response. */
type Form = Pick<ScanQuery, 'findsSiblings' | 'filter'>;

function responseOf({ findsSiblings, filter }: Form): Codec<readonly (ScanPage | undefined)[]> {
  const fields = { upTo: U64, rows: listOf<ScanRow>(findsSiblings ? VERSIONED_ROW : ROW) };
  const page = filter
    ? fieldsOf<ScanPage>({ ...fields, examined: EXAMINED })
    : fieldsOf<Omit<ScanPage, 'examined'>>(fields);
  return restOf(maybe<ScanPage>(page));
}

/** Encodes the query body, without the kind byte. */
export function encodeScanQuery(query: ScanQuery): Buffer {
  return encode(QUERY, query.findsSiblings ? { ...query, rows: query.rows | FINDS_SIBLINGS } : query);
}

/** Whether replicas accept the filter. */
export function isSendable({ pattern, type = '' }: KeyFilter): boolean {
  return pattern.length + type.length <= FILTER_BYTES_MAX;
}

/** Returns undefined if the query is malformed. */
export function decodeScanQuery(body: Buffer, partitionCount: number): ScanQuery | undefined {
  const sent = tryDecode(() => decode(QUERY, body));
  if (sent === undefined) return undefined;
  const { db, positions, filter } = sent;
  const rows = sent.rows % FINDS_SIBLINGS;
  if (filter !== undefined && !isSendable(filter)) return undefined;
  const query = { db, rows, positions, ...(rows < sent.rows && { findsSiblings: true }), ...(filter && { filter }) };
  if (db >= DB_COUNT || rows < 1 || rows > PAGE_ROWS_MAX || positions.length > QUERY_PARTITIONS_MAX) return undefined;
  return positions.every(({ partition }) => partition < partitionCount) ? query : undefined;
}

/** `pages` has one entry per requested position, undefined where this node cannot serve the partition. */
export function encodeScanResponse(pages: readonly (ScanPage | undefined)[], form: Form = {}): Buffer {
  return encode(responseOf(form), pages);
}

/**
 * Returns one page per position, undefined where the node could not serve it. Returns undefined if the response is
 * malformed.
 */
export function decodeScanResponse(
  response: Buffer,
  positions: readonly ScanPosition[],
  form: Form = {},
): readonly (ScanPage | undefined)[] | undefined {
  const pages = readFields(response, responseOf(form).read);
  if (pages?.length !== positions.length) return undefined;
  return pages.every((page, at) => page === undefined || isOrdered(page, positions[at])) ? pages : undefined;
}

function isOrdered({ rows, upTo }: ScanPage, { after }: ScanPosition): boolean {
  return (
    upTo >= after && rows.every(({ hash }, at) => hash >= (at === 0 ? after + 1 : rows[at - 1].hash) && hash <= upTo)
  );
}
