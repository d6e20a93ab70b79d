/** Whole numbers with seven bits a byte, the lowest first. 128 is added to all bytes of a number but the last. */
const MORE = 128;

export function writeNumber(bytes: number[], number: number): void {
  let rest = number;
  for (; rest >= MORE; rest = Math.floor(rest / MORE)) bytes.push(MORE + (rest % MORE));
  bytes.push(rest);
}

export function readNumbers(bytes: Uint8Array): number[] {
  const numbers: number[] = [];
  for (let at = 0, number = 0, factor = 1; at < bytes.length; at++) {
    number += (bytes[at] % MORE) * factor;
    factor *= MORE;
    if (bytes[at] >= MORE) continue;
    numbers.push(number);
    number = 0;
    factor = 1;
  }
  return numbers;
}
