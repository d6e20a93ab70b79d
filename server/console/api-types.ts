/** Request and response types of `POST /api/NAME`. Keys and values are latin1 strings (one character per byte). */

import type {
  BigKeysReport,
  HistoryReport,
  HotKeysReport,
  NamedKey,
  QueuesReport,
  SlowLogReport,
} from '../monitoring/cluster/report-fields.js';
import type { StatusReport } from '../monitoring/cluster/status-report.js';
import type { Excerpt, TypeForm } from '../types/view/forms.js';

type Nothing = Record<string, never>;

export interface Api {
  login: [{ readonly user?: string; readonly password?: string }, LoginInfo];
  logout: [Nothing, Nothing];
  status: [Nothing, StatusReport];
  history: [{ readonly sinceMs: number; readonly command: string; readonly node: string }, HistoryReport];
  slowLog: [Nothing, SlowLogReport];
  hotKeys: [Nothing, HotKeysReport];
  bigKeys: [Nothing, BigKeysReport];
  queues: [Nothing, QueuesReport];
  groups: [{ readonly streams: readonly NamedKey[] }, readonly Group[]];
  indexes: [Nothing, readonly string[]];
  index: [{ readonly index: string }, IndexDetails];
  search: [IndexQuery, SearchResults];
  types: [Nothing, readonly TypeForm[]];
  keys: [Search | (Omit<Search, 'pattern'> & { readonly prefix: string }), KeyPage];
  key: [NamedKey, KeyDetails];
  elements: [NamedKey & { readonly type: string; readonly cursor: string }, ElementPage];
  /** The compact text of a value that is shown as a tree. Empty if the key does not exist. */
  document: [TypedKey, Excerpt & Versioned];
  element: [TypedKey & { readonly id: string }, ElementDetails];
  /** A `ttlSeconds` of 0 means no TTL. */
  create: [TypedKey & Filled & { readonly ttlSeconds: number }, Nothing];
  add: [TypedKey & Seen & Filled, Nothing];
  edit: [TypedKey & Seen & Filled, Nothing];
  remove: [TypedKey & Seen, Nothing];
  /** Without a version, these three apply even if the key has changed. */
  expire: [TypedKey & Versioned & { readonly ttlSeconds: number }, Nothing];
  rename: [TypedKey & Versioned & { readonly name: string }, Nothing];
  delete: [TypedKey & Versioned, Nothing];
  matches: [Search, Matches];
  deleteMatches: [{ readonly db: number; readonly keys: Matches['keys'] }, Deleted];
}

interface Search {
  readonly db: number;
  /** A glob pattern. */
  readonly pattern: string;
  readonly type: string;
  readonly cursor: string;
}

type TypedKey = NamedKey & { readonly type: string };
type Filled = { readonly values: readonly string[] };

interface Versioned {
  /** The key's version from before the data was read. Null if the key is missing or the user may not watch it. */
  readonly version: string | null;
}

/** An element as it was shown. Without a digest of its values, any change of the key is a conflict. */
export interface Seen extends Versioned {
  readonly id: string;
  readonly digest: string | null;
}

export interface ElementDetails extends Versioned {
  /** The key's current type. */
  readonly type: string;
  /** Null if the element does not exist. */
  readonly values: readonly Excerpt[] | null;
  readonly digest?: string;
}

export interface Matches {
  readonly keys: readonly { readonly key: string; readonly version: string }[];
  /** Number of further keys that match, but that the user may not delete. */
  readonly denied: number;
  readonly cursor: string;
}

export interface Deleted {
  readonly deleted: number;
}

export interface LoginInfo {
  readonly token: string;
  readonly user: string;
  readonly hasPassword: boolean;
  readonly clusterName: string;
  readonly databases: number;
  readonly version: string;
}

export interface KeyPage {
  readonly keys: readonly { readonly key: string; readonly type: string }[];
  /** Cursor for the next page, or empty on the last page. Send an empty cursor to get the first page. */
  readonly cursor: string;
}

export interface KeyDetails extends Versioned {
  /** Why the user cannot change the key, or null. */
  readonly readOnly: string | null;
  /** `none` if the key does not exist. */
  readonly type: string;
  readonly ttlMs: number | null;
  /** Element count of a collection, or byte length of a string. */
  readonly length: number | null;
  /** Replica states from before read repair, or an error message if the user may not see them. */
  readonly copies: Copies | string;
  /** Names and values that describe a key whose items cannot be listed. Empty for other keys. */
  readonly properties: readonly (readonly [name: string, value: string])[];
  /** Empty unless the key is a string. */
  readonly siblings: readonly ShownSibling[];
}

export interface ShownSibling extends Excerpt {
  /** Prefix of the value's SHA-256, to match it with a `Version`. */
  readonly sha256: string;
}

export interface Copies {
  readonly partition: number;
  readonly areEqual: boolean;
  readonly replicas: readonly Replica[];
}

export interface Replica {
  readonly address: string;
  readonly role: string;
  /** `holds`, `nothing`, or the reason the replica did not respond. */
  readonly state: string;
  readonly versions: readonly Version[];
  /** Number of versions on other replicas that this replica has not seen. */
  readonly missing: number;
}

export interface Version {
  readonly dot: string;
  /** Write time in ISO 8601. */
  readonly written: string;
  readonly isDeletion: boolean;
  /** Whether another replica has a version that supersedes this one. */
  readonly isSuperseded: boolean;
  readonly bytes: number;
  /** The first digits of the value's SHA-256. */
  readonly sha256: string;
}

export interface ElementPage extends Versioned {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly Excerpt[])[];
  /** For each row, the element that begins in it, if it can be changed. */
  readonly elements: readonly ({ readonly id: string; readonly digest: string } | null)[];
  /** Cursor for the next page, or empty on the last page. */
  readonly cursor: string;
}

/** A stream consumer group. */
export interface Group extends NamedKey {
  readonly name: string;
  readonly consumers: number;
  /** Number of delivered but unacknowledged entries. `oldestPending` is the ID of the oldest. */
  readonly pending: number;
  readonly oldestPending: string | null;
  /** Number of undelivered entries, or null if unknown. */
  readonly lag: number | null;
}

/** A search index. The counts are those of the cluster. */
export interface IndexDetails {
  /** The type of its keys, as in `FT.CREATE`. */
  readonly on: string;
  readonly prefixes: readonly string[];
  readonly fields: readonly IndexField[];
  readonly documents: number;
  /** Number of keys that do not fit the schema. */
  readonly failures: number;
  /** The last such key that the serving node has met. */
  readonly lastFailure: { readonly key: string; readonly reason: Excerpt } | null;
}

export interface IndexField {
  readonly name: string;
  /** The field of a hash, or a path. */
  readonly identifier: string;
  readonly type: string;
  readonly options: string;
}

interface IndexQuery {
  readonly index: string;
  readonly query: string;
  readonly fields: readonly string[];
  /** A field, or empty for the order of relevance. */
  readonly sortBy: string;
  /** `desc` reverses the order of `sortBy`. */
  readonly order: string;
  readonly offset: number;
}

export interface SearchResults {
  readonly total: number;
  /** One value for each requested field. Null if the document lacks it. */
  readonly rows: readonly { readonly key: string; readonly values: readonly (Excerpt | null)[] }[];
}
