/** The data types of Redis and Valkey that Cartwheel lacks, and what to use instead. */

export interface RefusedType {
  /** The name in RDB data, and the reply to `TYPE`. */
  readonly name: string;
  /** Matches the names of its commands. */
  readonly commands?: RegExp;
  readonly advice: string;
}

export const REFUSED_TYPES: readonly RefusedType[] = [
  { name: 'MBbloomCF', commands: /^cf\./i, advice: 'cuckoo filters (CF.*) are not supported, so use a set' },
  {
    name: 'TopK-TYPE',
    commands: /^topk\./i,
    advice: 'top-k lists (TOPK.*) are not supported, so count in a sorted set with ZINCRBY',
  },
  {
    name: 'TDIS-TYPE',
    commands: /^tdigest\./i,
    advice: 't-digests (TDIGEST.*) are not supported, so rank the values in a sorted set',
  },
  {
    name: 'TSDB-TYPE',
    commands: /^(ts|timeseries)\./i,
    advice: 'time series (TS.*) are not supported, so use a stream or a sorted set',
  },
  {
    name: 'vectorset',
    commands: /^v(add|card|dim|emb|getattr|info|ismember|links|randmember|range|rem|setattr|sim)$/i,
    advice: 'vector sets are not supported, so keep them in a vector database',
  },
  {
    name: 'bloomfltr',
    advice: 'filters of valkey-bloom use another hash function, so add their items to a new filter',
  },
];

/** Returns `text`, followed by the advice for the type `name` if there is any. */
export function withAdvice(text: string, name: string): string {
  const advice = REFUSED_TYPES.find((type) => type.name === name)?.advice;
  return advice === undefined ? text : `${text}: ${advice}`;
}
