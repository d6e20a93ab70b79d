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
  keys: [{ readonly db: number; readonly prefix: string; readonly type: string; readonly cursor: string }, KeyPage];
  key: [NamedKey, KeyDetails];
  elements: [NamedKey & { readonly type: string; readonly cursor: string }, ElementPage];
  /** The compact text of a JSON document. Empty if the key does not exist. */
  document: [NamedKey, Excerpt];
  merge: [NamedKey & { readonly token: string; readonly value: string }, Nothing];
}

export interface LoginInfo {
  readonly token: string;
  readonly user: string;
  readonly hasPassword: boolean;
  readonly clusterName: string;
  readonly databases: number;
  readonly version: string;
}

/** A possibly truncated value, with its full length. */
export interface Excerpt {
  readonly bytes: string;
  readonly length: number;
}

export interface KeyPage {
  readonly keys: readonly { readonly key: string; readonly type: string }[];
  /** Cursor for the next page, or empty on the last page. Send an empty cursor to get the first page. */
  readonly cursor: string;
}

export interface KeyDetails {
  /** `none` if the key does not exist. */
  readonly type: string;
  readonly ttlMs: number | null;
  /** Element count of a collection, or byte length of a string. */
  readonly length: number | null;
  /** Replica states from before read repair, or an error message if the user may not see them. */
  readonly copies: Copies | string;
  /** Empty unless the key is a string. */
  readonly siblings: readonly ShownSibling[];
  /**
   * Context token for a write that replaces these siblings. Null if any sibling is truncated or the user may not write
   * the key.
   */
  readonly token: string | null;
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

export interface ElementPage {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly Excerpt[])[];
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
