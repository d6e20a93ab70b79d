/**
 * The calls of the link protocol. Codes are never reused. Rows carry no partition, because the rings of sites differ.
 */

import { MalformedFields } from '../bytes/byte-fields.js';
import {
  BYTES,
  type Codec,
  enumOf,
  FLAG,
  fieldsOf,
  listOf,
  mapOf,
  maybe,
  NO_FIELDS,
  restOf,
  TEXT,
  U8,
  U16,
  U32,
  U64,
  UTF8,
  where,
} from '../bytes/codecs.js';
import { textOf } from '../bytes/short-bytes.js';
import { PATTERN_LIST } from '../placement/pattern-state.js';
import type { PeerAddress } from '../ports/transport.js';
import type { FinalRow } from '../quorum/write-all.js';
import { type Candidate, ROUND_DROP, ROUND_HELD } from '../repair/tombstones/reap-request.js';
import { CONFIG_PART, CONFIG_SUMMARY } from '../replicated-config/config-message.js';
import type { ConfigState } from '../replicated-config/config-state.js';
import {
  decodeDatabaseRequest,
  encodeDatabaseRequest,
  IMMEDIATELY,
} from '../replicated-config/databases/database-message.js';
import type { DatabaseState } from '../replicated-config/databases/database-state.js';
import { Address, DB_COUNT, nameAt, ownerKey } from '../ring/address.js';
import type { Partitioner } from '../ring/partitioner.js';
import type { NodeId } from '../ring/ring.js';
import { type HashSlot, SLOT_COUNT } from '../ring/slots.js';
import type { SiteId } from '../versioning/actor.js';
import { highestCounter } from '../versioning/encoded.js';
import { COUNTER_MAX } from '../versioning/hybrid-clock.js';
import { keyError } from '../wire/limits.js';
import { OBJECT, PARTITION } from '../wire/row-fields.js';
import type { Call } from './rpc.js';
import {
  HOME_TABLE,
  type HomeTable,
  LINK_ADDRESSES,
  LINK_TOKEN,
  type LinkProgress,
  type LinkToken,
  PARTITION_COUNT,
  SITE_ID,
  SITE_TABLE,
  type SiteTable,
} from './site-state.js';

export interface SiteSummary {
  readonly name: string;
  readonly partitionCount: number;
  readonly keyCount: number;
}

/** What admission must know about a node or a whole site. */
export interface Survey extends SiteSummary {
  readonly addresses: readonly PeerAddress[];
  readonly settings: string;
  readonly hasRows: boolean;
  /** Whether any row is outside the local keyspaces. */
  readonly hasSharedRows: boolean;
  /** The function libraries, with digests in place of their code. */
  readonly libraries: ConfigState;
  readonly databases: DatabaseState;
}

/** The first message on a connection in each direction. It is repeated whenever its content changes. */
export interface Greeting {
  readonly from: SiteId;
  readonly to: SiteId;
  readonly token: LinkToken;
  readonly table: SiteTable;
  readonly homes: HomeTable;
  readonly settings: string;
  readonly databases: DatabaseState;
  readonly time: Buffer;
}

export interface LinkReport extends LinkProgress {
  /** The reporting node has sent its share of the writes before this time. */
  readonly done: number;
  readonly isConnected: boolean;
  /** The node is repairing dirty partitions of which it is the first primary. */
  readonly isRepairing: boolean;
  readonly verifiedAt: number;
}

export interface NodeReport {
  readonly process: number;
  /** Each write that the node began before this hybrid time has reached its replicas, or they are among `suspects`. */
  readonly stamp: number;
  readonly suspects: readonly NodeId[];
  /** A digest of the view from which the node has derived its share. */
  readonly view: string;
  readonly retainedBytes: number;
  readonly retainBytesMax: number;
  readonly links: ReadonlyMap<SiteId, LinkReport>;
}

const DATABASES: Codec<DatabaseState> = {
  write: (to, state) => to.bytes(encodeDatabaseRequest({ when: IMMEDIATELY, state })),
  read(from) {
    const request = decodeDatabaseRequest(from.bytes());
    if (request === undefined) throw new MalformedFields('invalid database state');
    return request.state;
  },
};
const SUMMARY_FIELDS = { name: UTF8, partitionCount: PARTITION_COUNT, keyCount: U64 };
const SURVEY = fieldsOf<Survey>({
  ...SUMMARY_FIELDS,
  addresses: LINK_ADDRESSES,
  settings: UTF8,
  hasRows: FLAG,
  hasSharedRows: FLAG,
  libraries: CONFIG_PART,
  databases: DATABASES,
});
const GREETING = fieldsOf<Greeting>({
  from: SITE_ID,
  to: SITE_ID,
  token: LINK_TOKEN,
  table: SITE_TABLE,
  homes: HOME_TABLE,
  settings: UTF8,
  databases: DATABASES,
  time: BYTES,
});
const JOIN_REQUEST = fieldsOf({ survey: SURVEY, merges: FLAG });
const JOIN_RESPONSE = fieldsOf({ greeting: GREETING, sites: listOf(fieldsOf<SiteSummary>(SUMMARY_FIELDS)) });
const REPORT = fieldsOf<NodeReport>({
  process: U32,
  stamp: U64,
  suspects: listOf(TEXT as Codec<NodeId>),
  view: TEXT,
  retainedBytes: U64,
  retainBytesMax: U64,
  links: mapOf(
    SITE_ID,
    fieldsOf<LinkReport>({
      sent: U64,
      received: U64,
      spread: U64,
      done: U64,
      isConnected: FLAG,
      isRepairing: FLAG,
      verifiedAt: U64,
    }),
  ),
});
export const MERGE_CODE = 5;
const REMAINDER: Codec<Buffer> = { write: (to, bytes) => to.raw(bytes), read: (from) => from.upTo(0) };
const SLOT = where(U16 as Codec<HashSlot>, (slot) => slot < SLOT_COUNT, 'invalid slot');
const VERSIONED = where(OBJECT, (object) => highestCounter(object) <= COUNTER_MAX, 'impossible timestamp');

function addressByKey(partitioner: Partitioner): Codec<Address> {
  return {
    write: (to, { db, key }) => to.u8(db).text(key),
    read(from) {
      const db = from.u8();
      const bytes = from.bytes();
      const isPlain = db < DB_COUNT;
      const key = isPlain ? '' : textOf(bytes);
      const error = !isPlain && nameAt(key) > key.length ? 'truncated element key' : keyError(db, bytes.length);
      if (error !== undefined) throw new MalformedFields(error);
      if (isPlain) return partitioner.addressOf(db, bytes);
      return new Address(partitioner.addressOf(0, Buffer.from(ownerKey({ db, key }), 'latin1')).partition, db, key);
    },
  };
}

function call<Q, R>(code: number, request: Codec<Q>, response: Codec<R>): Call<Q, R> {
  return { code, request, response };
}

/** `site` has greeted this site under the id `to` and the name `knownAs`. */
export interface LostLinkNotice {
  readonly to: SiteId;
  readonly site: string;
  readonly knownAs: string;
}

/** Indexes are sent on the wire, so only append. */
const UPGRADE_STAGES = ['upgrading', 'finalized', 'switched'] as const;
export type UpgradeStage = (typeof UPGRADE_STAGES)[number];

/** See `upgrade-stage.ts`. Release 1.1.0 knows only the first call, and earlier releases neither. */
export const UPGRADE_STAGE = { code: 20, request: NO_FIELDS, response: enumOf<UpgradeStage>(UPGRADE_STAGES) };
export const READS_ALL_ROWS = { code: 24, request: NO_FIELDS, response: NO_FIELDS };
/**
 * Responds with the protocol version that the site has finalized or, with the flag, the lowest among it and its links.
 * Unknown to release 1.2.0.
 */
export const FINALIZED_VERSION = call(26, FLAG, U16);

export type SiteCalls = ReturnType<typeof siteCalls>;

/** A node that receives a call over a link answers for its site, often by repeating the call at other nodes. */
export function siteCalls(partitioner: Partitioner) {
  const address = addressByKey(partitioner);
  // Written out, because `fieldsOf` is slow for this many values.
  const row: Codec<FinalRow> = {
    write(to, each) {
      address.write(to, each.address);
      VERSIONED.write(to, each.object);
    },
    read: (from) => ({ address: address.read(from), object: VERSIONED.read(from) }),
  };
  const versions = listOf(fieldsOf<Candidate>({ address, fingerprint: U32 }));
  return {
    /** An empty response means that the caller's site was removed. */
    greet: call(1, GREETING, maybe(GREETING)),
    /** From a site that has not finished its upgrade to release 1.1.0. It is always refused. */
    oldJoin: call(2, JOIN_REQUEST, JOIN_RESPONSE),
    join: call(19, JOIN_REQUEST, JOIN_RESPONSE),
    /** Responds with the site's placement patterns. With `isOffer`, it first adopts the caller's if it can. */
    patterns: call(21, fieldsOf({ patterns: PATTERN_LIST, isOffer: FLAG }), PATTERN_LIST),
    survey: call(3, NO_FIELDS, SURVEY),
    /** Responds with digests of the greeting and of the shared configuration. */
    marker: call(
      4,
      fieldsOf({ sent: U64, spread: U64, time: BYTES }),
      fieldsOf({ greeting: TEXT, config: TEXT, wallMs: U64 }),
    ),
    /** Responds with the refused rows. */
    merge: call(MERGE_CODE, restOf(row), listOf(address)),
    /** `merge`, for rows that a `RowBatch` has encoded. */
    mergeEncoded: { ...call(MERGE_CODE, REMAINDER, listOf(address)), bytesOf: (bytes: Buffer) => bytes },
    /** Responds with the root or the leaves of the Merkle tree of a slot range. */
    tree: call(6, fieldsOf({ first: SLOT, last: SLOT, withLeaves: FLAG }), BYTES),
    /** Responds with the rows whose versions differ. */
    offer: call(7, versions, listOf(address)),
    /** Responds with the candidates that were not confirmed. */
    reap: call(8, fieldsOf({ round: enumOf<number>([ROUND_HELD, ROUND_DROP]), candidates: versions }), listOf(address)),
    /** Responds with the hybrid time, for which the caller will then wait. */
    now: call(9, NO_FIELDS, U64),
    /** Applies the homes, and responds once all earlier writes have ended. */
    quiesce: call(13, HOME_TABLE, NO_FIELDS),
    /** Responds once all replicas have synced the rows that the site has received. */
    syncReplicas: call(14, NO_FIELDS, NO_FIELDS),
    /** Responds with the function libraries that the caller lacks. */
    libraries: call(15, CONFIG_SUMMARY, CONFIG_PART),
    /** The same for index definitions. Unknown to release 1.2.0. */
    indexes: call(27, CONFIG_SUMMARY, CONFIG_PART),
    /** Responds once the site has stored a changed index definition. Unknown to release 1.2.0. */
    storeIndex: call(28, CONFIG_PART, NO_FIELDS),
    publish: call(16, listOf(fieldsOf({ isSharded: FLAG, channel: TEXT, message: BYTES })), NO_FIELDS),
    /** Asks the site to compare a slot range with all its links now. Unknown to release 1.1.0. */
    compare: call(23, fieldsOf({ first: SLOT, last: SLOT }), NO_FIELDS),
    /** Responds with the site's `value-max-len`, or 0 until its upgrade to protocol 17 has ended. */
    valueBytesMax: call(25, NO_FIELDS, U32),
    // The remaining calls are used only within a site.
    mayAdopt: call(22, PATTERN_LIST, FLAG),
    addresses: call(17, NO_FIELDS, LINK_ADDRESSES),
    lostLink: call(18, fieldsOf<LostLinkNotice>({ to: SITE_ID, site: UTF8, knownAs: UTF8 }), NO_FIELDS),
    report: call(10, REPORT, NO_FIELDS),
    relay: call(11, fieldsOf({ site: SITE_ID, bytes: BYTES }), BYTES),
    localTree: call(12, fieldsOf({ partition: PARTITION, n: U8, withLeaves: FLAG }), BYTES),
  };
}
