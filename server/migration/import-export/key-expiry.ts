import type { FileKey } from '../../datatypes/rdb/file-parser.js';
import { MalformedData, RdbReader } from '../../datatypes/rdb/rdb-reader.js';
import { isTimedHash, timedFields } from '../../types/hash/timed-rdb.js';

const orNever = (expiryMs: number): number => (expiryMs === 0 ? Number.POSITIVE_INFINITY : expiryMs);

/**
 * Returns when the key's newest value expires, by its TTL or with its last hash field. Returns Infinity if it never
 * does.
 */
export function expiresAtMs(key: FileKey): number {
  return Math.min(orNever(key.expiryMs), isTimedHash(key) ? lastFieldMs(key) : Number.POSITIVE_INFINITY);
}

/** Whether the key's value and all its siblings have expired at `nowMs`. */
export function hasExpired(key: FileKey, nowMs: number): boolean {
  return expiresAtMs(key) <= nowMs && (key.siblings ?? []).every(({ expiryMs }) => orNever(expiryMs) <= nowMs);
}

function lastFieldMs(key: FileKey): number {
  let lastMs = 0;
  try {
    for (const fields of timedFields(new RdbReader(key.value), key)) {
      for (const { expiryMs } of fields) lastMs = Math.max(lastMs, orNever(expiryMs));
      if (lastMs === Number.POSITIVE_INFINITY) break;
    }
  } catch (error) {
    if (!(error instanceof MalformedData)) throw error;
    // Treat a corrupt value as unexpired, so that writing it fails and reports the error.
    return Number.POSITIVE_INFINITY;
  }
  return lastMs;
}
