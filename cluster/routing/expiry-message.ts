/**
 * `QUERY_KIND.expiryRead`: a read has found a version near a deadline, and asks the key's leader for the time at which
 * to evaluate it. Since protocol 17.
 *
 * ```
 *   request    key | fingerprint u32 | stripped u64     the deadline of a value that the origin has dropped, or 0
 *   response   u8 0 | time u64                          this version was current at that time
 *              u8 1 | time u64 | exists u8, object      the key as a job has read it at that time
 *              u8 2                                     the key is busy
 *              u8 3                                     this node is not the leader
 *              u8 4                                     the leader could not read the key
 * ```
 */

import { fieldsOf, maybe, oneOf, U32, U64, type ValueOf } from '../bytes/codecs.js';
import { OBJECT, withAddresses } from '../wire/row-fields.js';

export const expiryRequests = withAddresses((address) => fieldsOf({ address, fingerprint: U32, strippedMs: U64 }));

export const EXPIRY_RESPONSE = oneOf('kind', {
  current: [0, { nowMs: U64 }],
  read: [1, { nowMs: U64, object: maybe(OBJECT) }],
  busy: [2, {}],
  notLeader: [3, {}],
  failed: [4, {}],
});

export type ExpiryRequest = ValueOf<ReturnType<typeof expiryRequests>>;
export type ExpiryResponse = ValueOf<typeof EXPIRY_RESPONSE>;
