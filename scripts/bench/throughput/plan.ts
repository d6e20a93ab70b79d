/** What is measured, and what has to be reached. */

/**
 * As redis-benchmark calls them, but `MSET` and `MGET`, which are of ten keys, `EVAL`, which releases a lock, `XADD`, `EXEC` of two `SET`s,
 * and `PUBLISH`, which waits for the subscriber.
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
  | (typeof OF_COLLECTIONS)[number]
  | QueueTest;

/** With BullMQ; a request is a job. */
const OF_QUEUES = ['add', 'add-50', 'addBulk', 'process', 'process-3', 'priorities', 'delayed', 'first-due'] as const;
export type QueueTest = (typeof OF_QUEUES)[number];
/** So many jobs are due at once in `first-due`. */
export const DUE_JOBS = 1_000;

export function isOfQueues(test: Test): test is QueueTest {
  return OF_QUEUES.some((one) => one === test);
}

/** They change one list, set, hash, sorted set or stream. */
const OF_COLLECTIONS = [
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
  /** Of messages: so many a second are sent, at even distances. Undefined: each client sends the next one when the last has arrived. */
  readonly aSecond?: number;
  /** How many different keys; undefined: without `-r`, every command hits one key. */
  readonly keys: number | undefined;
  readonly cluster: boolean;
  /** Of redis-benchmark; with `cluster` it has one for each node in any case. */
  readonly threads: number;
  /**
   * The database of the keys. Loads with long values have one of their own. The first long values of keys that had
   * short ones are written to the journal, which is not what should be measured.
   */
  readonly database: number;
  /** Of queues: what BullMQ puts before its keys. */
  readonly prefix?: string;
}

/** A cluster to measure. */
export interface Contender {
  readonly name: string;
  readonly nodeCount: number;
  readonly nodeArgs: readonly string[];
}

export const KIB = 1024;
export const MIB = KIB * KIB;

/** Keys of loads that are not about their number. */
export const KEYS = 100_000;
/** There are fewer keys with long values, so that they fit into memory. */
const DATA_BYTES = 48 * MIB;
const BOTH = ['SET', 'GET'] as const;

/** How many keys a load of such values has. */
export function keysOf(valueBytes: number): number {
  return Math.min(KEYS, Math.ceil(DATA_BYTES / valueBytes));
}

/** The load for everything that a test does not vary. */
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
const BY_CLIENTS: Load = { ...PLAIN, name: '--cluster', cluster: true };
const BY_CLIENTS_PIPELINED: Load = { ...PIPELINED, name: '--cluster -P 16', cluster: true };

const COUNTERS: Load = { ...PLAIN, name: 'counters', tests: ['INCR'] };
const COUNTERS_PIPELINED: Load = { ...COUNTERS, name: 'counters -P 16', pipeline: 16 };
const TEN_KEYS: Load = { ...PLAIN, name: 'ten keys', tests: ['MSET', 'MGET'] };

const SCRIPTS: Load = { ...PLAIN, name: 'scripts', tests: ['EVAL'] };
const TRANSACTIONS: Load = { ...PLAIN, name: 'transactions', tests: ['EXEC'] };
const MESSAGES: Load = { ...PLAIN, name: 'messages', tests: ['PUBLISH'] };
/** About half of what the cluster and redis-server can do: to compare how long a message takes. */
const EVEN_MESSAGES: Load = { ...MESSAGES, name: 'even messages', aSecond: 8_000 };

/** As redis-benchmark does it by itself: all clients work on one collection. */
const COLLECTIONS: Load = { ...PLAIN, name: 'collections', tests: OF_COLLECTIONS, keys: undefined };
const COLLECTIONS_PIPELINED: Load = { ...COLLECTIONS, name: 'collections -P 16', pipeline: 16 };

/** With the second prefix all keys of a queue have one lead. */
const QUEUES = ['bull', '{bull}'].map((prefix): Load => ({ ...PLAIN, name: prefix, tests: OF_QUEUES, prefix }));
/** Names that stand for several loads. */
export const GROUPS: ReadonlyMap<string, readonly Load[]> = new Map([['queues', [...QUEUES, SCRIPTS]]]);

/** In this order, so that reads find the keys written. */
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
/** What runs before the loads: those of the keys that they use. */
export function warmUpLoads(loads: readonly Load[]): Load[] {
  const queues = loads.filter(({ prefix }) => prefix !== undefined);
  // Each node that gets a worker compiles the code of scripts for itself, and one job at a time passes other code than many.
  const own = ({ tests }: Load): Test[] => tests.filter((test) => test === 'add' || test === 'process-3');
  const jobs = queues.map((load): Load => ({ ...load, tests: ['process', ...own(load)] }));
  if (queues.length === loads.length) return jobs;
  const warming = (sign: Test, tests: readonly Test[]): Load[] =>
    loads.some((load) => load.tests.includes(sign)) ? [{ ...PIPELINED, tests }] : [];
  const [counters, collections] = [warming('INCR', ['INCR']), warming('LPUSH', ['LPUSH', 'LPOP', 'XADD'])];
  return [PIPELINED, PLAIN, ...counters, ...collections, ...loads.filter(({ cluster }) => cluster), ...jobs];
}
/** The first is for comparison with the second: the same number of threads, but through one node. */
export const CLUSTER_LOADS: readonly Load[] = [
  { ...PLAIN, name: '--threads 3', threads: 3 },
  BY_CLIENTS,
  BY_CLIENTS_PIPELINED,
];

const THREE = ['--n', '3', '--r', '2', '--w', '2'];
export const CONTENDERS: readonly Contender[] = [
  { name: 'buffer3', nodeCount: 3, nodeArgs: [...THREE, '--durability', 'buffer'] },
  { name: 'log3', nodeCount: 3, nodeArgs: [...THREE, '--durability', 'log'] },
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
    OF_QUEUES.filter((test) => test !== 'first-due').flatMap((test) =>
      ['buffer3', 'log3'].map((contender) => ({ contender, load: name, test, ratio: 0.3 })),
    ),
  ),
  { contender: 'buffer3', load: 'transactions', test: 'EXEC', ratio: 0.25 },
  { contender: 'buffer3', load: 'messages', test: 'PUBLISH', ratio: 0.5 },
  { contender: 'buffer3', load: 'counters -P 16', test: 'INCR', ratio: 0.16 },
  ...OF_COLLECTIONS.flatMap((test): Target[] => [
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

/** One hot key must not be slower than many keys through one node, and neither must clients that know the cluster. */
const TWINS: Readonly<Record<string, string>> = {
  [HOT.name]: PLAIN.name,
  [HOT_PIPELINED.name]: PIPELINED.name,
  [BY_CLIENTS.name]: PLAIN.name,
  [BY_CLIENTS_PIPELINED.name]: PIPELINED.name,
};

/** The share of redis-server's throughput that must be reached. Undefined: there is no target. */
export function targetRatio(contender: string, load: string, test: string): number | undefined {
  const twin = TWINS[load] ?? load;
  return TARGETS.find((row) => row.contender === contender && row.load === twin && row.test === test)?.ratio;
}

export const IDLE_BYTES_MAX = 120 * MIB;
export const LOADED_BYTES_MAX = 400 * MIB;
