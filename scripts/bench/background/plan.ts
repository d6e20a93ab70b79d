/** The settings and command-line options of the background work benchmark. */

import { parseArgs } from 'node:util';
import { HELP } from '../../harness/processes/command-line.js';

/** A background work configuration under which client latency is measured. */
export interface Setting {
  readonly name: 'idle' | 'unthrottled' | 'governed';
  readonly nodeArgs: readonly string[];
  /** Whether there is background work at all. */
  readonly hasWork: boolean;
}

const UNTHROTTLED_KEYS_PER_SECOND = '1000000';

export const SETTINGS: readonly Setting[] = [
  { name: 'idle', nodeArgs: [], hasWork: false },
  {
    name: 'unthrottled',
    nodeArgs: [
      '--background-rate-min',
      UNTHROTTLED_KEYS_PER_SECOND,
      '--background-rate-max',
      UNTHROTTLED_KEYS_PER_SECOND,
    ],
    hasWork: true,
  },
  { name: 'governed', nodeArgs: [], hasWork: true },
];

/**
 * With `hints`, the restarted node receives every key by hinted handoff. With `exchange`, it starts empty and is
 * refilled.
 */
const WORKS = ['hints', 'exchange'] as const;
export type Work = (typeof WORKS)[number];

export interface Options {
  readonly work: Work;
  readonly keys: number;
  /** Maximum measurement time per setting. */
  readonly seconds: number;
  /** Requests per second. Defaults to half the cluster's capacity. */
  readonly rate: number | undefined;
}

export const USAGE = `Usage: npm run background -- [--quick] [--work hints|exchange] [--keys N] [--seconds S] [--rate R]
  --quick      fewer keys and shorter runs, about 30 seconds in total
  --work W     hints: hinted handoff of every key (default); exchange: refill of an empty node
  --keys N     keys to repair (200000)
  --seconds S  maximum measurement time per setting (60)
  --rate R     client requests per second (half the cluster's capacity)`;

/** Parses the command line. Returns an error message if it is invalid. */
export function parseOptions(argv: readonly string[]): Options | string {
  const values = parse(argv);
  if (typeof values === 'string') return values;
  const work = WORKS.find((known) => known === values.work);
  if (work === undefined) return `--work: expected ${WORKS.join(' or ')}`;
  const keys = Number(values.keys ?? (values.quick ? 40_000 : 200_000));
  const seconds = Number(values.seconds ?? (values.quick ? 5 : 60));
  const rate = values.rate === undefined ? undefined : Number(values.rate);
  if (!Number.isInteger(keys) || keys < 1 || keys > 10_000_000) return '--keys: expected 1 to 10000000';
  if (!(seconds >= 1 && seconds <= 3600)) return '--seconds: expected 1 to 3600';
  if (rate !== undefined && !(rate >= 1 && rate <= 1_000_000)) return '--rate: expected 1 to 1000000';
  return { work, keys, seconds, rate };
}

function parse(argv: readonly string[]) {
  if (argv.includes(HELP)) return HELP;
  try {
    return parseArgs({
      args: [...argv],
      options: {
        quick: { type: 'boolean', default: false },
        work: { type: 'string', default: 'hints' },
        keys: { type: 'string' },
        seconds: { type: 'string' },
        rate: { type: 'string' },
      },
    }).values;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
