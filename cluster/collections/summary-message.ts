/**
 * Requests and responses of `QUERY_KIND.collection`, with which the leader of a large collection compares its elements
 * with other replicas. Little-endian; append-only.
 *
 * ```
 *             request                     response
 *   summary   u8 1 | owner                count u32 | checksum u32
 *   names     u8 2 | owner | from         count × (name | fingerprint u32), in order; the last page is short
 *   rest      u8 3 | id u64 | from u64    the next part of a large response (`deferred-replies.ts`)
 *   missed    u8 4 | owner | from u32     next u32 (0 on the last page) | rows whose writes the requester missed
 *   ahead     u8 5 | owner                empty. The receiver would be the key's next leader, and preloads it (`preloader.ts`)
 *   clock     u8 6 | owner                u8 1 | the joined vector clock of the rows
 *   held      u8 7 | owner | from         u8 1 | the next rows, also hidden ones and tombstones; none at the end
 *
 *   owner            db u8 | slot u16 | key
 *   row              name | length u32 | object
 *   name, from, key  length u32 | bytes
 * ```
 */

import { readFields } from '../bytes/byte-fields.js';
import {
  type Codec,
  encode,
  fieldsOf,
  oneOf,
  prefixed,
  restOf,
  TEXT,
  U32,
  U64,
  type ValueOf,
  where,
} from '../bytes/codecs.js';
import type { ReadDependencies } from '../quorum/dependencies.js';
import { queryOrRelay } from '../quorum/eligibility/relay.js';
import { DB_COUNT } from '../ring/address.js';
import type { Summary } from '../storage/counts/tally.js';
import type { Peer } from '../wire/peer.js';
import type { CallError } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import { CLOCK, OBJECT, withAddresses } from '../wire/row-fields.js';

export const SUMMARY = fieldsOf<Summary>({ count: U32, sum: U32 });
export const ELEMENT_ROW = fieldsOf({ name: TEXT, object: OBJECT });
export const NAMES = prefixed(1, restOf(fieldsOf({ name: TEXT, fingerprint: U32 })));
export const JOINED_CLOCK = prefixed(1, CLOCK);
export const HELD = prefixed(1, restOf(ELEMENT_ROW));
export const MISSED = fieldsOf({ next: U32, rows: restOf(ELEMENT_ROW) });

const rest = [3, { id: U64, from: U64 }] as const;
export const REST_QUERY = oneOf('kind', { rest });

export const collectionQuery = withAddresses((address) => {
  const owner = where(address, ({ db }) => db < DB_COUNT, 'invalid database number');
  return oneOf('kind', {
    summary: [1, { owner }],
    names: [2, { owner, from: TEXT }],
    rest,
    missed: [4, { owner, from: U32 }],
    ahead: [5, { owner }],
    clock: [6, { owner }],
    held: [7, { owner, from: TEXT }],
  });
});

export type CollectionQuery = ValueOf<ReturnType<typeof collectionQuery>>;

/** Resolves to the peer's response. A malformed one counts as refused. */
export async function queryCollection<T>(
  peer: Peer,
  { leaders, routes }: Pick<ReadDependencies, 'leaders' | 'routes'>,
  query: CollectionQuery,
  response: Codec<T>,
): Promise<T | CallError> {
  const reply = await queryOrRelay(
    leaders,
    peer,
    QUERY_KIND.collection,
    encode(collectionQuery(routes.partitionCount), query),
  );
  return typeof reply === 'string' ? reply : (readFields(reply, response.read) ?? 'refused');
}
