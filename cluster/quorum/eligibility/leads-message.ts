/**
 * What nodes tell each other of who leads: the body of `QUERY_KIND.leads`, and the answers. Little-endian; append-only.
 *
 * ```
 *   note      u8 1 | last u8 | members 16 | count u32 | count × (node 20, in u64, out u64, whole u64)
 *                    members: a digest of who is one, and who holds what. last 1: to be noted even if the other node knows something else
 *             u8 4 | the same, and after each standing: 0, or 1 | version u64 | count u32 | count × (prefix text, number u64)
 *                    protocol 13: a note in which a standing has prefix claims
 *   answer    as a note; last 1: it was noted, 0: the two have to compare what they know of the members first
 *   reach     u8 2 | node 20                     does the other node get an answer of that one?
 *   answer    u8: 1 if it does. Whoever is asked for itself answers so
 *   owed      u8 3                               how many writes has the other node still to bring to this one?
 *   answer    u32
 * ```
 */

import {
  decode,
  encode,
  FLAG,
  fieldsOf,
  listOf,
  maybe,
  NODE_ID,
  oneOf,
  rawOf,
  TEXT,
  U32,
  U64,
  type ValueOf,
} from '../../bytes/codecs.js';
import type { NodeId } from '../../ring/ring.js';
import type { Claim, ClaimList } from './claims.js';
import type { Standing, Standings } from './standings.js';

const STANDING = { node: NODE_ID, in: U64, out: U64, whole: U64 };
const CLAIMS = fieldsOf<ClaimList>({ version: U64, list: listOf(fieldsOf<Claim>({ prefix: TEXT, number: U64 })) });
const NOTE = { isLast: FLAG, members: rawOf(16) };
const MESSAGE = oneOf('kind', {
  note: [1, { ...NOTE, standings: listOf(fieldsOf<Omit<Standing, 'claims'>>(STANDING)) }],
  reach: [2, { node: NODE_ID }],
  owed: [3, {}],
  claims: [4, { ...NOTE, standings: listOf(fieldsOf<Standing>({ ...STANDING, claims: maybe(CLAIMS) })) }],
});

export type LeadsMessage = ValueOf<typeof MESSAGE>;

/** The question for hints. */
export const ASK_OWED = encode(MESSAGE, { kind: 'owed' });

/** `after`: the news up to which the other node knows everything. */
export function encodeNote(standings: Standings, members: Buffer, isLast: boolean, after = 0): Buffer {
  const changed = standings.changedSince(after);
  const kind = changed.some(({ claims }) => claims !== undefined) ? 'claims' : 'note';
  return encode(MESSAGE, { kind, isLast, members, standings: changed });
}

export function encodeReach(node: NodeId): Buffer {
  return encode(MESSAGE, { kind: 'reach', node });
}

/** The answer to `owed`. Undefined: the node does not know yet, so it may be many. */
export function encodeOwed(writes: number | undefined): Buffer {
  return encode(U32, Math.min(writes ?? OWED_MAX, OWED_MAX));
}

const OWED_MAX = 0xffffffff;

/** Throws `MalformedFields`. */
export function readLeadsMessage(body: Buffer): LeadsMessage {
  return decode(MESSAGE, Buffer.from(body));
}
