/** Command-line options of the load generator. */
import {
  decimal,
  integer,
  oneOf,
  someOf,
  text,
  toggle,
  UsageError,
  ValueFlag,
  type Values,
} from '../../harness/flags.js';
import type { Address } from '../../harness/load/connections.js';
import { REFERENCE_SYSTEMS } from '../../harness/processes/reference-systems.js';
import { JSON_FLAG } from '../../harness/script.js';
import { SCENARIOS } from './scenarios.js';
import { COMMANDS } from './traffic.js';

const LOCALHOST = '127.0.0.1';
const RUN_NAMES = [...REFERENCE_SYSTEMS, ...SCENARIOS].map(({ name }) => name);

export const FLAGS = {
  target: new ValueFlag('NAME=PORT,HOST:PORT', 'running servers; targets are measured in turn', targetOf).repeated(),
  compare: toggle('instead of --target: Redis, Valkey, Kvrocks, and three local nodes in several scenarios'),
  rate: decimal('requests per second (a closed loop, or with --compare a third of the capacity)', 1, 1_000_000),
  only: someOf('with --compare', RUN_NAMES),
  durability: text('D', 'passed to the local nodes').or('log'),
  commands: oneOf(`equally frequent commands, of ${COMMANDS.join()} (all with --compare)`, COMMANDS).list(),
  'get-share': decimal('instead of --commands: the fraction of GETs; the rest are SETs (0.5)', 0, 1),
  connections: integer('connections per target', 1, 20_000).or(200, 30),
  arrivals: oneOf('even or poisson', ['even', 'poisson']).or('poisson'),
  keys: integer('distinct keys', 1, 100_000_000).or(100_000, 5000),
  'value-bytes': integer('value size', 0, 64 * 1024 * 1024).or(100),
  seconds: decimal('measurement time; up to three times as long while an event lasts', 0.5, 86_400).or(20, 2),
  'warm-up': decimal('warm-up time in seconds', 0, 3600).or(3, 0.5),
  fill: toggle('write every key first'),
  out: text('FOLDER', 'directory for NAME.hlog and percentiles.svg').or('load'),
  json: JSON_FLAG,
  quick: toggle('smoke test: two-second runs with few keys'),
};

export type Options = ReturnType<typeof optionsOf>;

export function optionsOf(values: Values<typeof FLAGS>) {
  const { target: targets, compare, 'get-share': getShare, connections, rate, arrivals, seconds, fill } = values;
  // Names must be unique, because each log file is named after its target.
  const twin = targets.find(({ name }, at) => targets.findIndex((other) => other.name === name) < at);
  if (twin) throw new UsageError(`--target: two of them are named '${twin.name}'`);
  if (compare === targets.length > 0) throw new UsageError('expected either --target or --compare');
  if (values.commands && getShare !== undefined) throw new UsageError('expected --commands or --get-share');
  const commands = values.commands ?? (compare && getShare === undefined ? COMMANDS : undefined);
  const mix = { keys: values.keys, valueBytes: values['value-bytes'], getShare: getShare ?? 0.5, commands };
  const traffic = { connections, mix, rate, arrivals, warmUpSeconds: values['warm-up'], seconds, fill };
  return {
    targets,
    isComparison: compare,
    only: values.only,
    durability: values.durability,
    traffic,
    dir: values.out,
    json: values.json,
  };
}

/** Parses a target such as `ours=7001,10.0.0.2:7002`. The name must be usable as a file name. */
function targetOf(given: string): { name: string; addresses: Address[] } {
  const [, name = '', endpoints = ''] = /^([\w.-]+)=(.+)$/.exec(given) ?? [];
  const addresses = endpoints.split(',').map((endpoint) => {
    const [, host = LOCALHOST, port = ''] = /^(?:(.+):)?(\d+)$/.exec(endpoint) ?? [];
    return { host, port: Number(port) };
  });
  if (name !== '' && addresses.every(({ port }) => port >= 1 && port <= 65_535)) return { name, addresses };
  throw new UsageError(`expected NAME=PORT,HOST:PORT…, not '${given}'`);
}
