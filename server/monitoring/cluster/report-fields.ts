/**
 * The JSON replies of the cluster-wide report commands. This file has no imports, because the web console imports it.
 * Keys and arguments are latin1 strings (one character per byte). Nodes are identified by id.
 */

export interface Report {
  /** The nodes that did not respond within about a second. */
  readonly silent: readonly string[];
}

/** One value per entry of `timesMs`, or null for a step without data. */
export type Series = readonly (number | null)[];

/** `DYNAMO HISTORY [SINCE ms] [COMMAND name] [NODE id]` */
export interface HistoryReport extends Report {
  readonly stepMs: number;
  /**
   * End time of each sampling interval, oldest first and without gaps. With `SINCE`, only intervals that ended after
   * that time.
   */
  readonly timesMs: readonly number[];
  /**
   * Covers the full hour, even with `SINCE`, most called first. Names are as in `INFO commandstats`: `get`,
   * `config|set`.
   */
  readonly commands: readonly CommandCalls[];
  /**
   * These four series cover the selected command and node, or all by default. Percentiles are null for steps without
   * calls.
   */
  readonly perSecond: Series;
  readonly p50Us: Series;
  readonly p99Us: Series;
  readonly p999Us: Series;
  /**
   * Error replies of the selected node, for all commands. Availability errors are `NOREPLICAS`, `CLUSTERDOWN`,
   * `INDOUBT`, `TRYAGAIN`, `IOERR` and `OOM`. All others are client errors.
   */
  readonly availabilityErrorsPerSecond: Series;
  readonly clientErrorsPerSecond: Series;
  readonly nodes: readonly NodeHistory[];
  /** Events of the full hour, even with `SINCE`, oldest first. */
  readonly marks: readonly TimelineEvent[];
}

export interface CommandCalls {
  readonly name: string;
  readonly calls: number;
}

export interface NodeHistory {
  readonly id: string;
  /** The usage counted against `maxmemory` if it is set, otherwise the resident memory of the process. */
  readonly memoryBytes: Series;
  /** `maxmemory` if it is set, otherwise the memory of the machine or container. */
  readonly memoryMaxBytes: number;
  /** Whether `maxmemory` is set, and a node that reaches it evicts keys or keeps them only on its disk. */
  readonly isBounded: boolean;
  /** Whether keys are evicted when the memory is full. */
  readonly evicts: boolean;
  /** Usage of the entire file system that holds the data directory. */
  readonly diskUsedBytes: Series;
  /** 0 if unknown. */
  readonly diskFreeBytes: number;
  /** Estimated seconds until full. Null if usage is not growing steadily or there is too little data. */
  readonly memoryFullInS: number | null;
  readonly diskFullInS: number | null;
}

export interface TimelineEvent {
  readonly atMs: number;
  readonly node: string;
  readonly what: 'down' | 'up' | 'started' | 'joined' | 'left' | 'forgotten' | 'changed';
  /** For `changed`, the names of the options set by `CONFIG SET`. Otherwise the node's address. */
  readonly detail: string;
}

/** A key and its database number, as clients pass it to `SELECT`. */
export interface NamedKey {
  readonly db: number;
  readonly key: string;
}

/** `DYNAMO HOTKEYS [count]` */
export interface HotKeysReport extends Report {
  /** Length of the sampling window. 0 for the first query, which starts the sampling. */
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
  /** The union of the top `count` keys by bytes and by element count, in descending order of bytes. */
  readonly keys: readonly BigKey[];
  /** Whether all keys have been scanned. The first query starts the scan, so poll until this is true. */
  readonly complete: boolean;
}

export interface BigKey extends NamedKey {
  /** As reported by `TYPE`. */
  readonly type: string;
  /** Bytes stored per replica: key, values and versions. */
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
  /** As reported by `TYPE`. For a missing key, the type that the blocked clients expect. */
  readonly type: string;
  readonly length: number;
  /** Number of clients blocked on the key, across all nodes. */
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
  /** The client's address, followed by a space and its name if it has one. */
  readonly client: string;
}
