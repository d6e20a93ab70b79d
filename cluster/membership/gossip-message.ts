/**
 * Gossip messages (`QUERY_KIND.gossip`). Little-endian; each starts with a format byte (1) and a step byte.
 *
 * ```
 *   initiator                                         responder
 *     | -- DIGEST flags, founders, digests ------------> |
 *     | <------------------------------------- SAME ---- |   the digests match (the common case)
 *     | <-- LISTS flags, founders, dots, marks --------- |   otherwise: the responder's event ids and ownership versions
 *     | -- GIVE flags, founders, delta, wanted --------> |   entries that the responder lacks, and a request for others
 *     | <----------------------------- PARCEL delta ---- |   the requested entries
 *     | <----------------------------- REFUSED text ---- |   may replace any response
 *
 *   flags     u8: 1, fresh: the sender is a single node without keys, so it may adopt the other's log
 *             2, its cluster was founded with neighbour placement; 4, that choice is tentative (`founding-scheme.ts`)
 *   founders  20 bytes: hash of the founders of the sender's cluster
 *   DIGEST    log digest 8 | events u32 | ownership digest 8
 *   LISTS     count u32, dots (14) | count u32, marks (node 20, version u64, directory id 6)
 *   delta     count u32, events (length u32, bytes) | count u32, ownership records (length u32, bytes)
 *   GIVE      delta | count u32, dots | count u32, node ids
 * ```
 */

import { MalformedFields } from '../bytes/byte-fields.js';
import {
  BYTES,
  type Codec,
  decode,
  encode,
  fieldsOf,
  hexOf,
  listOf,
  oneOf,
  prefixed,
  rawOf,
  U8,
  U32,
  U64,
  UTF8,
  type ValueOf,
} from '../bytes/codecs.js';
import { NODE_ID } from '../ring/node-id-codec.js';
import type { NodeId } from '../ring/ring.js';
import { type EventId, INCARNATION_BYTES } from './event.js';
import type { FoundingScheme } from './founding-scheme.js';
import { DIGEST_BYTES, FOUNDERS_ID_BYTES } from './membership-log.js';
import { DIR_ID_BYTES, type OwnershipVersion } from './ownership.js';

export interface SenderFlags extends FoundingScheme {
  readonly isFresh: boolean;
}

/** The leading fields of a message, which identify the sender's cluster. */
export interface Introduction {
  readonly flags: SenderFlags;
  readonly founders: Buffer;
}

export interface NodeOwnershipVersion extends OwnershipVersion {
  readonly node: NodeId;
}

/** Encoded events and ownership records to send. */
export interface GossipDelta {
  readonly events: readonly Buffer[];
  readonly ownerships: readonly Buffer[];
}

const FORMAT = 1;
const FLAG_FRESH = 1;
const FLAG_NEIGHBOURS = 2;
const FLAG_TENTATIVE = 4;

const flags: Codec<SenderFlags> = {
  write: (to, { isFresh, scheme, isTentative }) =>
    U8.write(
      to,
      (isFresh ? FLAG_FRESH : 0) | (scheme === 'neighbours' ? FLAG_NEIGHBOURS : 0) | (isTentative ? FLAG_TENTATIVE : 0),
    ),
  read: (from) => {
    const bits = from.u8();
    const scheme = (bits & FLAG_NEIGHBOURS) === 0 ? 'scattered' : 'neighbours';
    return { isFresh: (bits & FLAG_FRESH) !== 0, scheme, isTentative: (bits & FLAG_TENTATIVE) !== 0 };
  },
};
const introduction = { flags, founders: rawOf(FOUNDERS_ID_BYTES) };
const delta = { events: listOf(BYTES), ownerships: listOf(BYTES) };
const dots = listOf(fieldsOf<EventId>({ incarnation: hexOf(INCARNATION_BYTES), counter: U64 }));
const marks = listOf(fieldsOf<NodeOwnershipVersion>({ node: NODE_ID, version: U64, dirId: hexOf(DIR_ID_BYTES) }));

/** Append-only: never reuse or renumber a code. */
const STEPS = oneOf('step', {
  digest: [1, { ...introduction, history: rawOf(DIGEST_BYTES), events: U32, ownerships: rawOf(DIGEST_BYTES) }],
  same: [2, {}],
  lists: [3, { ...introduction, dots, marks }],
  give: [4, { ...introduction, ...delta, dots, nodes: listOf(NODE_ID) }],
  parcel: [5, delta],
  refused: [6, { text: UTF8 }],
});
const MESSAGE = prefixed(FORMAT, STEPS);

export type GossipMessage = ValueOf<typeof MESSAGE>;

export function encodeGossip(message: GossipMessage): Buffer {
  return encode(MESSAGE, message);
}

/** Reads a message, or returns the reason why it is invalid. Buffers in it are slices of `bytes`. */
export function decodeGossip(bytes: Buffer): GossipMessage | string {
  try {
    return decode(MESSAGE, bytes);
  } catch (error) {
    if (error instanceof MalformedFields) return error.message;
    throw error;
  }
}
