/** Command-line options of the load generator. */
import { parseArgs } from 'node:util';
import type { Address } from '../../harness/load/connections.js';
import { HELP } from '../../harness/processes/command-line.js';
import { REFERENCE_SYSTEMS } from '../../harness/processes/reference-systems.js';
import { SCENARIOS } from './scenarios.js';
import { COMMANDS, type Traffic } from './traffic.js';

const LOCALHOST = '127.0.0.1';
const RUN_NAMES = [...REFERENCE_SYSTEMS, ...SCENARIOS].map(({ name }) => name);

export const USAGE = `Usage: npm run load -- --target NAME=PORT,HOST:PORT… [--target …] --rate R [options]
       npm run load -- --compare [--durability D] [--rate R] [options]
  --target T       a named group of running servers; multiple targets are measured one after another
  --rate R         requests per second (open loop). Defaults to a closed loop, or with --compare to a third of
                   the cluster's capacity
  --compare        measure Redis, Valkey, Kvrocks and three local nodes: healthy, after an idle spell, with a slow
                   node, during a rolling restart, a failure, a refill and a join, and when new
  --only NAMES     with --compare, only some of ${RUN_NAMES.join()}
  --durability D   passed to the local nodes (log)
  --commands C     equally frequent commands, of ${COMMANDS.join()} (all with --compare)
  --connections C  total connections per target (200)
  --arrivals A     even or poisson (poisson)
  --get-share G    instead of --commands: the fraction of GETs, 0 to 1; the rest are SETs (0.5)
  --keys K         number of distinct keys (100000)
  --value-bytes B  value size (100)
  --seconds S      measurement time (20); up to three times as long while a scenario's event lasts
  --warm-up S      warm-up time (3)
  --fill           write every key first
  --out FOLDER     directory for NAME.hlog and percentiles.svg (load)
  --quick          smoke test: two-second runs with few keys`;

export interface Target {
  readonly name: string;
  readonly addresses: readonly Address[];
}

export interface Options {
  readonly targets: readonly Target[];
  readonly isComparison: boolean;
  /** The reference systems and scenarios of a comparison. */
  readonly only: readonly string[];
  readonly durability: string;
  readonly traffic: Omit<Traffic, 'addresses' | 'logPath'>;
  readonly dir: string;
}

/** Parses the command line. Returns an error message if it is invalid. */
export function parseOptions(argv: readonly string[]): Options | string {
  const values = parse(argv);
  if (typeof values === 'string') return values;
  const targets: Target[] = [];
  for (const text of values.target) {
    const target = targetOf(text);
    if (target === undefined) return `--target: expected NAME=PORT,HOST:PORT…, not '${text}'`;
    // Names must be unique, because each target's log file is named after it.
    if (targets.some(({ name }) => name === target.name)) return `--target: two of them are named '${target.name}'`;
    targets.push(target);
  }
  if (values.compare === targets.length > 0) return 'expected either --target or --compare';
  const { arrivals, quick } = values;
  if (arrivals !== 'even' && arrivals !== 'poisson') return '--arrivals: expected even or poisson';
  const numbers = {
    rate: values.rate === undefined ? undefined : Number(values.rate),
    connections: Number(values.connections ?? (quick ? 30 : 200)),
    keys: Number(values.keys ?? (quick ? 5000 : 100_000)),
    seconds: Number(values.seconds ?? (quick ? 2 : 20)),
    warmUp: Number(values['warm-up'] ?? (quick ? 0.5 : 3)),
    getShare: Number(values['get-share'] ?? 0.5),
    valueBytes: Number(values['value-bytes']),
  };
  const error = rangeError(numbers);
  if (error !== undefined) return error;
  const { rate, connections, keys, seconds, warmUp, getShare, valueBytes } = numbers;
  const only = values.only?.split(',') ?? RUN_NAMES;
  if (!only.every((name) => RUN_NAMES.includes(name))) return `--only: expected some of ${RUN_NAMES.join()}`;
  if (values.commands !== undefined && values['get-share'] !== undefined) return 'expected --commands or --get-share';
  const names = values.commands?.split(',') ?? (values.compare && !values['get-share'] ? COMMANDS : undefined);
  const commands = names?.flatMap((name) => COMMANDS.filter((command) => command === name));
  if (commands?.length !== names?.length) return `--commands: expected some of ${COMMANDS.join()}`;
  const mix = { keys, valueBytes, getShare, commands };
  const traffic = { connections, mix, rate, arrivals, warmUpSeconds: warmUp, seconds, fill: values.fill } as const;
  return { targets, isComparison: values.compare, only, durability: values.durability, traffic, dir: values.out };
}

/** Minimum and maximum of each numeric option. */
const BOUNDS = {
  rate: [1, 1_000_000],
  connections: [1, 20_000],
  keys: [1, 100_000_000],
  seconds: [0.5, 86_400],
  warmUp: [0, 3600],
  getShare: [0, 1],
  valueBytes: [0, 64 * 1024 * 1024],
} as const;
const INTEGER_OPTIONS = new Set(['connections', 'keys', 'valueBytes']);

function rangeError(numbers: Readonly<Record<keyof typeof BOUNDS, number | undefined>>): string | undefined {
  for (const [name, [low, high]] of Object.entries(BOUNDS) as [keyof typeof BOUNDS, readonly [number, number]][]) {
    const value = numbers[name];
    if (value === undefined) continue;
    if (value >= low && value <= high && (Number.isInteger(value) || !INTEGER_OPTIONS.has(name))) continue;
    return `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}: expected ${low} to ${high}`;
  }
  return undefined;
}

/** Parses a target such as `ours=7001,10.0.0.2:7002`. The name must be usable as a file name. */
function targetOf(text: string): Target | undefined {
  const [, name = '', endpoints = ''] = /^([\w.-]+)=(.+)$/.exec(text) ?? [];
  const addresses = endpoints.split(',').map((endpoint) => {
    const [, host = LOCALHOST, port = ''] = /^(?:(.+):)?(\d+)$/.exec(endpoint) ?? [];
    return { host, port: Number(port) };
  });
  const areValid = addresses.every(({ port }) => port >= 1 && port <= 65_535);
  return name !== '' && areValid ? { name, addresses } : undefined;
}

function parse(argv: readonly string[]) {
  if (argv.includes(HELP)) return HELP;
  try {
    return parseArgs({
      args: [...argv],
      options: {
        target: { type: 'string', multiple: true, default: [] },
        rate: { type: 'string' },
        compare: { type: 'boolean', default: false },
        only: { type: 'string' },
        durability: { type: 'string', default: 'log' },
        commands: { type: 'string' },
        connections: { type: 'string' },
        arrivals: { type: 'string', default: 'poisson' },
        'get-share': { type: 'string' },
        keys: { type: 'string' },
        'value-bytes': { type: 'string', default: '100' },
        seconds: { type: 'string' },
        'warm-up': { type: 'string' },
        fill: { type: 'boolean', default: false },
        out: { type: 'string', default: 'load' },
        quick: { type: 'boolean', default: false },
      },
    }).values;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
