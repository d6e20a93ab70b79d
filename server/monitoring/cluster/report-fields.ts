/**
 * What the commands about the whole cluster answer, as JSON. This file imports nothing, because the console's page imports it.
 * Names of keys and arguments have one char a byte (latin1). Nodes are named by their ids.
 */

export interface Report {
  /** The nodes that did not answer in about a second. */
  readonly silent: readonly string[];
}

/** A value for each of `timesMs`. Null: nothing is known of that step. */
export type Series = readonly (number | null)[];

/** `DYNAMO HISTORY [SINCE ms] [COMMAND name] [NODE id]` */
export interface HistoryReport extends Report {
  readonly stepMs: number;
  /** When each step ended, oldest first, without gaps. With `SINCE`, only those that ended later. */
  readonly timesMs: readonly number[];
  /** Of the whole hour, also with `SINCE`; most calls first. Names are as in `INFO commandstats`: `get`, `config|set`. */
  readonly commands: readonly CommandCalls[];
  /** These four are of the chosen command and node, else of all. Percentiles are null where nothing was called. */
  readonly perSecond: Series;
  readonly p50Us: Series;
  readonly p99Us: Series;
  readonly p999Us: Series;
  readonly nodes: readonly NodeHistory[];
  /** Oldest first. Of the whole hour, also with `SINCE`. */
  readonly marks: readonly Mark[];
}

export interface CommandCalls {
  readonly name: string;
  readonly calls: number;
}

export interface NodeHistory {
  readonly id: string;
  /** What `maxmemory` bounds, if that is set. Else the resident memory of the process. */
  readonly memoryBytes: Series;
  /** `maxmemory`, else the memory of the machine or container. */
  readonly memoryMaxBytes: number;
  /** Whether `maxmemory` is set. A node that has reached it evicts keys, or keeps them only on its disk. */
  readonly isBounded: boolean;
  /** Whether keys are evicted when the memory is full. */
  readonly evicts: boolean;
  /** Of the whole file system that the data folder is on. */
  readonly diskUsedBytes: Series;
  /** 0 also while nothing is known of the disk. */
  readonly diskFreeBytes: number;
  /** By the trend. Null: it does not grow steadily, or too little is known. */
  readonly memoryFullInS: number | null;
  readonly diskFullInS: number | null;
}

export interface Mark {
  readonly atMs: number;
  readonly node: string;
  readonly what: 'down' | 'up' | 'started' | 'joined' | 'left' | 'forgotten' | 'changed';
  /** For `changed`, the names of the options that `CONFIG SET` has set. Else the node's address. */
  readonly detail: string;
}

/** A key, in the database that clients `SELECT` by this number. */
export interface NamedKey {
  readonly db: number;
  readonly key: string;
}

/** `DYNAMO HOTKEYS [count]` */
export interface HotKeysReport extends Report {
  /** How long was counted. 0 at the first question, which begins the counting. */
  readonly seconds: number;
  /** The hottest first. */
  readonly keys: readonly HotKey[];
}

export interface HotKey extends NamedKey {
  /** Reads and writes. */
  readonly perSecond: number;
  readonly writesPerSecond: number;
}

/** `DYNAMO BIGKEYS [count]` */
export interface BigKeysReport extends Report {
  /** The `count` biggest by bytes and the `count` longest by elements, each once; most bytes first. */
  readonly keys: readonly BigKey[];
  /** Whether all keys have been looked at. The first question begins with that: ask again. */
  readonly complete: boolean;
}

export interface BigKey extends NamedKey {
  /** As `TYPE` says. */
  readonly type: string;
  /** What one replica stores: key, values and versions. */
  readonly bytes: number;
  /** Null for a string. */
  readonly elements: number | null;
}

/** `DYNAMO QUEUES [count]` */
export interface QueuesReport extends Report {
  /** The longest first. */
  readonly queues: readonly Queue[];
  readonly complete: boolean;
}

export interface Queue extends NamedKey {
  /** As `TYPE` says. For a key that does not exist, the type that clients wait for. */
  readonly type: string;
  readonly length: number;
  /** Clients that are blocked on it, at all nodes. */
  readonly waiting: number;
}

/** `DYNAMO SLOWLOG [count]` */
export interface SlowLogReport extends Report {
  /** The newest first. */
  readonly entries: readonly SlowRequest[];
}

export interface SlowRequest {
  readonly node: string;
  readonly atMs: number;
  readonly us: number;
  readonly args: readonly string[];
  /** Its address, and behind a space its name if it has one. */
  readonly client: string;
}
