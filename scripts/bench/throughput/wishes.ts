/** What to measure, read from the command line. */

import { parseArgs } from 'node:util';
import { HELP } from '../../harness/processes/command-line.js';
import type { Length } from './contest.js';
import { CLUSTER_LOADS, CONTENDERS, type Contender, GROUPS, LOADS, LONG_LOADS, type Load } from './plan.js';

export const USAGE = `Usage: npm run bench -- [--quick] [--only buffer3,log3,single] [--loads NAMES] [--tests NAMES] [--rounds N]
                       [--seconds S] [--cluster] [--strict] [--compare REV] [--json FILE]
  --quick        one round of short runs, in two minutes: shows only that it works
  --only         which clusters to measure (all): three nodes with durability \`buffer\` or \`log\`, or a single node
  --loads        which loads to run, e.g. plain,'-P 16' (all but long values, collections and queues); plain: 50 connections
                 that wait for each reply, 100,000 keys; one key: redis-benchmark without -r; counters: INCR; ten keys: MSET, MGET;
                 scripts: EVAL of one that releases a lock; transactions: EXEC of two SETs; messages: PUBLISH to a subscriber of
                 another node; even messages: the same at a fixed rate, for latencies; collections: pushes, pops, additions and
                 ranges of one list, set, hash, sorted set and stream; bull, {bull}: jobs of BullMQ with that prefix;
                 queues: these two and scripts
  --tests        only these rows of the loads, e.g. GET or add,process-3
  --rounds N     how often each is measured, in turn with redis-server; medians are shown (3)
  --seconds S    how long a run takes, about (3)
  --cluster      also with redis-benchmark --cluster; its requests go to the nodes that hold the keys
  --strict       only SET and GET of strict keys: beside durability fsync, Redis with WAIT, and etcd if that is in the path
  --compare REV  builds this git revision too, and measures it in turn with the present tree and redis-server
  --json FILE    writes all figures to a file too`;

export interface Wishes {
  readonly contenders: readonly Contender[];
  readonly loads: readonly Load[];
  readonly length: Length;
  /** Shows only that it works: also the warm-up is short. */
  readonly isQuick: boolean;
  readonly isStrict: boolean;
  /** A git revision to compare with. */
  readonly revision: string | undefined;
  readonly jsonPath: string | undefined;
}

/** Reads the command line; a text says what is wrong with it. */
export function readWishes(argv: readonly string[]): Wishes | string {
  const values = parse(argv);
  if (typeof values === 'string') return values;
  const only = values.only?.split(',') ?? CONTENDERS.map(({ name }) => name);
  const contenders = CONTENDERS.filter(({ name }) => only.includes(name));
  if (contenders.length !== only.length) return `--only: expected some of ${CONTENDERS.map(({ name }) => name).join()}`;
  const usual = values.cluster ? [...LOADS, ...CLUSTER_LOADS] : LOADS;
  const whole = values.loads === undefined ? usual : loadsNamed(values.loads.split(','), [...usual, ...LONG_LOADS]);
  if (typeof whole === 'string') return whole;
  const loads = values.tests === undefined ? whole : withTests(values.tests.split(','), whole);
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
