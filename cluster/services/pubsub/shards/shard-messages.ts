/**
 * Wire format of `QUERY_KIND.shardChannels`. Little-endian; append-only. Lists and names start with a u32 length.
 *
 * ```
 *   register     u8 1 | epoch u64 | optional partitions | is last u8 | counts    response: one byte
 *   change       u8 2 | epoch u64 | counts                                       response: for each channel, [node 20]
 *   look up      u8 3 | is direct u8 | [channel]                                 response: for each, digest u64 | [node 20 | count u32]
 *   invalidate   u8 4 | [channel]                                                response: one byte
 *   list         u8 5 | optional channel to continue after | optional pattern    response: has more u8 | counts
 *
 *   counts       [channel | count u32]
 *   partitions   [u16], in the first part of a registration only
 * ```
 *
 * An empty response means that the request was rejected.
 */

import { tryDecode } from '../../../bytes/byte-fields.js';
import { chunksByBytes } from '../../../bytes/chunks.js';
import {
  type Codec,
  decode,
  encode,
  FLAG,
  fieldsOf,
  hexOf,
  listOf,
  mapOf,
  maybe,
  oneOf,
  TEXT,
  U16,
  U32,
  U64,
  type ValueOf,
} from '../../../bytes/codecs.js';
import type { NodeId } from '../../../ring/ring.js';
import type { Peer } from '../../../wire/peer.js';
import { queryPeer } from '../../../wire/peer-calls.js';
import { QUERY_KIND } from '../../../wire/queries.js';
import { CHANNELS_PER_REQUEST_MAX, UPDATE_CHUNK_BYTES } from '../limits.js';

/** How many clients of one node have subscribed to a shard channel. */
export interface ChannelCount {
  readonly name: string;
  readonly count: number;
}

/** What one node knows of a channel's subscribers. `digest` is the sum of the epochs of the nodes that it covers. */
export interface Listing {
  readonly digest: number;
  readonly counts: ReadonlyMap<NodeId, number>;
}

export interface Page {
  readonly hasMore: boolean;
  readonly counts: readonly ChannelCount[];
}

const NODE = hexOf(20) as Codec<NodeId>;
const COUNTS = listOf(fieldsOf<ChannelCount>({ name: TEXT, count: U32 }));

export const SHARD_REQUEST = oneOf('kind', {
  register: [1, { epoch: U64, partitions: maybe(listOf(U16)), isLast: FLAG, counts: COUNTS }],
  change: [2, { epoch: U64, counts: COUNTS }],
  lookUp: [3, { isDirect: FLAG, channels: listOf(TEXT) }],
  invalidate: [4, { channels: listOf(TEXT) }],
  list: [5, { after: maybe(TEXT), pattern: maybe(TEXT) }],
});
export type ShardRequest = ValueOf<typeof SHARD_REQUEST>;

export const WATCHERS = listOf(listOf(NODE));
export const LISTINGS = listOf(fieldsOf<Listing>({ digest: U64, counts: mapOf(NODE, U32) }));
export const PAGE = fieldsOf<Page>({ hasMore: FLAG, counts: COUNTS });

/** Resolves to undefined if the request fails or is rejected. */
export async function ask<T>(peer: Peer, request: ShardRequest, response: Codec<T>): Promise<T | undefined> {
  const bytes = await queryPeer(peer, QUERY_KIND.shardChannels, encode(SHARD_REQUEST, request));
  return typeof bytes === 'string' ? undefined : tryDecode(() => decode(response, bytes));
}

/** Divides channels among requests. */
export function perRequest<T extends string | { readonly name: string }>(channels: Iterable<T>): Generator<T[], void> {
  const bytesOf = (channel: T): number => (typeof channel === 'string' ? channel : channel.name).length;
  return chunksByBytes(channels, bytesOf, UPDATE_CHUNK_BYTES, CHANNELS_PER_REQUEST_MAX);
}
