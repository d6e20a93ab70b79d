/** The dimensions along which the benchmark scales its load. */
import { KEYS, KIB, keysOf, type Load, MIB, PLAIN } from '../throughput/plan.js';

/** One point on an axis. */
export interface Step {
  /** The axis value for display, e.g. `10 KiB`. */
  readonly label: string;
  readonly load: Load;
  /** Number of keys to write before measuring. */
  readonly keys: number;
}

export interface Axis {
  readonly name: AxisName;
  /** Display name of the quantity being scaled. */
  readonly title: string;
  readonly steps: readonly Step[];
}

export const AXIS_NAMES = ['keys', 'values', 'connections', 'pipelines'] as const;
export type AxisName = (typeof AXIS_NAMES)[number];

/** The steps of each axis, in keys, bytes, connections or requests. */
const STEP_VALUES: Readonly<Record<AxisName, readonly number[]>> = {
  keys: [1_000, 10_000, 50_000, 200_000, 1_000_000, 5_000_000],
  values: [100, KIB, 10 * KIB, 100 * KIB, MIB],
  connections: [1, 10, 50, 200, 1_000, 5_000],
  pipelines: [1, 4, 16, 64, 256],
};

/** The default upper limit of each axis. */
export const DEFAULT_MAX: Readonly<Record<AxisName, number>> = {
  keys: 1_000_000,
  values: MIB,
  connections: 5_000,
  pipelines: 256,
};

/** Builds an axis whose last step is `max`. The first step is always included. */
export function axisUpTo(name: AxisName, max: number): Axis {
  const [min = 0, ...others] = STEP_VALUES[name];
  const values = [min, ...others.filter((value) => value < max)];
  if (max > min) values.push(max);
  return { ...MAKERS[name], name, steps: values.map((value) => MAKERS[name].step(value)) };
}

const MAKERS: Readonly<Record<AxisName, { readonly title: string; readonly step: (value: number) => Step }>> = {
  keys: {
    title: 'keys of 100 bytes',
    step: (keys) => stepOf(countText(keys), { keys }),
  },
  values: {
    title: 'bytes of a value',
    step: (valueBytes) =>
      stepOf(bytesText(valueBytes), { valueBytes, keys: keysOf(valueBytes), database: databaseOf(valueBytes) }),
  },
  connections: {
    title: 'connections',
    step: (connections) => stepOf(countText(connections), { connections }),
  },
  pipelines: {
    title: 'pipeline',
    step: (pipeline) => stepOf(countText(pipeline), { pipeline }),
  },
};

/** Each value size gets its own database (see `Load.database`). */
function databaseOf(valueBytes: number): number {
  return STEP_VALUES.values.filter((value) => value < valueBytes).length;
}

function stepOf(label: string, changes: Partial<Load>): Step {
  const load = { ...PLAIN, keys: KEYS, ...changes, name: label };
  return { label, load, keys: load.keys };
}

function countText(count: number): string {
  return count.toLocaleString('en-US');
}

/** Formats a size, e.g. `100 B`, `10 KiB`, `1 MiB`. */
export function bytesText(bytes: number): string {
  if (bytes >= MIB) return `${shortened(bytes / MIB)} MiB`;
  return bytes >= KIB ? `${shortened(bytes / KIB)} KiB` : `${bytes} B`;
}

function shortened(value: number): string {
  return String(Math.round(value * 10) / 10);
}

/** Returns the minimum requests per run: several per connection, capped at 256 MiB of values. */
export function requestsMin({ connections, pipeline, valueBytes }: Load): number {
  const inFlight = connections * pipeline;
  const wanted = Math.max(Math.min(20_000, 1_000 * inFlight), 2 * inFlight);
  return Math.max(200, Math.min(wanted, Math.floor((256 * MIB) / valueBytes)));
}
