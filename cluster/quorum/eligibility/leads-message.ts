/**
 * What nodes tell each other of who leads: the body of `QUERY_KIND.leads`, and the answers. Little-endian; append-only.
 *
 * ```
 *   note      u8 1 | last u8 | members 16 | count u32 | count × (node 20, in u64, out u64, whole u64)
 *                    members: a digest of who is one, and who holds what. last 1: to be noted even if the other node knows something else
 *   answer    as a note; last 1: it was noted, 0: the two have to compare what they know of the members first
 *   reach     u8 2 | node 20                     does the other node get an answer of that one?
 *   answer    u8: 1 if it does. Whoever is asked for itself answers so
 *   owed      u8 3                               how many writes has the other node still to bring to this one?
 *   answer    u32
 * ```
 */
import type { NodeId } from '../../ring/ring.js';
import { FieldReader, FieldWriter, MalformedFields } from '../../wire/byte-fields.js';
import { readStandings, type Standing, type Standings } from './standings.js';

const NOTE = 1;
const REACH = 2;
const OWED = 3;
/** The question for hints. */
export const ASK_OWED = Buffer.of(OWED);
const NODE_ID_BYTES = 20;
const DIGEST_BYTES = 16;

export type LeadsMessage =
  | {
      readonly kind: 'note';
      readonly isLast: boolean;
      readonly members: Buffer;
      readonly standings: readonly Standing[];
    }
  | { readonly kind: 'reach'; readonly node: NodeId }
  | { readonly kind: 'owed' };

/** `after`: the news up to which the other node knows everything. */
export function encodeNote(standings: Standings, members: Buffer, isLast: boolean, after = 0): Buffer {
  const writer = new FieldWriter().u8(NOTE).u8(isLast ? 1 : 0);
  return standings.write(writer.raw(members), after).finish();
}

export function encodeReach(node: NodeId): Buffer {
  return new FieldWriter().u8(REACH).hex(node, NODE_ID_BYTES).finish();
}

/** The answer to `owed`. Undefined: the node does not know yet, so it may be many. */
export function encodeOwed(writes: number | undefined): Buffer {
  return new FieldWriter().u32(Math.min(writes ?? OWED_MAX, OWED_MAX)).finish();
}

const OWED_MAX = 0xffffffff;

/** Throws `MalformedFields`. */
export function readLeadsMessage(body: Buffer): LeadsMessage {
  const reader = new FieldReader(Buffer.from(body));
  const message = readMessage(reader);
  reader.end();
  return message;
}

function readMessage(reader: FieldReader): LeadsMessage {
  const kind = reader.u8();
  if (kind === REACH) return { kind: 'reach', node: reader.hex(NODE_ID_BYTES) as NodeId };
  if (kind === OWED) return { kind: 'owed' };
  if (kind !== NOTE) throw new MalformedFields(`a message of the kind ${kind} is not known`);
  const isLast = reader.u8() === 1;
  return { kind: 'note', isLast, members: reader.raw(DIGEST_BYTES), standings: readStandings(reader) };
}
