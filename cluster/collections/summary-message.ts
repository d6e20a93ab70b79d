/**
 * How the lead of a large collection asks other replicas whether they have the same elements. The bodies of `QUERY_KIND.collection`, and
 * of the answers. Little-endian; append-only.
 *
 * ```
 *   summary   u8 1 | owner                         answer: count u32 | sum u32
 *   names     u8 2 | owner | from                  answer: count × (name | fingerprint u32), in order; the last page is short
 *   rest      u8 3 | id u64 | from u64              answer: some bytes of an answer that is kept here (`long-answers.ts`)
 *   missed    u8 4 | owner | from u32               answer: next u32 | rows, of whose writes the asker has missed some; next: 0 after the last ones
 *                                                   row: name | length u32 | object
 *   ahead     u8 5 | owner                         answer: nothing. The receiver would lead the key next, and preloads it (`preloader.ts`)
 *   owner     db u8 | slot u16 | key               name, from, key: length u32 and that many bytes
 * ```
 */
import type { Summary } from '../census/tally.js';
import { Address, DB_COUNT } from '../ring/address.js';
import { partitionOf, SLOT_COUNT, type Slot, slotsOf } from '../ring/slots.js';
import { FieldReader, FieldWriter, MalformedFields } from '../wire/byte-fields.js';

export type CollectionQuestion =
  | { readonly kind: 'summary'; readonly owner: Address }
  | { readonly kind: 'ahead'; readonly owner: Address }
  | { readonly kind: 'names'; readonly owner: Address; readonly from: string }
  | { readonly kind: 'missed'; readonly owner: Address; readonly from: number }
  | { readonly kind: 'rest'; readonly id: number; readonly from: number };

/** An element that lives, and the fingerprint of its version. */
export interface NamedVersion {
  readonly name: string;
  readonly fingerprint: number;
}

const CODES = { summary: 1, names: 2, rest: 3, missed: 4, ahead: 5 } as const;

export function encodeRestQuestion(id: number, from: number): Buffer {
  return new FieldWriter(17).u8(CODES.rest).u64(id).u64(from).finish();
}

export function encodeQuestion(
  question: Exclude<CollectionQuestion, { kind: 'rest' }>,
  partitionCount: number,
): Buffer {
  const { partition, db, key } = question.owner;
  const writer = new FieldWriter(16 + key.length)
    .u8(CODES[question.kind])
    .u8(db)
    .u16(slotsOf(partition, partitionCount).first)
    .text(key);
  if (question.kind === 'names') writer.text(question.from);
  if (question.kind === 'missed') writer.u32(question.from);
  return writer.finish();
}

/** Throws `MalformedFields`. */
export function decodeQuestion(body: Buffer, partitionCount: number): CollectionQuestion {
  const reader = new FieldReader(body);
  const code = reader.u8();
  if (code === CODES.rest) {
    const rest = { kind: 'rest', id: reader.u64(), from: reader.u64() } as const;
    reader.end();
    return rest;
  }
  const [db, slot] = [reader.u8(), reader.u16() as Slot];
  if (db >= DB_COUNT || slot >= SLOT_COUNT) throw new MalformedFields('a collection is nowhere');
  const owner = new Address(partitionOf(slot, partitionCount), db, reader.text());
  const question = questionAbout(owner, code, reader);
  reader.end();
  return question;
}

function questionAbout(owner: Address, code: number, reader: FieldReader): CollectionQuestion {
  switch (code) {
    case CODES.summary:
      return { kind: 'summary', owner };
    case CODES.ahead:
      return { kind: 'ahead', owner };
    case CODES.names:
      return { kind: 'names', owner, from: reader.text() };
    case CODES.missed:
      return { kind: 'missed', owner, from: reader.u32() };
    default:
      throw new MalformedFields(`question ${code} is not known`);
  }
}

export function encodeSummary({ count, sum }: Summary): Buffer {
  return new FieldWriter(8).u32(count).u32(sum).finish();
}

/** Throws `MalformedFields`. */
export function decodeSummary(answer: Buffer): Summary {
  const reader = new FieldReader(answer);
  return { count: reader.u32(), sum: reader.u32() };
}

export function encodeNames(names: readonly NamedVersion[]): Buffer {
  const writer = new FieldWriter(32 * names.length + 1).u8(1);
  for (const { name, fingerprint } of names) writer.text(name).u32(fingerprint);
  return writer.finish();
}

/** Throws `MalformedFields`. */
export function decodeNames(answer: Buffer): NamedVersion[] {
  const reader = new FieldReader(answer);
  reader.u8();
  const names: NamedVersion[] = [];
  while (!reader.isAtEnd()) names.push({ name: reader.text(), fingerprint: reader.u32() });
  return names;
}

/** Some of the rows that a node has missed. */
export interface MissedRows {
  /** Where the next ones begin; 0: there are none. */
  readonly next: number;
  readonly rows: readonly { readonly name: string; readonly object: Buffer }[];
}

export function encodeMissed({ next, rows }: MissedRows): Buffer {
  const writer = new FieldWriter(64 * rows.length + 4).u32(next);
  for (const { name, object } of rows) writer.text(name).bytes(object);
  return writer.finish();
}

/** Throws `MalformedFields`. The objects are slices of `answer`. */
export function decodeMissed(answer: Buffer): MissedRows {
  const reader = new FieldReader(answer);
  const next = reader.u32();
  const rows: { name: string; object: Buffer }[] = [];
  while (!reader.isAtEnd()) rows.push({ name: reader.text(), object: reader.bytes() });
  return { next, rows };
}
