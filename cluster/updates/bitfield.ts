/**
 * HOT PATH. `BITFIELD`: treats a string as a bit array (bit 0 is the most significant bit of the first byte) that holds
 * big-endian integers of 1 to 64 bits at any offset. All functions are pure.
 *
 * ```
 *   steps:     count u32, each: kind u8 | signed u8 | bits u8 | overflow u8 | offset u64 | value, 8 bytes
 *   response:  per step: u8 0 (failed on overflow), or u8 1 and 8 bytes
 * ```
 */

import { type FieldReader, FieldWriter, MalformedFields } from '../bytes/byte-fields.js';
import { COST_MS, expectWork } from '../ports/long-work.js';
import { type Operation, type OperationUpdate, operate, stringOperation } from './operation.js';

/** An integer within a string. */
export interface BitField {
  readonly signed: boolean;
  /** Width: 1 to 64 if signed, 1 to 63 if unsigned. */
  readonly bits: number;
  /** In bits. */
  readonly offset: number;
}

export interface BitfieldStep extends BitField {
  readonly kind: 'get' | 'set' | 'incrby';
  /** The value to set or to add: 64 bits, signed. */
  readonly value: bigint;
  /** What happens if the field can't hold the result. */
  readonly overflow: 'wrap' | 'sat' | 'fail';
}

// Indexes into these two arrays are sent on the wire, so only append to them.
const KINDS = ['get', 'set', 'incrby'] as const;
const OVERFLOWS = ['wrap', 'sat', 'fail'] as const;
const BITS_MAX = 64;
const ARGUMENTS_PER_STEP = 4;
const EMPTY = Buffer.alloc(0);

/** Reads the integer in a field. Bits past the end of the value read as 0. */
export function readField(value: Buffer, { signed, bits, offset }: BitField): bigint {
  const last = offset + bits - 1;
  let read = 0n;
  for (let at = Math.floor(offset / 8); at <= Math.floor(last / 8); at++) {
    read = (read << 8n) | BigInt(value[at] ?? 0);
  }
  const aligned = read >> BigInt(7 - (last % 8));
  return signed ? BigInt.asIntN(bits, aligned) : BigInt.asUintN(bits, aligned);
}

/** Writes the low bits of `integer` into the field. Bits past the end of the value are dropped. */
function writeField(value: Buffer, { bits, offset }: BitField, integer: bigint): void {
  const last = offset + bits - 1;
  const shift = BigInt(7 - (last % 8));
  let rest = BigInt.asUintN(bits, integer) << shift;
  let mask = BigInt.asUintN(bits, -1n) << shift;
  for (let at = Math.floor(last / 8); at >= Math.floor(offset / 8); at--) {
    const kept = (value[at] ?? 0) & ~Number(mask & 0xffn);
    value[at] = kept | Number(rest & 0xffn);
    rest >>= 8n;
    mask >>= 8n;
  }
}

/**
 * Runs the steps on `value` (undefined for a missing key), after zero-padding it to fit every write. `written` is
 * undefined if the value did not change.
 */
export function applyBitfield(
  value: Buffer | undefined,
  steps: readonly BitfieldStep[],
): { written: Buffer | undefined; response: Buffer } {
  const needed = bytesNeeded(steps);
  const after = Buffer.alloc(Math.max(value?.length ?? 0, needed));
  value?.copy(after);
  const results = steps.map((step) => run(after, step));
  const isChanged = !after.equals(value ?? EMPTY);
  return { written: isChanged ? after : undefined, response: encodeResults(results) };
}

/** Returns the string length that the write steps need, or 0 if all steps are reads. */
export function bytesNeeded(steps: readonly BitfieldStep[]): number {
  let bytes = 0;
  for (const { kind, offset, bits } of steps) {
    if (kind !== 'get') bytes = Math.max(bytes, Math.floor((offset + bits - 1) / 8) + 1);
  }
  return bytes;
}

/**
 * Runs one step and returns its result. Returns undefined, leaving the field unchanged, if the step fails on overflow.
 */
function run(bytes: Buffer, step: BitfieldStep): bigint | undefined {
  const before = readField(bytes, step);
  if (step.kind === 'get') return before;
  const given = step.signed ? step.value : BigInt.asUintN(64, step.value);
  const after = step.kind === 'set' ? addWithOverflow(given, 0n, step) : addWithOverflow(before, step.value, step);
  if (after === undefined) return undefined;
  writeField(bytes, step, after);
  return step.kind === 'set' ? before : after;
}

/** Returns the sum after applying the overflow policy, or undefined on overflow under `FAIL`. */
function addWithOverflow(
  value: bigint,
  increment: bigint,
  { signed, bits, overflow }: BitfieldStep,
): bigint | undefined {
  const max = 2n ** BigInt(signed ? bits - 1 : bits) - 1n;
  const min = signed ? -max - 1n : 0n;
  const sum = value + increment;
  // As in Redis: the distance to the maximum is computed in 64 bits, so a sum that is far too low counts as too high.
  const isAbove = sum > max || (signed && bits < BITS_MAX && BigInt.asIntN(64, max - value) < increment);
  if (!isAbove && sum >= min) return sum;
  if (overflow === 'fail') return undefined;
  if (overflow === 'sat') return isAbove ? max : min;
  return signed ? BigInt.asIntN(bits, sum) : BigInt.asUintN(bits, sum);
}

/** Builds the `BITFIELD` update. Decode its response with `decodeBitfieldResults`. */
export function bitfieldUpdate(steps: readonly BitfieldStep[]): OperationUpdate {
  const writer = new FieldWriter().u32(steps.length);
  for (const { kind, signed, bits, overflow, offset, value } of steps) {
    writer
      .u8(KINDS.indexOf(kind))
      .u8(signed ? 1 : 0)
      .u8(bits)
      .u8(OVERFLOWS.indexOf(overflow))
      .u64(offset)
      .raw(int64Bytes(value));
  }
  return operate(5, writer);
}

export const BITFIELD: Operation = stringOperation(decodeSteps, bytesNeeded, applyBitfield);

/** Throws `MalformedFields`. */
function decodeSteps(reader: FieldReader): BitfieldStep[] {
  const steps: BitfieldStep[] = [];
  const count = reader.u32();
  expectWork(count * ARGUMENTS_PER_STEP * COST_MS.argument);
  for (let left = count; left > 0; left--) {
    const kind = KINDS[reader.u8()];
    const signed = reader.u8() === 1;
    const bits = reader.u8();
    const overflow = OVERFLOWS[reader.u8()];
    if (kind === undefined || overflow === undefined || bits < 1 || bits > BITS_MAX) {
      throw new MalformedFields('invalid bitfield step');
    }
    steps.push({ kind, signed, bits, overflow, offset: reader.u64(), value: reader.raw(8).readBigInt64LE() });
  }
  return steps;
}

function encodeResults(results: readonly (bigint | undefined)[]): Buffer {
  return Buffer.concat(
    results.map((result) => (result === undefined ? Buffer.of(0) : Buffer.concat([Buffer.of(1), int64Bytes(result)]))),
  );
}

/** Returns one result per step, with undefined for a step that failed on overflow. */
export function decodeBitfieldResults(response: Buffer): (bigint | undefined)[] {
  const results: (bigint | undefined)[] = [];
  for (let at = 0; at < response.length;) {
    const isDone = response[at] === 1;
    results.push(isDone ? response.readBigInt64LE(at + 1) : undefined);
    at += isDone ? 9 : 1;
  }
  return results;
}

function int64Bytes(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64LE(value);
  return bytes;
}
