/** Describes and formats differences between the source and the cluster. */

import { createHash } from 'node:crypto';

const EXCERPT_BYTES_MAX = 40;
const ESCAPES: Readonly<Record<string, string>> = { '"': '\\"', '\\': '\\\\', '\n': '\\n', '\r': '\\r', '\t': '\\t' };

export interface Difference {
  readonly reason: string;
  /** A fingerprint that must match in two consecutive checks to confirm the difference. Defaults to `reason`. */
  readonly evidence?: string;
  /** Set if the key or library exists on this side only. */
  readonly onlyIn?: 'source' | 'cluster';
  /** Set if it is missing because it belongs to a module. */
  readonly isOfModule?: true;
}

export const MISSING: Difference = { reason: 'missing in the cluster', onlyIn: 'source' };
export const EXTRA: Difference = { reason: 'only in the cluster', onlyIn: 'cluster' };

export function mismatch(what: string, atSource: string | number, inCluster: string | number): Difference {
  return { reason: `${what}: ${atSource} at the source, ${inCluster} in the cluster` };
}

/** Formats bytes in double quotes, with the escapes that redis-cli accepts. */
export function quoted(bytes: Buffer): string {
  const escaped = bytes
    .toString('latin1')
    .replace(/[^ !#-[\]-~]/g, (char) => ESCAPES[char] ?? `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`);
  return `"${escaped}"`;
}

/** Returns a short fingerprint of a value: the quoted bytes, or the length and hash of a long value. */
export function excerpt(bytes: Buffer | null | undefined): string {
  if (bytes === null || bytes === undefined) return 'none';
  if (bytes.length <= EXCERPT_BYTES_MAX) return quoted(bytes);
  return longValueText(bytes.length, createHash('sha256').update(bytes).digest('hex'));
}

export function longValueText(length: number, sha256: string): string {
  return `${length.toLocaleString('en-US')} bytes (SHA-256 ${sha256.slice(0, 32)})`;
}

/** Formats an expiry given as Unix time in ms. A negative number means no expiry. */
export function expiryText(atMs: number): string {
  if (atMs < 0) return 'never';
  const date = new Date(atMs);
  return Number.isNaN(date.getTime()) ? `${atMs}` : date.toISOString();
}
