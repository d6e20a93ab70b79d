/** Command-line options of the throughput benchmark. */

import { decimal, integer, someOf, text, toggle, UsageError, type Values } from '../../harness/flags.js';
import { JSON_FLAG } from '../../harness/script.js';
import { CLUSTER_CONFIGS, CLUSTER_LOADS, GROUPS, LOADS, LONG_LOADS, type Load } from './plan.js';

const CLUSTER_NAMES = CLUSTER_CONFIGS.map(({ name }) => name);

export const FLAGS = {
  quick: toggle('smoke test: one round of short runs, about two minutes'),
  only: someOf('clusters: three nodes with durability buffer or log, or a single node', CLUSTER_NAMES),
  loads: text(
    'NAME',
    `such as plain,'-P 16' (all except large values, collections and queues)
    plain: 50 connections without pipelining, 100,000 keys; one key: redis-benchmark without -r;
    counters: INCR; ten keys: MSET, MGET; scripts: an EVAL that releases a lock;
    transactions: EXEC of two SETs; messages: PUBLISH to a subscriber on another node;
    even messages: the same at a fixed rate; collections: one list, set, hash, sorted set and stream;
    bull, {bull}: BullMQ jobs with that prefix; queues: bull, {bull} and scripts`,
  ).list(),
  tests: text('NAME', 'run only these tests, such as GET or add,process-3').list(),
  rounds: integer('runs per test, alternating with redis-server; medians are shown', 1, 100).or(3, 1),
  seconds: decimal('approximate duration of each run', 0.1, 60).or(3, 1),
  cluster: toggle('also run redis-benchmark --cluster, which understates the rate of short runs'),
  strict: toggle('only compare strict keys with durability fsync, Redis with WAIT, and etcd if it is on the PATH'),
  systems: toggle('only compare one and three nodes, with clients on all of them, with Redis, Valkey and Kvrocks'),
  compare: text('REV', 'also build and measure this git revision'),
  json: JSON_FLAG,
};

export type Options = ReturnType<typeof optionsOf>;

export function optionsOf(values: Values<typeof FLAGS>) {
  const defaults = values.cluster ? [...LOADS, ...CLUSTER_LOADS] : LOADS;
  const selected = values.loads === undefined ? defaults : loadsNamed(values.loads, [...defaults, ...LONG_LOADS]);
  return {
    ...values,
    contenders: CLUSTER_CONFIGS.filter(({ name }) => values.only.includes(name)),
    loads: values.tests === undefined ? selected : withTests(values.tests, selected),
    length: { rounds: values.rounds, runSeconds: values.seconds },
  };
}

function loadsNamed(names: readonly string[], all: readonly Load[]): Load[] {
  const known = [...all.map(({ name }) => name), ...GROUPS.keys()];
  if (!names.every((name) => known.includes(name))) throw new UsageError(`--loads: expected some of ${known.join()}`);
  return all.filter((load) => names.some((name) => name === load.name || GROUPS.get(name)?.includes(load)));
}

function withTests(names: readonly string[], loads: readonly Load[]): Load[] {
  const known = new Set<string>(loads.flatMap(({ tests }) => tests));
  if (!names.every((name) => known.has(name))) throw new UsageError(`--tests: expected some of ${[...known].join()}`);
  return loads
    .map((load) => ({ ...load, tests: load.tests.filter((test) => names.includes(test)) }))
    .filter(({ tests }) => tests.length > 0);
}
