/**
 * What the node of a transaction and the leads of its keys tell each other: the bodies of `QUERY_KIND.transaction`, and
 * of their answers. Little-endian; append-only.
 *
 * ```
 *   take      u8 1 | id u64 | asked u64 | count u32 | count × (key, reads u8)
 *                  reads 1: its value matters, 2: so it does, and the node has the rows of a large collection itself;
 *                  3: so it does, and the node will ask for the rows that it needs; + 8: it is strict
 *   answer    u8 0 | counter u64 | count × (actor 8 | known u8 | epoch: actor 8, counter u64 | there u8, object | summary: count u64, sum u32)
 *                  known: 1 if the epoch follows, and 2 if the summary of a large collection's rows does;
 *                  4: behind that, length u32 | the clock of the rows; 8: behind that, rows u64 | elements u64 | length u32 | reach, as a decimal
 *                  behind strict keys: length u32 | their terms (`../strict/questions.ts`)
 *                  if it is too long for a frame: where it is (`../routing/long-answers.ts`)
 *   commit    u8 2 | id u64 | own u32 | safe u8 | count u32 | count × (key, object)
 *                  the first `own` keys are those of this lead. safe 0: it writes these to their replicas;
 *                  else it merges all of them itself, with the durability safe - 1
 *                  count 0: its keys were written without it
 *   let go    u8 3 | count u32 | count × id u64                                also after a commit: all leads have it
 *   ask       u8 4 | node 20 | id u64                                          what is known of that node's transaction?
 *   answer    u8 0 | count u32 | count × (key, object)                         0: nothing
 *   hold      u8 5 | id u64                                                    does the lead still keep the keys for it?
 *   answer    u8 0, or nothing: it does not
 *   add       u8 6 | as `take`                                                 takes more keys, if nobody has or wants them
 *   answer    as for `take`, or nothing: it has taken none
 *   more      u8 7 | as `take`                                                 as `add`, if the lead still keeps keys for it
 *   take, add, more + 64: what the node holds itself. `asked` is followed by a stamp (`../wire/forward-stamp.ts`), each key by
 *                  known u8 | fingerprint u32, if known is 1
 *   failure   as the reply to a forwarded operation (`../routing/forwarded.ts`), whose first byte is not 0
 *   key       db u8 | slot u16 | length u32 | key
 * ```
 */

import type { Extent } from '../census/collections.js';
import type { Granted, LockedKey, LockRequest } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Durability } from '../replica/replica.js';
import type { NodeId } from '../ring/ring.js';
import { decodeReply, encodeReply } from '../routing/forwarded.js';
import { ACTOR_BYTES, type ActorId } from '../version/actor.js';
import { decodeSeen, encodeSeen } from '../version/collection.js';
import { objectAlone } from '../version/encoded.js';
import { FieldReader, FieldWriter, MalformedFields, readEach } from '../wire/byte-fields.js';
import { STAMP_BYTES } from '../wire/forward-stamp.js';
import { DURABILITY_MAX } from '../wire/limits.js';
import { checked, readAddress, writeAddress } from '../wire/row-fields.js';

const NODE_ID_BYTES = 20;
/** From 1 on. */
const ROWS = [undefined, 'own', 'asked'] as const;
const HAS_EPOCH = 1;
const HAS_SUMMARY = 2;
const HAS_CLOCK = 4;
const HAS_EXTENT = 8;
const IS_STRICT = 8;
const SAYS_HELD = 64;

export type TransactionQuestion =
  | {
      /** `add`: only if they are free. `more`: so too, for a transaction that has keys of this lead already. */
      readonly kind: 'take' | 'add' | 'more';
      readonly id: number;
      readonly asked: number;
      readonly wanted: readonly LockRequest[];
    }
  | {
      readonly kind: 'commit';
      readonly id: number;
      readonly own: number;
      readonly changed: readonly FinalRow[];
      /** As for `GivesKeys.commit`. */
      readonly durability: Durability | undefined;
    }
  | { readonly kind: 'let go'; readonly ids: readonly number[] }
  | { readonly kind: 'hold'; readonly id: number }
  | { readonly kind: 'ask'; readonly owner: NodeId; readonly id: number };

const CODES = { take: 1, commit: 2, 'let go': 3, ask: 4, hold: 5, add: 6, more: 7 } as const;

const TAKING: ReadonlySet<number> = new Set([CODES.take, CODES.add, CODES.more]);

export function encodeQuestion(question: TransactionQuestion, partitionCount: number): Buffer {
  const writer = new FieldWriter().u8(CODES[question.kind]);
  if (question.kind === 'ask') writer.hex(question.owner, NODE_ID_BYTES);
  if (question.kind === 'let go') {
    writer.u32(question.ids.length);
    for (const id of question.ids) writer.u64(id);
    return writer.finish();
  }
  writer.u64(question.id);
  if ('wanted' in question) {
    writer.u64(question.asked);
    writer.u32(question.wanted.length);
    for (const { address, reads, rows, isStrict } of question.wanted) {
      writeAddress(writer, address, partitionCount).u8(
        (reads ? 1 + ROWS.indexOf(rows) : 0) + (isStrict ? IS_STRICT : 0),
      );
    }
  } else if (question.kind === 'commit') {
    writer.u32(question.own).u8(question.durability === undefined ? 0 : question.durability + 1);
    writeChanged(writer, question.changed, partitionCount);
  }
  return writer.finish();
}

/** Reads a question and copies its bytes. Throws `MalformedFields`. */
export function decodeQuestion(body: Buffer, partitionCount: number): TransactionQuestion {
  const reader = new FieldReader(Buffer.from(body));
  const question = readQuestion(reader, partitionCount);
  reader.end();
  return question;
}

function readQuestion(reader: FieldReader, partitionCount: number): TransactionQuestion {
  const first = reader.u8();
  const saysHeld = (first & SAYS_HELD) !== 0;
  const code = first & ~SAYS_HELD;
  if (saysHeld && !TAKING.has(code)) throw new MalformedFields(`a question ${first} about transactions is not known`);
  switch (code) {
    case CODES.take:
    case CODES.add:
    case CODES.more: {
      const [id, asked] = [reader.u64(), reader.u64()];
      // Nodes of protocol 11 say what they hold, to spare the leader a read. This leader always reads.
      if (saysHeld) reader.raw(STAMP_BYTES);
      const wanted = readEach(reader, (): LockRequest => {
        const address = readAddress(reader, partitionCount);
        const reads = reader.u8();
        if (saysHeld && reader.u8() === 1) reader.u32();
        const key = { address, reads: reads !== 0, rows: ROWS[(reads & ~IS_STRICT) - 1] };
        return (reads & IS_STRICT) === 0 ? key : { ...key, isStrict: true };
      });
      const kind = code === CODES.take ? 'take' : code === CODES.add ? 'add' : 'more';
      return { kind, id, asked, wanted };
    }
    case CODES.commit: {
      const [id, own, safe] = [reader.u64(), reader.u32(), reader.u8()];
      if (safe > DURABILITY_MAX + 1) throw new MalformedFields(`durability ${safe - 1} is not known`);
      const durability = safe === 0 ? undefined : ((safe - 1) as Durability);
      return { kind: 'commit', id, own, durability, changed: readChanged(reader, partitionCount) };
    }
    case CODES['let go']:
      return { kind: 'let go', ids: readEach(reader, () => reader.u64()) };
    case CODES.hold:
      return { kind: 'hold', id: reader.u64() };
    case CODES.ask:
      return { kind: 'ask', owner: reader.hex(NODE_ID_BYTES) as NodeId, id: reader.u64() };
    default:
      throw new MalformedFields(`a question ${code} about transactions is not known`);
  }
}

export function encodeFailure(failure: Failure): Buffer {
  return encodeReply({ failure, applied: false, previous: undefined, object: undefined });
}

/** The failure that an answer tells. Undefined: it went well. Throws `MalformedFields`. */
export function failureIn(answer: Buffer): Failure | undefined {
  if (answer.length === 0) return { code: 'Overloaded', reason: 'a node could not take part in the transaction' };
  return answer[0] === 0 ? undefined : decodeReply(answer).failure;
}

export function encodeTaken({ counter, keys, terms }: Granted): Buffer {
  const writer = new FieldWriter().u8(0).u64(counter);
  for (const { object, actor, absentEpoch, summary, atLead } of keys) {
    const ofRows = (atLead === undefined ? 0 : HAS_CLOCK) + (atLead?.extent === undefined ? 0 : HAS_EXTENT);
    writer
      .raw(actor)
      .u8((absentEpoch === undefined ? 0 : HAS_EPOCH) + (summary === undefined ? 0 : HAS_SUMMARY) + ofRows);
    if (absentEpoch !== undefined) writer.hex(absentEpoch.actor, ACTOR_BYTES).u64(absentEpoch.counter);
    writer.optionalBytes(object === null ? undefined : objectAlone(object));
    if (summary !== undefined) writer.u64(summary.count).u32(summary.sum);
    if (atLead !== undefined) writer.bytes(encodeSeen(atLead.clock));
    if (atLead?.extent !== undefined)
      writer.u64(atLead.extent.rows).u64(atLead.extent.elements).text(String(atLead.extent.reach));
  }
  if (terms !== undefined) writer.bytes(terms);
  return writer.finish();
}

/** What a lead has given for these keys, in their order. Throws `MalformedFields`. */
export function decodeTaken(answer: Buffer, wanted: readonly LockRequest[]): Granted {
  const reader = new FieldReader(answer);
  reader.u8();
  const counter = reader.u64();
  const keys = wanted.map(({ address }): LockedKey => {
    const actor = reader.raw(ACTOR_BYTES);
    const known = reader.u8();
    const absentEpoch =
      (known & HAS_EPOCH) === 0 ? undefined : { actor: reader.hex(ACTOR_BYTES) as ActorId, counter: reader.u64() };
    const object = checked(reader.optionalBytes()) ?? null;
    const summary = (known & HAS_SUMMARY) === 0 ? undefined : { count: reader.u64(), sum: reader.u32() };
    const clock = (known & HAS_CLOCK) === 0 ? undefined : decodeSeen(reader.bytes());
    const extent = (known & HAS_EXTENT) === 0 ? undefined : readExtent(reader);
    return { address, actor, absentEpoch, object, summary, atLead: clock && { clock, extent } };
  });
  const terms = wanted[0]?.isStrict === true ? reader.bytes() : undefined;
  reader.end();
  return terms === undefined ? { counter, keys } : { counter, keys, terms };
}

function readExtent(reader: FieldReader): Extent {
  const extent = { rows: reader.u64(), elements: reader.u64(), reach: Number(reader.text()) };
  if (!Number.isFinite(extent.reach) || extent.reach < 0) throw new MalformedFields('a reach is no length');
  return extent;
}

export function encodeChanged(changed: readonly FinalRow[], partitionCount: number): Buffer {
  const writer = new FieldWriter().u8(0);
  writeChanged(writer, changed, partitionCount);
  return writer.finish();
}

/** Throws `MalformedFields`. */
export function decodeChanged(answer: Buffer, partitionCount: number): FinalRow[] {
  const reader = new FieldReader(answer);
  reader.u8();
  const changed = readChanged(reader, partitionCount);
  reader.end();
  return changed;
}

function writeChanged(writer: FieldWriter, changed: readonly FinalRow[], partitionCount: number): void {
  writer.u32(changed.length);
  for (const { address, object } of changed) {
    writeAddress(writer, address, partitionCount).bytes(objectAlone(object));
  }
}

function readChanged(reader: FieldReader, partitionCount: number): FinalRow[] {
  return readEach(reader, () => {
    const address = readAddress(reader, partitionCount);
    return { address, object: checked(reader.bytes()) };
  });
}
