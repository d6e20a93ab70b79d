/** `npm run bench:size`: checks that cost depends on neither the size nor the age of the data. Exits with 1 if it does. */
import { parseArgs } from 'node:util';
import { HELP, orUsage } from '../../harness/processes/command-line.js';
import { runLargeData } from './large-data.js';
import { runRestart } from './restart.js';
import { runSoak } from './soak.js';

const USAGE = `Usage: npm run bench:size -- SCENARIO [OPTIONS]
  large    [--keys 3000000] [--mb 500] [--bytes 10000]   memory with a stream, a list and a hash of --mb each
  restore  the options of large                          the same, and then its backup into a new cluster
  restart  [--keys 3000000]                              time until ready, beside a hundredth of the keys
  soak     [--minutes 30] [--percent 50 | --rate R]      a queue, a rate limiter, a capped stream and sessions,
                                                         at --percent of the measured capacity, or R times a second`;
const DEFAULTS = { keys: 3_000_000, mb: 500, bytes: 10_000, minutes: 30, percent: 50, rate: 1 };

function parseScenario(args: string[]): { run(): Promise<boolean> } | string {
  if (args.includes(HELP)) return HELP;
  const options = Object.fromEntries(Object.keys(DEFAULTS).map((name) => [name, { type: 'string' as const }]));
  try {
    const { values, positionals } = parseArgs({ args, allowPositionals: true, options });
    const [keys, mb, bytes, minutes, percent, rate] = Object.entries(DEFAULTS).map(([name, value]) =>
      Number(values[name] ?? value),
    );
    if (![keys, mb, bytes, minutes, percent, rate].every((value) => Number.isInteger(value) && value > 0))
      return 'expected positive integers';
    const run = new Map([
      ['large', () => runLargeData({ keys, collectionMb: mb, elementBytes: bytes, restores: false })],
      ['restore', () => runLargeData({ keys, collectionMb: mb, elementBytes: bytes, restores: true })],
      ['restart', () => runRestart(keys)],
      ['soak', () => runSoak(minutes, (capacity) => (values.rate === undefined ? (capacity * percent) / 100 : rate))],
    ]).get(positionals.join(' '));
    return run === undefined ? 'expected one scenario' : { run };
  } catch (error) {
    return String(error);
  }
}

const scenario = orUsage(parseScenario(process.argv.slice(2)), USAGE);
if (scenario !== undefined) process.exitCode = (await scenario.run()) ? 0 : 1;
