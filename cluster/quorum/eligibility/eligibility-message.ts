/**
 * Leader eligibility messages: the body of `QUERY_KIND.leaders`, and its responses. Little-endian; append-only.
 *
 * ```
 *   note      u8 1 | last u8 | members 16 | count u32 | count × (node 20, epoch u64, revoked epoch u64, caught-up epoch u64)
 *                    members: digest of membership and ownership. last 1: confirm even if the digests differ
 *             u8 4 | the same, and after each entry: 0, or 1 | version u64 | count u32 | count × (prefix text, number u64)
 *                    protocol 13: a note with prefix claims
 *             u8 5 | the same, and after each list of claims: 0, or 1 | share u8
 *                    protocol 15: a note with shares
 *             u8 7 | the same | counter u64
 *                    protocol 16: a note with the sender's highest counter
 *             u8 9 | the same, and after each share: 0, or 1 | count u32 | count × (prefix text, applies u8)
 *                    protocol 17: a note with the keyspaces to which each share applies
 *   response  a note. last 1: confirmed; 0: the nodes must synchronize their membership first
 *   reach     u8 2 | node 20        can the receiver reach that node?
 *   response  u8: 1 if it can
 *   owed      u8 3                  how many hints does the receiver hold for the sender?
 *             u8 8 | node 20        protocol 16: and how many for that node? Orphans count as one
 *   response  u32
 *   busy      u8 6                  protocol 15: should a starting node take over its keys gradually?
 *   response  u8: 1 if it should
 * ```
 */

import {
  decode,
  encode,
  FLAG,
  fieldsOf,
  listOf,
  maybe,
  oneOf,
  rawOf,
  TEXT,
  U8,
  U32,
  U64,
  type ValueOf,
} from '../../bytes/codecs.js';
import { NODE_ID } from '../../ring/node-id-codec.js';
import type { NodeId } from '../../ring/ring.js';
import type { Claim, ClaimList } from './claims.js';
import type { Eligibility, EligibilityTable } from './eligibility-table.js';

const ELIGIBILITY = { node: NODE_ID, epoch: U64, revoked: U64, caughtUp: U64 };
const CLAIM_LIST = { version: U64, list: listOf(fieldsOf<Claim>({ prefix: TEXT, number: U64 })) };
const CLAIMS = fieldsOf<Omit<ClaimList, 'share' | 'scope'>>(CLAIM_LIST);
const SHARES = fieldsOf<Omit<ClaimList, 'scope'>>({ ...CLAIM_LIST, share: maybe(U8) });
const SCOPE = listOf(fieldsOf({ prefix: TEXT, applies: FLAG }));
const SCOPES = fieldsOf<ClaimList>({ ...CLAIM_LIST, share: maybe(U8), scope: maybe(SCOPE) });
const WITH_SHARES = listOf(fieldsOf<Eligibility>({ ...ELIGIBILITY, claims: maybe(SHARES) }));
const WITH_SCOPES = listOf(fieldsOf<Eligibility>({ ...ELIGIBILITY, claims: maybe(SCOPES) }));
const NOTE = { isLast: FLAG, members: rawOf(16) };
const MESSAGE = oneOf('kind', {
  note: [1, { ...NOTE, eligibility: listOf(fieldsOf<Omit<Eligibility, 'claims'>>(ELIGIBILITY)) }],
  reach: [2, { node: NODE_ID }],
  owed: [3, {}],
  claims: [4, { ...NOTE, eligibility: listOf(fieldsOf<Eligibility>({ ...ELIGIBILITY, claims: maybe(CLAIMS) })) }],
  shares: [5, { ...NOTE, eligibility: WITH_SHARES }],
  busy: [6, {}],
  clock: [7, { ...NOTE, eligibility: WITH_SHARES, counter: U64 }],
  owedTo: [8, { node: NODE_ID }],
  scopes: [9, { ...NOTE, eligibility: WITH_SCOPES, counter: U64 }],
});

export type EligibilityMessage = ValueOf<typeof MESSAGE>;

export const HINT_COUNT_QUERY = encode(MESSAGE, { kind: 'owed' });
export const BUSY_QUERY = encode(MESSAGE, { kind: 'busy' });

/** Includes only entries that changed after view version `after`, which the receiver has confirmed. */
export function encodeNote(
  eligibility: EligibilityTable,
  members: Buffer,
  isLast: boolean,
  after = 0,
  counter?: number,
): Buffer {
  const changed = eligibility.changedSince(after);
  if (changed.some(({ claims }) => claims?.scope !== undefined))
    return encode(MESSAGE, { kind: 'scopes', isLast, members, eligibility: changed, counter: counter ?? 0 });
  if (counter !== undefined) return encode(MESSAGE, { kind: 'clock', isLast, members, eligibility: changed, counter });
  const lists = changed.flatMap(({ claims }) => claims ?? []);
  const kind = lists.some(({ share }) => share !== undefined) ? 'shares' : lists.length > 0 ? 'claims' : 'note';
  return encode(MESSAGE, { kind, isLast, members, eligibility: changed });
}

export function encodeReach(node: NodeId): Buffer {
  return encode(MESSAGE, { kind: 'reach', node });
}

export function encodeOwedTo(node: NodeId): Buffer {
  return encode(MESSAGE, { kind: 'owedTo', node });
}

/** Encodes the response to `owed`. An unknown count is sent as the maximum. */
export function encodeHintCount(writes: number | undefined): Buffer {
  return encode(U32, Math.min(writes ?? HINT_COUNT_MAX, HINT_COUNT_MAX));
}

const HINT_COUNT_MAX = 0xffffffff;

/** Throws `MalformedFields`. */
export function readEligibilityMessage(body: Buffer): EligibilityMessage {
  return decode(MESSAGE, Buffer.from(body));
}
