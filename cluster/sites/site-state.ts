/** The state that all nodes of a linked site store. Updates can be merged in any order, any number of times. Pure. */

import {
  type Codec,
  encode,
  FLAG,
  fieldsOf,
  hexOf,
  listOf,
  mapOf,
  TEXT,
  trailing,
  U8,
  U16,
  U64,
  UTF8,
  where,
} from '../bytes/codecs.js';
import type { PeerAddress } from '../ports/transport.js';
import { partitionCountError } from '../ring/slots.js';
import type { SiteId } from '../versioning/actor.js';
import { ACTOR_BYTES } from '../versioning/actor.js';
import { SITES_MAX } from './limits.js';

export interface SiteEntry {
  /** Hybrid time of the last change. */
  readonly version: number;
  readonly name: string;
  readonly number: number;
  readonly partitionCount: number;
  readonly addresses: readonly PeerAddress[];
  /** Removal is final. A site that is linked again gets a new id. */
  readonly isRemoved: boolean;
}

export type SiteTable = ReadonlyMap<SiteId, SiteEntry>;

export interface Home {
  readonly term: number;
  /** `NO_SITE` if the home was cleared. */
  readonly site: SiteId;
  /** False while earlier writes are on their way to `site`. No site writes the keys in that time. */
  readonly isActive: boolean;
}

/** By key prefix. */
export type HomeTable = ReadonlyMap<string, Home>;

/** A random value that two sites replace every minute. A restored copy of either has an outdated one. */
export interface LinkToken {
  readonly generation: number;
  readonly current: string;
  readonly previous: string;
}

/** Hybrid times before which all acknowledged writes have crossed a link. 0 if unknown. */
export interface LinkProgress {
  sent: number;
  received: number;
  /** The other site's writes have reached all sites. */
  spread: number;
}

export interface SiteState {
  /** Hybrid time at which the site got its id. A later id replaces the whole state. */
  readonly since: number;
  readonly id: SiteId;
  /** All sites share `table` and `homes`. */
  readonly table: SiteTable;
  readonly homes: HomeTable;
  readonly tokens: ReadonlyMap<SiteId, LinkToken>;
  /** Saved every minute, so that the lag of a link that is down is still known after a restart. */
  readonly progress: ReadonlyMap<SiteId, Readonly<LinkProgress>>;
  /** The sites that have removed this one. */
  readonly removedBy: readonly SiteId[];
  /** The horizon at the hybrid time `at`, and an earlier horizon that has outlasted a grace period. */
  readonly checkpoint: { readonly at: number; readonly horizon: number; readonly reapableBefore: number };
  /** The protocol versions that other sites have finalized. Absent until this site has finalized version 17. */
  readonly versions?: ReadonlyMap<SiteId, number> | undefined;
}

export const NO_SITE = '00'.repeat(ACTOR_BYTES) as SiteId;
export const FIRST_TOKEN: LinkToken = { generation: 0, current: '', previous: '' };
export const UNLINKED: SiteState = {
  since: 0,
  id: NO_SITE,
  table: new Map(),
  homes: new Map(),
  tokens: new Map(),
  progress: new Map(),
  removedBy: [],
  checkpoint: { at: 0, horizon: 0, reapableBefore: 0 },
};

export const SITE_ID = hexOf(ACTOR_BYTES) as Codec<SiteId>;
export const LINK_ADDRESSES = listOf(fieldsOf<PeerAddress>({ host: UTF8, port: U16 }));
export const PARTITION_COUNT = where(
  U16,
  (count) => partitionCountError(count) === undefined,
  'invalid partition count',
);
export const LINK_TOKEN = fieldsOf<LinkToken>({ generation: U64, current: TEXT, previous: TEXT });
const ENTRY = fieldsOf<SiteEntry>({
  version: U64,
  name: UTF8,
  number: where(U8, (number) => number < SITES_MAX, 'invalid site number'),
  partitionCount: PARTITION_COUNT,
  addresses: LINK_ADDRESSES,
  isRemoved: FLAG,
});
const CHECKPOINT = fieldsOf<SiteState['checkpoint']>({ at: U64, horizon: U64, reapableBefore: U64 });
/** Within a term, the encoding orders homes by site, and an active home after its inactive form. */
const HOME = fieldsOf<Home>({ term: U64, site: SITE_ID, isActive: FLAG });
export const HOME_TABLE = mapOf(TEXT, HOME);
export const SITE_TABLE = mapOf(SITE_ID, ENTRY);
export const SITE_STATE = fieldsOf<SiteState>({
  since: U64,
  id: SITE_ID,
  table: SITE_TABLE,
  homes: HOME_TABLE,
  tokens: mapOf(SITE_ID, LINK_TOKEN),
  progress: mapOf(SITE_ID, fieldsOf<LinkProgress>({ sent: U64, received: U64, spread: U64 })),
  removedBy: listOf(SITE_ID),
  checkpoint: CHECKPOINT,
  versions: trailing(mapOf(SITE_ID, U16)),
});

/** Commutative, associative and idempotent. Returns `a` itself if `b` has nothing new. */
export function joinSiteStates(a: SiteState, b: SiteState): SiteState {
  if (a.since !== b.since) return a.since > b.since ? a : b;
  if (a.id !== b.id) return a.id > b.id ? a : b;
  const joined: SiteState = {
    ...a,
    table: joinMaps(a.table, b.table, (x, y) =>
      later(ENTRY, x, y, Number(x.isRemoved) - Number(y.isRemoved) || x.version - y.version),
    ),
    homes: joinMaps(a.homes, b.homes, (x, y) => later(HOME, x, y, x.term - y.term)),
    tokens: joinMaps(a.tokens, b.tokens, (x, y) => later(LINK_TOKEN, x, y, x.generation - y.generation)),
    progress: joinMaps(a.progress, b.progress, joinProgress),
    removedBy: [...new Set([...a.removedBy, ...b.removedBy])].sort(),
    checkpoint: later(CHECKPOINT, a.checkpoint, b.checkpoint, a.checkpoint.at - b.checkpoint.at),
    versions: a.versions && b.versions ? joinMaps(a.versions, b.versions, Math.max) : (a.versions ?? b.versions),
  };
  return encode(SITE_STATE, joined).equals(encode(SITE_STATE, a)) ? a : joined;
}

export function joinProgress(a: LinkProgress, b: LinkProgress = a): LinkProgress {
  return {
    sent: Math.max(a.sent, b.sent),
    received: Math.max(a.received, b.received),
    spread: Math.max(a.spread, b.spread),
  };
}

/** Also true after the last link was removed, because the site keeps its id and its homes. */
export function wasLinked({ id }: SiteState): boolean {
  return id !== NO_SITE;
}

/** The other sites with which this one replicates. */
export function linksOf({ id, table, removedBy }: SiteState): SiteTable {
  return new Map(
    [...table].filter(([other, { isRemoved }]) => other !== id && !isRemoved && !removedBy.includes(other)),
  );
}

/** `order` is positive if `a` is later. The encodings break a tie. */
function later<T>(codec: Codec<T>, a: T, b: T, order: number): T {
  return (order || encode(codec, a).compare(encode(codec, b))) >= 0 ? a : b;
}

function joinMaps<K, V>(a: ReadonlyMap<K, V>, b: ReadonlyMap<K, V>, pick: (x: V, y: V) => V): Map<K, V> {
  const joined = new Map(a);
  for (const [id, value] of b) joined.set(id, pick(a.get(id) ?? value, value));
  return new Map([...joined].sort(([x], [y]) => (x < y ? -1 : 1)));
}
