/** Command-line options of the ring study. */
import { parseArgs } from 'node:util';
import { partitionCountError, SLOT_COUNT } from '../../../cluster/ring/slots.js';

export interface Plan {
  readonly seed: number;
  /** Number of random rings averaged for each result. */
  readonly trials: number;
  /** Output path of the chart. */
  readonly svg: string;
  /** Measure membership overhead in large clusters instead of load balance. */
  readonly scale: boolean;
  readonly partitions: number;
  /** Number of repetitions per timing. The median is reported. */
  readonly repeat: number;
}

/** Throws `RangeError`, or the `TypeError` of `parseArgs`, if the arguments are invalid. */
export function readPlan(args: readonly string[] = process.argv.slice(2)): Plan {
  const { values } = parseArgs({
    args: [...args],
    options: {
      seed: { type: 'string', default: '1' },
      trials: { type: 'string', default: '50' },
      svg: { type: 'string', default: 'ring-study.svg' },
      scale: { type: 'boolean', default: false },
      partitions: { type: 'string', default: '4096' },
      repeat: { type: 'string', default: '3' },
    },
  });
  const partitions = numberIn('partitions', values.partitions, 1, SLOT_COUNT);
  const error = partitionCountError(partitions);
  if (error !== undefined) throw new RangeError(`--partitions ${error}`);
  return {
    seed: numberIn('seed', values.seed, 0, 2 ** 32 - 1),
    trials: numberIn('trials', values.trials, 1, 10_000),
    svg: values.svg,
    scale: values.scale,
    partitions,
    repeat: numberIn('repeat', values.repeat, 1, 1_000),
  };
}

function numberIn(name: string, text: string, low: number, high: number): number {
  const number = Number(text);
  if (text !== '' && Number.isInteger(number) && number >= low && number <= high) return number;
  throw new RangeError(`--${name} must be a whole number from ${low} to ${high}, got '${text}'`);
}
