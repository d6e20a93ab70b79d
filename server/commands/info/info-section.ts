import type { Server } from '../server.js';

/** One line of `INFO`: `name:value`. */
export type InfoField = readonly [name: string, value: string | number];

/** One section of `INFO`. */
export interface InfoSection {
  /** Lower-case section name. The heading capitalises it. */
  readonly name: string;
  /** Whether plain `INFO` and `INFO default` include the section. */
  readonly isDefault: boolean;
  /** If this returns false, the section is shown only when it is requested by name. */
  isRelevant?(server: Server): boolean;
  fields(server: Server): readonly InfoField[];
}

/** Formats a byte count as Redis does, e.g. `1.50M`. */
export function humanBytes(bytes: number): string {
  const units = ['B', 'K', 'M', 'G', 'T'];
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit++;
  }
  return unit === 0 ? `${bytes}B` : `${value.toFixed(2)}${units[unit]}`;
}

/** Formats microseconds as milliseconds with two decimals. */
export function millisecondsText(us: number): string {
  return (us / 1000).toFixed(2);
}
