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

import { FieldReader, FieldWriter, MalformedFields } from '../bytes/byte-fields.js';
import {
  type Codec,
  decode,
  encode,
  enumOf,
  fieldsOf,
  listOf,
  NODE_ID,
  oneOf,
  prefixed,
  rawOf,
  U32,
  U64,
  type ValueOf,
} from '../bytes/codecs.js';
import type { Granted, LockedKey, LockRequest } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import { FAILURE } from '../routing/forwarded.js';
import type { Extent } from '../storage/counts/collections.js';
import { BUFFER, type Durability, FSYNC, LOG } from '../storage/replica/replica.js';
import { ACTOR_BYTES, type ActorId } from '../versioning/actor.js';
import { objectAlone } from '../versioning/encoded.js';
import { STAMP_BYTES } from '../wire/forward-stamp.js';
import { CLOCK, checked, OBJECT, withAddresses } from '../wire/row-fields.js';

/** From 1 on. */
const ROWS = [undefined, 'own', 'asked'] as const;
const HAS_EPOCH = 1;
const HAS_SUMMARY = 2;
const HAS_CLOCK = 4;
const HAS_EXTENT = 8;
const IS_STRICT = 8;
const SAYS_HELD = 64;

function lockRequest(key: Codec<Address>, saysHeld: boolean): Codec<LockRequest> {
  return {
    write(to, { address, reads, rows, isStrict }) {
      key.write(to, address);
      to.u8((reads ? 1 + ROWS.indexOf(rows) : 0) + (isStrict ? IS_STRICT : 0));
    },
    read(from) {
      const [address, reads] = [key.read(from), from.u8()];
      if (saysHeld && from.u8() === 1) from.u32();
      return { address, reads: reads !== 0, rows: ROWS[(reads & ~IS_STRICT) - 1], isStrict: (reads & IS_STRICT) !== 0 };
    },
  };
}

export const lockMessages = withAddresses((address) => {
  const changed = listOf(fieldsOf<FinalRow>({ address, object: OBJECT }));
  const lock = { id: U64, asked: U64, wanted: listOf(lockRequest(address, false)) };
  const held = { id: U64, asked: U64, stamp: rawOf(STAMP_BYTES), wanted: listOf(lockRequest(address, true)) };
  return {
    question: oneOf('kind', {
      take: [1, lock],
      commit: [
        2,
        { id: U64, own: U32, durability: enumOf<Durability | undefined>([undefined, BUFFER, LOG, FSYNC]), changed },
      ],
      'let go': [3, { ids: listOf(U64) }],
      ask: [4, { owner: NODE_ID, id: U64 }],
      hold: [5, { id: U64 }],
      add: [6, lock],
      more: [7, lock],
    }),
    /** Nodes of protocol 11 say what they hold, to spare the leader a read. This leader always reads. */
    saysHeld: oneOf('kind', { take: [SAYS_HELD + 1, held], add: [SAYS_HELD + 6, held], more: [SAYS_HELD + 7, held] }),
    /** The response to `ask`. */
    knownRows: prefixed(0, changed),
  };
});

export type TransactionQuestion = ValueOf<ReturnType<typeof lockMessages>['question']>;

export function encodeQuestion(question: TransactionQuestion, partitionCount: number): Buffer {
  return encode(lockMessages(partitionCount).question, question);
}

/** Reads a question and copies its bytes. Throws `MalformedFields`. */
export function decodeQuestion(body: Buffer, partitionCount: number): TransactionQuestion {
  const { question, saysHeld } = lockMessages(partitionCount);
  return decode<TransactionQuestion>((body[0] & SAYS_HELD) === 0 ? question : saysHeld, Buffer.from(body));
}

/** The failure that an answer tells. Undefined: it went well. Throws `MalformedFields`. */
export function failureIn(answer: Buffer): Failure | undefined {
  if (answer.length === 0) return { code: 'Overloaded', reason: 'a node could not take part in the transaction' };
  return answer[0] === 0 ? undefined : decode(FAILURE, answer);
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
    if (atLead !== undefined) CLOCK.write(writer, atLead.clock);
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
    const clock = (known & HAS_CLOCK) === 0 ? undefined : CLOCK.read(reader);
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
