/** Options with aliases. The first name in each entry is the canonical one, used by the option tables. */
const NAMES = [
  'lua-time-limit busy-reply-threshold',
  'slowlog-log-slower-than commandlog-execution-slower-than',
  'slowlog-max-len commandlog-slow-execution-max-len',
  'hash-max-listpack-entries hash-max-ziplist-entries',
  'hash-max-listpack-value hash-max-ziplist-value',
  'zset-max-listpack-entries zset-max-ziplist-entries',
  'zset-max-listpack-value zset-max-ziplist-value',
  'list-max-listpack-size list-max-ziplist-size',
  'replicaof slaveof',
  'replica-serve-stale-data slave-serve-stale-data',
  'replica-read-only slave-read-only',
  'replica-priority slave-priority',
  'replica-announce-ip slave-announce-ip',
  'replica-announce-port slave-announce-port',
  'replica-ignore-maxmemory slave-ignore-maxmemory',
  'replica-lazy-flush slave-lazy-flush',
  'min-replicas-to-write min-slaves-to-write',
  'min-replicas-max-lag min-slaves-max-lag',
  'repl-ping-replica-period repl-ping-slave-period',
  'cluster-replica-validity-factor cluster-slave-validity-factor',
  'cluster-replica-no-failover cluster-slave-no-failover',
  'masterauth primaryauth',
  'masteruser primaryuser',
  'server-cpulist server_cpulist',
  'bio-cpulist bio_cpulist',
  'aof-rewrite-cpulist aof_rewrite_cpulist',
  'bgsave-cpulist bgsave_cpulist',
].map((names) => names.split(' '));

const CANONICAL: ReadonlyMap<string, string> = new Map(
  NAMES.flatMap(([canonical = '', ...others]) => others.map((other) => [other, canonical] as const)),
);
const ALL: ReadonlyMap<string, readonly string[]> = new Map(NAMES.map((names) => [names[0] ?? '', names]));

/** Resolves a lower-case option name or alias to its canonical name. */
export function canonicalName(name: string): string {
  return CANONICAL.get(name) ?? name;
}

/** Returns a canonical name together with its aliases. */
export function allNames(canonical: string): readonly string[] {
  return ALL.get(canonical) ?? [canonical];
}
