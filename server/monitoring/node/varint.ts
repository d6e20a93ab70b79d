/**
 * Unsigned varints (LEB128): seven bits per byte, least significant first. The high bit is set on all bytes but the
 * last.
 */
const CONTINUATION = 128;

export function writeVarint(bytes: number[], number: number): void {
  let rest = number;
  for (; rest >= CONTINUATION; rest = Math.floor(rest / CONTINUATION)) bytes.push(CONTINUATION + (rest % CONTINUATION));
  bytes.push(rest);
}

export function readVarints(bytes: Uint8Array): number[] {
  const numbers: number[] = [];
  for (let at = 0, number = 0, factor = 1; at < bytes.length; at++) {
    number += (bytes[at] % CONTINUATION) * factor;
    factor *= CONTINUATION;
    if (bytes[at] >= CONTINUATION) continue;
    numbers.push(number);
    number = 0;
    factor = 1;
  }
  return numbers;
}
