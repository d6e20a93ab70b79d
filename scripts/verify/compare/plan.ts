/** Command-line options of `npm run compare`. */
import { parseArgs } from 'node:util';
import type { RandomRun } from '../../../test/commands/random/compare.js';
import { SEQUENCE_COMMANDS } from '../../../test/commands/random/sequences.js';
import { HELP } from '../../harness/processes/command-line.js';

export const USAGE = `Usage: npm run compare -- [--commands N] [--nodes LIST] [--seed N] [--only REGEX] [--no-events]
  --commands N   number of random commands, in sequences of ${SEQUENCE_COMMANDS} (100000)
  --nodes LIST   cluster sizes to test, from 1 to 4 (1,3)
  --seed N       seed of the first sequence; later ones count up (1)
  --only REGEX   only commands whose name or group matches, such as '^(hash|sort)$'
  --no-events    leave keyspace events off`;

export interface Plan {
  readonly nodeCounts: readonly number[];
  readonly run: RandomRun;
}

/** Returns an error message if the arguments are invalid. */
export function readPlan(): Plan | string {
  if (process.argv.includes(HELP)) return HELP;
  try {
    const { values } = parseArgs({
      options: {
        commands: { type: 'string', default: '100000' },
        nodes: { type: 'string', default: '1,3' },
        seed: { type: 'string', default: '1' },
        only: { type: 'string', default: '.' },
        'no-events': { type: 'boolean', default: false },
      },
    });
    return {
      nodeCounts: values.nodes.split(',').map((count) => integerIn('nodes', count, 1, 4)),
      run: {
        sequences: Math.ceil(integerIn('commands', values.commands, 1, 2 ** 31) / SEQUENCE_COMMANDS),
        seed: integerIn('seed', values.seed, 0, 2 ** 32),
        only: new RegExp(values.only, 'i'),
        hasEvents: !values['no-events'],
        shrinks: true,
      },
    };
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

function integerIn(name: string, text: string, min: number, max: number): number {
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw new RangeError(`--${name} must be an integer from ${min} to ${max}`);
}
