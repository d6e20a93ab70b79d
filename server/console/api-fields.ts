/** What the page asks by `POST /api/NAME`, and what it is answered. Keys and values are strings with one char a byte. */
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
  login: [{ readonly user?: string; readonly password?: string }, Welcome];
  logout: [Nothing, Nothing];
  status: [Nothing, StatusReport];
  history: [{ readonly sinceMs: number; readonly command: string; readonly node: string }, HistoryReport];
  slowLog: [Nothing, SlowLogReport];
  hotKeys: [Nothing, HotKeysReport];
  bigKeys: [Nothing, BigKeysReport];
  queues: [Nothing, QueuesReport];
  groups: [{ readonly streams: readonly NamedKey[] }, readonly Group[]];
  keys: [{ readonly db: number; readonly prefix: string; readonly type: string; readonly cursor: string }, KeyPage];
  key: [NamedKey, ShownKey];
  elements: [NamedKey & { readonly type: string; readonly cursor: string }, ElementPage];
  merge: [NamedKey & { readonly token: string; readonly value: string }, Nothing];
}

export interface Welcome {
  readonly token: string;
  readonly user: string;
  readonly hasPassword: boolean;
  readonly clusterName: string;
  readonly databases: number;
  readonly version: string;
}

/** The beginning of a value, or all of it. */
export interface Excerpt {
  readonly bytes: string;
  readonly length: number;
}

export interface KeyPage {
  readonly keys: readonly { readonly key: string; readonly type: string }[];
  /** Of the next page. Empty: there is none. That of the first page is empty too. */
  readonly cursor: string;
}

export interface ShownKey {
  /** `none`: there is no such key. */
  readonly type: string;
  readonly ttlMs: number | null;
  /** Elements of a collection, bytes of a string. */
  readonly length: number | null;
  /** As they were before the key was read, which repairs them. A string says why they are not told. */
  readonly copies: Copies | string;
  /** Of a string. */
  readonly siblings: readonly Sibling[];
  /** With it a write replaces these siblings. Null: not all of them are shown whole, or the user may not write. */
  readonly token: string | null;
}

export interface Sibling extends Excerpt {
  /** As in `Version`. */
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
  /** `holds`, `nothing`, or why it has not answered. */
  readonly state: string;
  readonly versions: readonly Version[];
  /** How many versions of other replicas it has not seen. */
  readonly missing: number;
}

export interface Version {
  readonly dot: string;
  /** ISO 8601. */
  readonly written: string;
  readonly isDeletion: boolean;
  /** Other replicas know that it was replaced. */
  readonly isSuperseded: boolean;
  readonly bytes: number;
  /** The first digits of the value's SHA-256. */
  readonly sha256: string;
}

export interface ElementPage {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly Excerpt[])[];
  /** As in `KeyPage`. */
  readonly cursor: string;
}

/** A group of consumers of a stream. */
export interface Group extends NamedKey {
  readonly name: string;
  readonly consumers: number;
  /** Entries that were delivered and not acknowledged, and the id of the oldest. */
  readonly pending: number;
  readonly oldestPending: string | null;
  /** Entries that were not delivered yet. Null: not known. */
  readonly lag: number | null;
}
