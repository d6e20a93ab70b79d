/**
 * What the node of a transaction asks the lead about a large collection of which it is no replica. The bodies of `QUERY_KIND.rows`, and of the
 * answers. Little-endian; append-only.
 *
 * ```
 *   range   u8 1 | owner | summary | flags u8 | from | to, if flag 4 | most u32       flags 1: the last comes first; 2: no hidden ones
 *           answer: u8 0 | more u8 | rows                                             more 1: the answer was full before the range had ended
 *   named   u8 2 | owner | summary | count u32 | count × name
 *           answer: u8 0 | count u32 | count × (there u8, length u32, object)         of the first names, at least of one
 *   seen    u8 3 | owner
 *           answer: u8 0 | length u32 | clock
 *   put     u8 4 | owner | loose u8 | rows                                            loose 1: `log`; 2: `fsync`
 *           answer: u8 0
 *   nothing answers that the rows do not have this summary any more. A failure is as for a transaction (`lock-messages.ts`)
 *   owner   db u8 | slot u16 | key       summary  count u32 | sum u32       rows  count u32 | count × (name | length u32 | object)
 *   name, from, to, key: length u32 and that many bytes
 * ```
 */
import type { Summary } from '../census/tally.js';
import type { Policy } from '../quorum/row-put.js';
import type { Element, ElementRange } from '../replica/elements.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../version/codec.js';
import { decodeSeen, encodeSeen } from '../version/collection.js';
import { objectAlone } from '../version/encoded.js';
import type { VersionVector } from '../version/object.js';
import { FieldReader, FieldWriter, MalformedFields, readEach } from '../wire/byte-fields.js';
import { checked, readAddress, writeAddress } from '../wire/row-fields.js';

export type RowsQuestion = { readonly owner: Address } & (
  | { readonly kind: 'range'; readonly summary: Summary; readonly range: ElementRange }
  | { readonly kind: 'named'; readonly summary: Summary; readonly names: readonly string[] }
  | { readonly kind: 'seen' }
  | { readonly kind: 'put'; readonly loose: Policy['loose']; readonly rows: readonly Element[] }
);

export interface RangeAnswer {
  readonly hasMore: boolean;
  readonly rows: readonly Element[];
}

const CODES = { range: 1, named: 2, seen: 3, put: 4 } as const;
const IS_BACK = 1;
const IS_SHOWN = 2;
const HAS_END = 4;
const LOOSE = [undefined, 'log', 'fsync'] as const;

export const WRITTEN = Buffer.of(0);
export const CHANGED = Buffer.alloc(0);

export function encodeRowsQuestion(question: RowsQuestion, partitionCount: number): Buffer {
  const writer = writeAddress(new FieldWriter().u8(CODES[question.kind]), question.owner, partitionCount);
  if ('summary' in question) writer.u32(question.summary.count).u32(question.summary.sum);
  if (question.kind === 'range') {
    const { from = '', to, isBack, isShown, most } = question.range;
    writer.u8((isBack ? IS_BACK : 0) + (isShown ? IS_SHOWN : 0) + (to === undefined ? 0 : HAS_END)).text(from);
    if (to !== undefined) writer.text(to);
    writer.u32(most);
  } else if (question.kind === 'named') {
    writer.u32(question.names.length);
    for (const name of question.names) writer.text(name);
  } else if (question.kind === 'put') writeRows(writer.u8(LOOSE.indexOf(question.loose)), question.rows);
  return writer.finish();
}

/** Copies the bytes. This and all that decodes throws `MalformedFields`. */
export function decodeRowsQuestion(body: Buffer, partitionCount: number): RowsQuestion {
  const reader = new FieldReader(Buffer.from(body));
  const code = reader.u8();
  const question = readQuestion(code, readAddress(reader, partitionCount), reader);
  reader.end();
  return question;
}

function readQuestion(code: number, owner: Address, reader: FieldReader): RowsQuestion {
  if (code === CODES.seen) return { kind: 'seen', owner };
  if (code === CODES.put) return { kind: 'put', owner, loose: LOOSE[reader.u8()], rows: readRows(reader) };
  const summary = { count: reader.u32(), sum: reader.u32() };
  if (code === CODES.named) return { kind: 'named', owner, summary, names: readEach(reader, () => reader.text()) };
  if (code !== CODES.range) throw new MalformedFields(`a question ${code} about rows is not known`);
  const [flags, from] = [reader.u8(), reader.text()];
  const end = (flags & HAS_END) === 0 ? {} : { to: reader.text() };
  const range = {
    from,
    ...end,
    isBack: (flags & IS_BACK) !== 0,
    isShown: (flags & IS_SHOWN) !== 0,
    most: reader.u32(),
  };
  if (range.most === 0) throw new MalformedFields('no row is asked for');
  return { kind: 'range', owner, summary, range };
}

export function encodeRange({ hasMore, rows }: RangeAnswer): Buffer {
  return writeRows(new FieldWriter().u8(0).u8(hasMore ? 1 : 0), rows).finish();
}

export function decodeRange(answer: Buffer): RangeAnswer {
  const reader = new FieldReader(answer, 1);
  return { hasMore: reader.u8() === 1, rows: readRows(reader) };
}

export function encodeNamed(objects: readonly (ObjectBytes | null)[]): Buffer {
  const writer = new FieldWriter().u8(0).u32(objects.length);
  for (const object of objects) writer.optionalBytes(object === null ? undefined : objectAlone(object));
  return writer.finish();
}

export function decodeNamed(answer: Buffer): (ObjectBytes | null)[] {
  const reader = new FieldReader(answer, 1);
  const objects = readEach(reader, () => checked(reader.optionalBytes()) ?? null);
  if (objects.length === 0) throw new MalformedFields('no row is answered');
  return objects;
}

export function encodeClock(clock: VersionVector): Buffer {
  return new FieldWriter().u8(0).bytes(encodeSeen(clock)).finish();
}

export function decodeClock(answer: Buffer): VersionVector {
  return decodeSeen(new FieldReader(answer, 1).bytes());
}

function writeRows(writer: FieldWriter, rows: readonly Element[]): FieldWriter {
  writer.u32(rows.length);
  for (const { name, object } of rows) writer.text(name).bytes(objectAlone(object));
  return writer;
}

function readRows(reader: FieldReader): Element[] {
  return readEach(reader, () => ({ name: reader.text(), object: checked(reader.bytes()) }));
}
