/** Command-line options of `npm run compare`. */
import { parseArgs } from 'node:util';

export const SEND_MODES = ['one-by-one', 'pipelines', 'in-turn'] as const;
export type SendMode = (typeof SEND_MODES)[number];
/** A send mode and a protocol version, e.g. `pipelines/3`. */
export interface Kind {
  readonly sendMode: SendMode;
  readonly resp: 2 | 3;
}

export interface Plan {
  /** How long to keep starting new runs. Ignored if `path` is given, in which case each kind runs once. */
  readonly minutes: number;
  readonly seed: number;
  readonly path?: string;
  readonly kinds: readonly Kind[];
  /** Number of command sequences per seed. */
  readonly runs: number;
}

const MINUTES_MAX = 100_000;
const RUNS_MAX = 1_000_000;

/** Throws `RangeError`, or the `TypeError` of `parseArgs`, if the arguments are invalid. */
export function readPlan(): Plan {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string', default: '5' },
      seed: { type: 'string', default: '1' },
      path: { type: 'string' },
      kind: { type: 'string' },
      runs: { type: 'string', default: '20' },
    },
  });
  const kinds = SEND_MODES.flatMap((sendMode): Kind[] => [
    { sendMode, resp: 2 },
    { sendMode, resp: 3 },
  ]).filter((kind) => values.kind === undefined || nameOf(kind) === values.kind || kind.sendMode === values.kind);
  if (kinds.length === 0)
    throw new RangeError(`--kind must be one of ${SEND_MODES.join(', ')}, or one of them with /2 or /3`);
  return {
    minutes: numberIn('minutes', values.minutes, 0, MINUTES_MAX),
    seed: Math.trunc(numberIn('seed', values.seed, -(2 ** 31), 2 ** 31 - 1)),
    kinds,
    runs: Math.trunc(numberIn('runs', values.runs, 1, RUNS_MAX)),
    ...(values.path !== undefined && { path: values.path }),
  };
}

export function nameOf({ sendMode, resp }: Kind): string {
  return `${sendMode}/${resp}`;
}

function numberIn(name: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (text.trim() === '' || !(value >= min && value <= max)) {
    throw new RangeError(`--${name} must be a number from ${min} to ${max}`);
  }
  return value;
}
