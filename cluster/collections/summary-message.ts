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
import type { Routes } from '../placement/routes.js';
import { DB_COUNT } from '../ring/address.js';
import type { Summary } from '../storage/counts/tally.js';
import type { Peer } from '../wire/peer.js';
import { ask, type CallFault } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import { OBJECT, withAddresses } from '../wire/row-fields.js';

export const SUMMARY = fieldsOf<Summary>({ count: U32, sum: U32 });
export const ELEMENT_ROW = fieldsOf({ name: TEXT, object: OBJECT });
export const NAMES = prefixed(1, restOf(fieldsOf({ name: TEXT, fingerprint: U32 })));
export const MISSED = fieldsOf({ next: U32, rows: restOf(ELEMENT_ROW) });

const rest = [3, { id: U64, from: U64 }] as const;
export const REST_QUERY = oneOf('kind', { rest });

export const collectionQuery = withAddresses((address) => {
  const owner = where(address, ({ db }) => db < DB_COUNT, 'a database does not exist');
  return oneOf('kind', {
    summary: [1, { owner }],
    names: [2, { owner, from: TEXT }],
    rest,
    missed: [4, { owner, from: U32 }],
    ahead: [5, { owner }],
  });
});

export type CollectionQuery = ValueOf<ReturnType<typeof collectionQuery>>;

/** Resolves to the peer's response. A malformed one counts as refused. */
export async function queryCollection<T>(
  peer: Peer,
  { partitionCount }: Routes,
  query: CollectionQuery,
  response: Codec<T>,
): Promise<T | CallFault> {
  const answer = await ask(peer, QUERY_KIND.collection, encode(collectionQuery(partitionCount), query));
  return typeof answer === 'string' ? answer : (readFields(answer, response.read) ?? 'refused');
}
