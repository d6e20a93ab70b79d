/**
 * The messages of gossip between two nodes (`QUERY_KIND.gossip`). Little-endian; each begins with a format (1) and a
 * step.
 *
 * ```
 *   asker                                             answerer
 *     | -- DIGEST flags, founders, digests ------------> |
 *     | <------------------------------------- SAME ---- |   nothing to say: so it is nearly always
 *     | <-- LISTS flags, founders, dots, marks --------- |   or: this is what I know
 *     | -- GIVE flags, founders, parcel, wanted -------> |   what you lack, and what I lack
 *     | <----------------------------------- PARCEL ---- |
 *     | <----------------------------- REFUSED text ---- |   or, in place of any answer
 *
 *   flags     u8: 1, fresh: the sender stands alone and holds no key, so that it may take over the other's history
 *   founders  20 bytes: who founded the sender's cluster
 *   DIGEST    history 8 | events u32 | holdings 8
 *   LISTS     count u32, dots (14) | count u32, marks (node 20, version u64, folder 6)
 *   parcel    count u32, events (length u32, bytes) | count u32, holdings (length u32, bytes)
 *   GIVE      parcel | count u32, dots | count u32, node ids
 * ```
 */

import { MalformedFields } from '../bytes/byte-fields.js';
import {
  BYTES,
  type Codec,
  decode,
  encode,
  FLAG,
  fieldsOf,
  hexOf,
  listOf,
  NODE_ID,
  oneOf,
  prefixed,
  rawOf,
  U32,
  U64,
  UTF8,
  type ValueOf,
} from '../bytes/codecs.js';
import type { NodeId } from '../ring/ring.js';
import { type EventId, LIFE_BYTES } from './event.js';
import { DIGEST_BYTES, FOUNDERS_ID_BYTES } from './history.js';
import { FOLDER_BYTES, type HoldingMark } from './holding.js';

/** How a node describes its cluster before anything else. */
export interface Introduction {
  readonly isFresh: boolean;
  readonly founders: Buffer;
}

export interface Marked extends HoldingMark {
  readonly node: NodeId;
}

/** Encoded events and holdings to be sent. */
export interface Parcel {
  readonly events: readonly Buffer[];
  readonly holdings: readonly Buffer[];
}

const FORMAT = 1;
const FLAG_FRESH = 1;

const isFresh: Codec<boolean> = { write: FLAG.write, read: (from) => (from.u8() & FLAG_FRESH) !== 0 };
const introduction = { isFresh, founders: rawOf(FOUNDERS_ID_BYTES) };
const parcel = { events: listOf(BYTES), holdings: listOf(BYTES) };
const dots = listOf(fieldsOf<EventId>({ life: hexOf(LIFE_BYTES), counter: U64 }));
const marks = listOf(fieldsOf<Marked>({ node: NODE_ID, version: U64, folder: hexOf(FOLDER_BYTES) }));

/** Append-only: a number never gets another meaning. */
const STEPS = oneOf('step', {
  digest: [1, { ...introduction, history: rawOf(DIGEST_BYTES), events: U32, holdings: rawOf(DIGEST_BYTES) }],
  same: [2, {}],
  lists: [3, { ...introduction, dots, marks }],
  give: [4, { ...introduction, ...parcel, dots, nodes: listOf(NODE_ID) }],
  parcel: [5, parcel],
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
