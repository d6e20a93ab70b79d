/**
 * HyperLogLog registers in Redis's dense encoding: 6 bits each, least significant bits first. The unpacked form uses
 * one byte per register.
 */
export const REGISTERS = 2 ** 14;

const REGISTER_BITS = 6;
const REGISTER_MASK = 63;
export const DENSE_BYTES = (REGISTERS * REGISTER_BITS) / 8;

export function unpackDense(packed: Buffer): Uint8Array {
  const registers = new Uint8Array(REGISTERS);
  for (let at = 0, register = 0; at < DENSE_BYTES; at += 3) {
    let three = packed[at] | (packed[at + 1] << 8) | (packed[at + 2] << 16);
    for (const end = register + 4; register < end; register++) {
      registers[register] = three & REGISTER_MASK;
      three >>= REGISTER_BITS;
    }
  }
  return registers;
}

export function packDense(registers: Uint8Array): Buffer {
  const packed = Buffer.alloc(DENSE_BYTES);
  for (let register = 0; register < REGISTERS; register++) raiseDense(packed, register, registers[register]);
  return packed;
}

/** Raises a register to `value`. Returns false if it was already at least that high. */
export function raiseDense(packed: Buffer, register: number, value: number): boolean {
  const bit = register * REGISTER_BITS;
  const at = bit >> 3;
  const shift = bit & 7;
  const reachesNext = shift > 8 - REGISTER_BITS;
  const current = ((packed[at] | (reachesNext ? packed[at + 1] << 8 : 0)) >> shift) & REGISTER_MASK;
  if (current >= value) return false;
  packed[at] = (packed[at] & ~(REGISTER_MASK << shift)) | (value << shift);
  if (reachesNext) packed[at + 1] = (packed[at + 1] & ~(REGISTER_MASK >> (8 - shift))) | (value >> (8 - shift));
  return true;
}
