/** Compares the expiry times of keys and hash fields. */

import type { NodeReply } from '../../protocol/resp/node-reply.js';
import { type Difference, expiryText, mismatch } from './difference.js';
import type { KeyReader } from './key-reader.js';

/** Redis before 7.0 replicates relative TTLs, so no copy of it has exactly the same expiry times. */
const RELATIVE_TTL_ERROR_MS = 1000;
/** The reply for a key or field that does not exist. */
export const GONE = -2;
export const NEVER = -1;

export interface Expiry {
  /** Unix time in ms, or `NEVER` or `GONE`. */
  readonly atMs: number;
  /** Margin of error. Nonzero if `atMs` was computed from a relative TTL. */
  readonly errorMs: number;
}

/** Parses a PEXPIRETIME or HPEXPIRETIME reply. Clamps it to 2^53 - 1, the largest expiry that Cartwheel stores. */
export function exactExpiry(reply: NodeReply): Expiry {
  return { atMs: Math.min(Number(reply), Number.MAX_SAFE_INTEGER), errorMs: 0 };
}

export async function readExpiry(reader: KeyReader): Promise<Expiry> {
  const exact = await reader.requestIfSupported('PEXPIRETIME');
  if (exact !== undefined) return exactExpiry(exact);
  const sentMs = Date.now();
  const ttlMs = Number(await reader.request('PTTL'));
  if (ttlMs < 0) return exactExpiry(ttlMs);
  const { aheadMs, errorMs } = reader.dataset.clock;
  const { atMs } = exactExpiry(Math.round(Date.now() + aheadMs + ttlMs));
  return { atMs, errorMs: RELATIVE_TTL_ERROR_MS + errorMs + Date.now() - sentMs };
}

export function isSameExpiry(source: Expiry, cluster: Expiry, toleranceMs: number): boolean {
  if (source.atMs < 0 || cluster.atMs < 0) return source.atMs === cluster.atMs;
  return Math.abs(source.atMs - cluster.atMs) <= toleranceMs + source.errorMs + cluster.errorMs;
}

export function expiryMismatch(what: string, source: Expiry, cluster: Expiry): Difference {
  // An expiry derived from a relative TTL varies between checks even if the key is unchanged.
  const evidence = [what, ...[source, cluster].map(({ atMs, errorMs }) => (errorMs > 0 ? 'some' : atMs))].join();
  return { ...mismatch(what, expiryText(source.atMs), expiryText(cluster.atMs)), evidence };
}
