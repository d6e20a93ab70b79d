/** The benchmark's loads, cluster configurations and performance targets. */

/**
 * Test names, mostly redis-benchmark's. `MSET` and `MGET` use ten keys, `EVAL` releases a lock, `EXEC` runs two `SET`s,
 * and `PUBLISH` waits for delivery.
 */
export type Test =
  | 'SET'
  | 'GET'
  | 'INCR'
  | 'MSET'
  | 'MGET'
  | 'EVAL'
  | 'EXEC'
  | 'PUBLISH'
  | (typeof COLLECTION_TESTS)[number]
  | QueueTest;

/** BullMQ tests, in which each job counts as one request. */
const QUEUE_TESTS = ['add', 'add-50', 'addBulk', 'process', 'process-3', 'priorities', 'delayed', 'first-due'] as const;
export type QueueTest = (typeof QUEUE_TESTS)[number];
/** Number of jobs that are due simultaneously in `first-due`. */
export const DUE_JOBS = 1_000;

export function isQueueTest(test: Test): test is QueueTest {
  return QUEUE_TESTS.some((one) => one === test);
}

/** Tests that operate on a single list, set, hash, sorted set or stream. */
const COLLECTION_TESTS = [
  'LPUSH',
  'RPUSH',
  'LPOP',
  'RPOP',
  'SADD',
  'HSET',
  'SPOP',
  'ZADD',
  'ZPOPMIN',
  'XADD',
  'LRANGE_100',
  'LRANGE_600',
] as const;

/** How redis-benchmark is called. */
export interface Load {
  readonly name: string;
  readonly tests: readonly Test[];
  readonly pipeline: number;
  readonly connections: number;
  readonly valueBytes: number;
  /** For pub/sub, a fixed message rate. If undefined, each client publishes as soon as its previous message arrives. */
  readonly perSecond?: number;
  /** Number of distinct keys. If undefined, `-r` is omitted and every command uses one key. */
  readonly keys: number | undefined;
  readonly cluster: boolean;
  /** redis-benchmark threads. In cluster mode it always uses one per node. */
  readonly threads: number;
  /**
   * The database to use. Loads with large values get their own, because first overwriting a small value with a large
   * one goes through the journal and would skew the results.
   */
  readonly database: number;
  /** The BullMQ key prefix, for queue loads. */
  readonly prefix?: string;
}

/** A cluster to measure. */
export interface ClusterConfig {
  readonly name: string;
  readonly nodeCount: number;
  readonly nodeArgs: readonly string[];
}

export const KIB = 1024;
export const MIB = KIB * KIB;

/** The default key count. */
export const KEYS = 100_000;
/** Caps the data set, so that loads with large values use fewer keys and fit in memory. */
const DATA_BYTES = 48 * MIB;
const BOTH = ['SET', 'GET'] as const;

/** Returns the key count for a given value size. */
export function keysOf(valueBytes: number): number {
  return Math.min(KEYS, Math.ceil(DATA_BYTES / valueBytes));
}

/** The default load, which the others modify. */
export const PLAIN: Load = {
  name: 'plain',
  tests: BOTH,
  pipeline: 1,
  connections: 50,
  valueBytes: 100,
  keys: KEYS,
  cluster: false,
  threads: 1,
  database: 0,
};
const PIPELINED: Load = { ...PLAIN, name: '-P 16', pipeline: 16 };
const HOT: Load = { ...PLAIN, name: 'one key', keys: undefined };
const HOT_PIPELINED: Load = { ...PIPELINED, name: 'one key -P 16', keys: undefined };
const CLUSTER_AWARE: Load = { ...PLAIN, name: '--cluster', cluster: true };
const CLUSTER_AWARE_PIPELINED: Load = { ...PIPELINED, name: '--cluster -P 16', cluster: true };

const COUNTERS: Load = { ...PLAIN, name: 'counters', tests: ['INCR'] };
const COUNTERS_PIPELINED: Load = { ...COUNTERS, name: 'counters -P 16', pipeline: 16 };
const TEN_KEYS: Load = { ...PLAIN, name: 'ten keys', tests: ['MSET', 'MGET'] };

const SCRIPTS: Load = { ...PLAIN, name: 'scripts', tests: ['EVAL'] };
const TRANSACTIONS: Load = { ...PLAIN, name: 'transactions', tests: ['EXEC'] };
const MESSAGES: Load = { ...PLAIN, name: 'messages', tests: ['PUBLISH'] };
/** A fixed rate of about half of either server's capacity, for comparing delivery latency. */
const EVEN_MESSAGES: Load = { ...MESSAGES, name: 'even messages', perSecond: 8_000 };

/** All clients use one collection, which is redis-benchmark's default. */
const COLLECTIONS: Load = { ...PLAIN, name: 'collections', tests: COLLECTION_TESTS, keys: undefined };
const COLLECTIONS_PIPELINED: Load = { ...COLLECTIONS, name: 'collections -P 16', pipeline: 16 };

/** The `{bull}` hash tag gives all of a queue's keys the same leader. */
const QUEUES = ['bull', '{bull}'].map((prefix): Load => ({ ...PLAIN, name: prefix, tests: QUEUE_TESTS, prefix }));
/** Aliases for groups of loads. */
export const GROUPS: ReadonlyMap<string, readonly Load[]> = new Map([['queues', [...QUEUES, SCRIPTS]]]);

/** The default loads, ordered so that keys are written before they are read. */
export const LOADS: readonly Load[] = [
  PLAIN,
  PIPELINED,
  HOT,
  HOT_PIPELINED,
  COUNTERS,
  COUNTERS_PIPELINED,
  TEN_KEYS,
  SCRIPTS,
  TRANSACTIONS,
  MESSAGES,
];
/** Only run on request. */
export const LONG_LOADS: readonly Load[] = [
  COLLECTIONS,
  COLLECTIONS_PIPELINED,
  EVEN_MESSAGES,
  ...QUEUES,
  ...[10, 100].map((kib, index) => ({
    ...PLAIN,
    name: `${kib} KiB`,
    valueBytes: kib * KIB,
    keys: keysOf(kib * KIB),
    database: index + 1,
  })),
];
/** Returns the warm-up loads that cover the keys and commands of `loads`. */
export function warmUpLoads(loads: readonly Load[]): Load[] {
  const queues = loads.filter(({ prefix }) => prefix !== undefined);
  // These two tests need their own warm-up: each node with a worker compiles scripts separately, and serial jobs take a
  // different code path from concurrent ones.
  const own = ({ tests }: Load): Test[] => tests.filter((test) => test === 'add' || test === 'process-3');
  const jobs = queues.map((load): Load => ({ ...load, tests: ['process', ...own(load)] }));
  if (queues.length === loads.length) return jobs;
  const warming = (sign: Test, tests: readonly Test[]): Load[] =>
    loads.some((load) => load.tests.includes(sign)) ? [{ ...PIPELINED, tests }] : [];
  const [counters, collections] = [warming('INCR', ['INCR']), warming('LPUSH', ['LPUSH', 'LPOP', 'XADD'])];
  return [PIPELINED, PLAIN, ...counters, ...collections, ...loads.filter(({ cluster }) => cluster), ...jobs];
}
/** Loads for `--cluster`. The first is a baseline with the same thread count, sent through a single node. */
export const CLUSTER_LOADS: readonly Load[] = [
  { ...PLAIN, name: '--threads 3', threads: 3 },
  CLUSTER_AWARE,
  CLUSTER_AWARE_PIPELINED,
];

const QUORUM_ARGS = ['--n', '3', '--r', '2', '--w', '2'];
export const CLUSTER_CONFIGS: readonly ClusterConfig[] = [
  { name: 'buffer3', nodeCount: 3, nodeArgs: [...QUORUM_ARGS, '--durability', 'buffer'] },
  { name: 'log3', nodeCount: 3, nodeArgs: [...QUORUM_ARGS, '--durability', 'log'] },
  { name: 'single', nodeCount: 1, nodeArgs: ['--n', '1', '--r', '1', '--w', '1', '--durability', 'buffer'] },
];

/** Throughput to reach, as a fraction of one redis-server's. */
interface Target {
  readonly contender: string;
  readonly load: string;
  readonly test: Test;
  readonly ratio: number;
}

const TARGETS: readonly Target[] = [
  { contender: 'buffer3', load: 'plain', test: 'SET', ratio: 0.5 },
  { contender: 'buffer3', load: 'plain', test: 'GET', ratio: 0.6 },
  { contender: 'buffer3', load: '-P 16', test: 'SET', ratio: 0.22 },
  { contender: 'buffer3', load: '-P 16', test: 'GET', ratio: 0.28 },
  { contender: 'buffer3', load: 'counters', test: 'INCR', ratio: 0.5 },
  { contender: 'buffer3', load: 'ten keys', test: 'MSET', ratio: 0.4 },
  { contender: 'buffer3', load: 'scripts', test: 'EVAL', ratio: 0.4 },
  ...QUEUES.flatMap(({ name }) =>
    QUEUE_TESTS.filter((test) => test !== 'first-due').flatMap((test) =>
      ['buffer3', 'log3'].map((contender) => ({ contender, load: name, test, ratio: 0.3 })),
    ),
  ),
  { contender: 'buffer3', load: 'transactions', test: 'EXEC', ratio: 0.25 },
  { contender: 'buffer3', load: 'messages', test: 'PUBLISH', ratio: 0.5 },
  { contender: 'buffer3', load: 'counters -P 16', test: 'INCR', ratio: 0.16 },
  ...COLLECTION_TESTS.flatMap((test): Target[] => [
    { contender: 'buffer3', load: 'collections', test, ratio: collectionRatio(test) },
    { contender: 'buffer3', load: 'collections -P 16', test, ratio: 0.15 },
    { contender: 'single', load: 'collections', test, ratio: 0.8 },
  ]),
  { contender: 'log3', load: 'plain', test: 'SET', ratio: 0.3 },
  { contender: 'log3', load: 'plain', test: 'GET', ratio: 0.6 },
  { contender: 'log3', load: '-P 16', test: 'SET', ratio: 0.11 },
  { contender: 'log3', load: '-P 16', test: 'GET', ratio: 0.28 },
  { contender: 'single', load: 'plain', test: 'SET', ratio: 0.85 },
  { contender: 'single', load: 'plain', test: 'GET', ratio: 0.85 },
  { contender: 'single', load: '-P 16', test: 'SET', ratio: 0.45 },
  { contender: 'single', load: '-P 16', test: 'GET', ratio: 0.45 },
];
function collectionRatio(test: Test): number {
  if (test.startsWith('LRANGE')) return test === 'LRANGE_100' ? 0.5 : 0.6;
  return test.includes('POP') ? 0.4 : 0.45;
}

/** Hot-key and cluster-aware loads must meet the same targets as the corresponding default loads. */
const BASELINE_LOADS: Readonly<Record<string, string>> = {
  [HOT.name]: PLAIN.name,
  [HOT_PIPELINED.name]: PIPELINED.name,
  [CLUSTER_AWARE.name]: PLAIN.name,
  [CLUSTER_AWARE_PIPELINED.name]: PIPELINED.name,
};

/** Returns the required fraction of redis-server's throughput, or undefined if there is no target. */
export function targetRatio(contender: string, load: string, test: string): number | undefined {
  const baseline = BASELINE_LOADS[load] ?? load;
  return TARGETS.find((row) => row.contender === contender && row.load === baseline && row.test === test)?.ratio;
}

export const IDLE_BYTES_MAX = 120 * MIB;
export const LOADED_BYTES_MAX = 400 * MIB;
