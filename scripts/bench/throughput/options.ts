/** Command-line options of the throughput benchmark. */

import { parseArgs } from 'node:util';
import { HELP } from '../../harness/processes/command-line.js';
import { CLUSTER_CONFIGS, CLUSTER_LOADS, type ClusterConfig, GROUPS, LOADS, LONG_LOADS, type Load } from './plan.js';
import type { RunLength } from './rounds.js';

export const USAGE = `Usage: npm run bench -- [--quick] [--only buffer3,log3,single] [--loads NAMES] [--tests NAMES] [--rounds N]
                       [--seconds S] [--cluster] [--strict] [--systems] [--compare REV] [--json FILE]
       npm run bench -- apps [--help]    runs unmodified libraries instead of single commands
       npm run bench -- collections [--help]    measures the cost of small collections
  --quick        smoke test: one round of short runs, about two minutes
  --only         clusters to measure (all): three nodes with durability buffer or log, or a single node
  --loads        loads to run, e.g. plain,'-P 16' (all except large values, collections and queues); plain: 50 connections
                 without pipelining, 100,000 keys; one key: redis-benchmark without -r; counters: INCR; ten keys: MSET, MGET;
                 scripts: an EVAL that releases a lock; transactions: EXEC of two SETs; messages: PUBLISH to a subscriber on
                 another node; even messages: the same at a fixed rate, for latencies; collections: pushes, pops, inserts and
                 ranges on one list, set, hash, sorted set and stream; bull, {bull}: BullMQ jobs with that prefix;
                 queues: bull, {bull} and scripts
  --tests        run only these tests, e.g. GET or add,process-3
  --rounds N     runs per test, alternating with redis-server; medians are shown (3)
  --seconds S    approximate duration of each run (3)
  --cluster      also run redis-benchmark --cluster, which sends requests to the nodes that hold the keys
  --strict       only compare strict SET and GET with durability fsync, Redis with WAIT, and etcd if it is on the PATH
  --systems      only compare one, three and five nodes, with clients on all of them, with Redis, Valkey and Kvrocks
  --compare REV  also build this git revision, and compare it with the working tree and redis-server
  --json FILE    also write the results to a file`;

export interface Options {
  readonly contenders: readonly ClusterConfig[];
  readonly loads: readonly Load[];
  readonly length: RunLength;
  /** Smoke test mode, which also shortens the warm-up. */
  readonly isQuick: boolean;
  readonly isStrict: boolean;
  readonly comparesSystems: boolean;
  /** A git revision to compare with. */
  readonly revision: string | undefined;
  readonly jsonPath: string | undefined;
}

/** Parses the command line. Returns an error message if it is invalid. */
export function parseOptions(argv: readonly string[]): Options | string {
  const values = parse(argv);
  if (typeof values === 'string') return values;
  const only = values.only?.split(',') ?? CLUSTER_CONFIGS.map(({ name }) => name);
  const contenders = CLUSTER_CONFIGS.filter(({ name }) => only.includes(name));
  if (contenders.length !== only.length)
    return `--only: expected some of ${CLUSTER_CONFIGS.map(({ name }) => name).join()}`;
  const defaults = values.cluster ? [...LOADS, ...CLUSTER_LOADS] : LOADS;
  const selected =
    values.loads === undefined ? defaults : loadsNamed(values.loads.split(','), [...defaults, ...LONG_LOADS]);
  if (typeof selected === 'string') return selected;
  const loads = values.tests === undefined ? selected : withTests(values.tests.split(','), selected);
  if (typeof loads === 'string') return loads;
  const rounds = Number(values.rounds ?? (values.quick ? 1 : 3));
  const runSeconds = Number(values.seconds ?? (values.quick ? 1 : 3));
  if (!Number.isInteger(rounds) || rounds < 1 || rounds > 100) return '--rounds: expected 1 to 100';
  if (!(runSeconds >= 0.1 && runSeconds <= 60)) return '--seconds: expected 0.1 to 60';
  const length = { rounds, runSeconds };
  return {
    contenders,
    loads,
    length,
    isQuick: values.quick,
    isStrict: values.strict,
    comparesSystems: values.systems,
    revision: values.compare,
    jsonPath: values.json,
  };
}

function loadsNamed(names: readonly string[], all: readonly Load[]): Load[] | string {
  const known = [...all.map(({ name }) => name), ...GROUPS.keys()];
  if (!names.every((name) => known.includes(name))) return `--loads: expected some of ${known.join()}`;
  return all.filter((load) => names.some((name) => name === load.name || GROUPS.get(name)?.includes(load)));
}

function withTests(names: readonly string[], loads: readonly Load[]): Load[] | string {
  const known = new Set<string>(loads.flatMap(({ tests }) => tests));
  if (!names.every((name) => known.has(name))) return `--tests: expected some of ${[...known].join()}`;
  return loads
    .map((load) => ({ ...load, tests: load.tests.filter((test) => names.includes(test)) }))
    .filter(({ tests }) => tests.length > 0);
}

function parse(argv: readonly string[]) {
  if (argv.includes(HELP)) return HELP;
  try {
    return parseArgs({
      args: [...argv],
      options: {
        quick: { type: 'boolean', default: false },
        cluster: { type: 'boolean', default: false },
        strict: { type: 'boolean', default: false },
        systems: { type: 'boolean', default: false },
        only: { type: 'string' },
        loads: { type: 'string' },
        tests: { type: 'string' },
        rounds: { type: 'string' },
        seconds: { type: 'string' },
        compare: { type: 'string' },
        json: { type: 'string' },
      },
    }).values;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
