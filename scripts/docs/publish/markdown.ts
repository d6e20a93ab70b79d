/** Tables and numbers as the pages show them. */
import { ScriptError } from '../../harness/script.js';

/** The first column is flush left, and the others flush right. Numbers pass through `figure`. */
export function table(header: readonly string[], rows: readonly (readonly (string | number)[])[]): string {
  if (rows.length === 0) throw new ScriptError('The results are empty.');
  const line = (cells: readonly (string | number)[]): string =>
    `| ${cells.map((cell) => (typeof cell === 'number' ? figure(cell) : cell)).join(' | ')} |`;
  return [line(header), `|---|${'---:|'.repeat(header.length - 1)}`, ...rows.map(line)].join('\n');
}

/** Rounds a measured value to three significant digits. Throws if it is missing. */
export function figure(value: number | undefined, digits = 3): string {
  return finite(value).toLocaleString('en-US', { maximumSignificantDigits: digits });
}

/** Formats an exact number. */
export function count(value: number): string {
  return finite(value).toLocaleString('en-US');
}

/** A CPU time is zero if it is below the clock's resolution. */
export function ratio(dividend: number | undefined, divisor: number | undefined): string {
  return divisor === 0 ? '-' : figure(finite(dividend) / finite(divisor), 2);
}

export function nodesText(nodes: number): string {
  return nodes === 1 ? '1 node' : `${nodes} nodes`;
}

/** Returns the first match, and throws if there is none. */
export function one<T>(all: readonly T[], matches: (each: T) => boolean): T {
  const found = all.find(matches);
  if (found === undefined) throw new ScriptError('The results lack a measurement.');
  return found;
}

export function distinct<T>(all: readonly T[]): T[] {
  return [...new Set(all)];
}

/** JSON turns NaN and Infinity into null. */
function finite(value: number | undefined): number {
  if (value === undefined || !Number.isFinite(value)) throw new ScriptError(`A figure is ${value}.`);
  return value;
}
