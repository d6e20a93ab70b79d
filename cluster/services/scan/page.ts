/**
 * The question for the next keys of partitions (`QUERY_KIND.scan`) and its answer. Little-endian.
 *
 * ```
 *   question:  db u8 | rows u16: wanted of each partition | count u16 | count x ( partition u16 | after u64 )
 *   answer:    for each partition of the question, in its order:
 *              0 u8: this node can't tell
 *              1 u8 | up to u64 | count u32 | count x ( hash u64 | state u8 | key )
 *              (empty: the question was malformed)
 *   state:     0: a read would not show the key, though it has a value; 1: it is there
 *   key:       length u32, then that many bytes
 * ```
 *
 * A page tells of all keys with a value whose hashes are above `after`, up to `up to`, in the order of their hashes; one that ends where it began says
 * that the node needs more time: it is to be asked again.
 */

import { readable, readFields } from '../../bytes/byte-fields.js';
import { decode, encode, FLAG, fieldsOf, listOf, maybe, restOf, TEXT, U8, U16, U64 } from '../../bytes/codecs.js';
import { DB_COUNT } from '../../ring/address.js';
import { PARTITION } from '../../wire/row-fields.js';
import { PAGE_ROWS_MAX, QUESTION_PLACES_MAX } from './limits.js';
import type { ScanPlace } from './place.js';

export interface ScanQuestion {
  readonly db: number;
  /** From 1 to PAGE_ROWS_MAX. */
  readonly rows: number;
  readonly places: readonly ScanPlace[];
}

/** What one replica says of a key. */
export interface ScanRow {
  readonly hash: number;
  /** Binary string. */
  readonly key: string;
  /** Whether a read of this copy alone would show a value. */
  readonly isLive: boolean;
}

export interface ScanPage {
  /** In the order of their hashes. */
  readonly rows: readonly ScanRow[];
  /** The page tells of all keys up to this hash. */
  readonly upTo: number;
}

const PLACE = fieldsOf<ScanPlace>({ partition: PARTITION, after: U64 });
const QUESTION = fieldsOf<ScanQuestion>({ db: U8, rows: U16, places: listOf(PLACE, U16) });
const ROW = fieldsOf<ScanRow>({ hash: U64, isLive: FLAG, key: TEXT });
const ANSWER = restOf(maybe(fieldsOf<ScanPage>({ upTo: U64, rows: listOf(ROW) })));

/** The body of the question, without its kind. */
export function encodeScanQuestion(question: ScanQuestion): Buffer {
  return encode(QUESTION, question);
}

/** Undefined: no such question. */
export function decodeScanQuestion(body: Buffer, partitionCount: number): ScanQuestion | undefined {
  const question = readable(() => decode(QUESTION, body));
  if (question === undefined) return undefined;
  const { db, rows, places } = question;
  if (db >= DB_COUNT || rows < 1 || rows > PAGE_ROWS_MAX || places.length > QUESTION_PLACES_MAX) return undefined;
  return places.every(({ partition }) => partition < partitionCount) ? question : undefined;
}

/** `pages`: one for each place of the question; undefined: this node can't tell. */
export function encodeScanAnswer(pages: readonly (ScanPage | undefined)[]): Buffer {
  return encode(ANSWER, pages);
}

/** A page for each of the places, or undefined for one that the node can't tell; undefined: no such answer. */
export function decodeScanAnswer(
  answer: Buffer,
  places: readonly ScanPlace[],
): readonly (ScanPage | undefined)[] | undefined {
  const pages = readFields(answer, ANSWER.read);
  if (pages?.length !== places.length) return undefined;
  return pages.every((page, at) => page === undefined || isOrdered(page, places[at])) ? pages : undefined;
}

function isOrdered({ rows, upTo }: ScanPage, { after }: ScanPlace): boolean {
  return (
    upTo >= after && rows.every(({ hash }, at) => hash >= (at === 0 ? after + 1 : rows[at - 1].hash) && hash <= upTo)
  );
}
