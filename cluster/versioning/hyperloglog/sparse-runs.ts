/**
 * HyperLogLog registers in Redis's sparse, run-length encoding. The same updates produce the same bytes as in Redis.
 *
 * ```
 *   00nnnnnn             n + 1 registers are 0
 *   01nnnnnn nnnnnnnn    n + 1 registers are 0
 *   1vvvvvnn             n + 1 registers are v + 1
 * ```
 */
import { REGISTERS } from './registers.js';

const SHORT_ZEROS_MAX = 64;
const LONG_ZEROS = 0x40;
const VALUES = 0x80;
const VALUE_MAX = 32;
const VALUES_MAX = 4;
/** Number of runs that Redis checks for mergeable neighbours after an update. */
const RUNS_JOINED_MAX = 5;

interface Run {
  readonly value: number;
  readonly length: number;
  readonly bytes: number;
}

function runAt(runs: Buffer, at: number): Run {
  const byte = runs[at];
  if (byte >= VALUES) return { value: ((byte >> 2) & 31) + 1, length: (byte & 3) + 1, bytes: 1 };
  if (byte < LONG_ZEROS) return { value: 0, length: byte + 1, bytes: 1 };
  const low = at + 1 < runs.length ? runs[at + 1] : 0;
  return { value: 0, length: (((byte & 63) << 8) | low) + 1, bytes: 2 };
}

function encodeRun(value: number, length: number): readonly number[] {
  if (length === 0) return [];
  if (value > 0) return [VALUES | ((value - 1) << 2) | (length - 1)];
  return length <= SHORT_ZEROS_MAX ? [length - 1] : [LONG_ZEROS | ((length - 1) >> 8), (length - 1) & 255];
}

/** All registers are 0. */
export const EMPTY_SPARSE = Buffer.from(encodeRun(0, REGISTERS));

/** Returns undefined unless the runs cover exactly all registers. */
export function unpackSparse(runs: Buffer): Uint8Array | undefined {
  const registers = new Uint8Array(REGISTERS);
  let register = 0;
  for (let at = 0; at < runs.length;) {
    const { value, length, bytes } = runAt(runs, at);
    registers.fill(value, register, register + length);
    register += length;
    at += bytes;
  }
  return register === REGISTERS ? registers : undefined;
}

/**
 * Returns the runs with `register` raised to `value`, or `runs` itself if nothing changes. `runs` must be valid.
 * Returns undefined if the value is too high for the sparse encoding or the result would exceed `bytesMax`.
 */
export function raisedSparse(runs: Buffer, register: number, value: number, bytesMax: number): Buffer | undefined {
  if (value > VALUE_MAX) return undefined;
  let previousAt = 0;
  let at = 0;
  let first = 0;
  let run = runAt(runs, at);
  while (register >= first + run.length) {
    first += run.length;
    previousAt = at;
    at += run.bytes;
    run = runAt(runs, at);
  }
  if (run.value >= value) return runs;
  const split = [
    ...encodeRun(run.value, register - first),
    ...encodeRun(value, 1),
    ...encodeRun(run.value, first + run.length - register - 1),
  ];
  if (split.length > run.bytes && runs.length + split.length - run.bytes > bytesMax) return undefined;
  return mergeRuns(
    Buffer.concat([runs.subarray(0, at), Buffer.from(split), runs.subarray(at + run.bytes)]),
    previousAt,
  );
}

/** Merges adjacent runs of equal value, from byte offset `start`. */
function mergeRuns(runs: Buffer, start: number): Buffer {
  let at = start;
  let end = runs.length;
  for (let left = RUNS_JOINED_MAX; at < end && left > 0; left--) {
    const { value, length, bytes } = runAt(runs, at);
    const next = value > 0 && at + 1 < end ? runAt(runs, at + 1) : undefined;
    if (next?.value === value && length + next.length <= VALUES_MAX) {
      runs[at + 1] = encodeRun(value, length + next.length)[0] as number;
      runs.copyWithin(at, at + 1, end);
      end--;
    } else {
      at += bytes;
    }
  }
  return runs.subarray(0, end);
}
