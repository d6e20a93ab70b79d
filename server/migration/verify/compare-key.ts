/** Compares one key: existence, type, value and expiry. */

import type { Semaphore } from '../../../cluster/background/semaphore.js';
import { type Difference, EXTRA, MISSING, mismatch } from '../../types/comparison/difference.js';
import { expiryMismatch, GONE, isSameExpiry, readExpiry } from '../../types/comparison/expiry.js';
import { both, type KeyPair, keyChanged, UnreadableKey } from '../../types/comparison/key-reader.js';
import { PAGE_BYTES } from '../../types/comparison/page-size.js';
import { withAdvice } from '../../types/refused-types.js';
import { TYPE_MODULES } from '../../types/table.js';
import { compareStrings } from './compare-strings.js';

export interface CompareRules {
  readonly ttlToleranceMs: number;
  /** Compare only the newest value of a string. */
  readonly ignoresSiblings: boolean;
}

/**
 * Returns undefined if the key is the same on both sides, or absent from both.
 * @param valueBytes limits the bytes that concurrent comparisons read
 * @throws UnreadableKey
 */
export async function compareKey(
  pair: KeyPair,
  { ttlToleranceMs, ignoresSiblings }: CompareRules,
  valueBytes: Semaphore,
): Promise<Difference | undefined> {
  const [[type, clusterType], expiries] = await Promise.all([
    both(pair, async (reader) => String(await reader.request('TYPE'))),
    both(pair, readExpiry),
  ]);
  if (type === 'none') return clusterType === 'none' ? undefined : EXTRA;
  const compareCollections = TYPE_MODULES.find(({ name }) => name === type)?.compare;
  if (type !== 'string' && compareCollections === undefined) {
    const reason = withAdvice(`the module type ${type} cannot be compared`, type);
    if (clusterType === 'none') return { ...MISSING, isOfModule: true, reason: `${MISSING.reason}; ${reason}` };
    throw new UnreadableKey(reason);
  }
  if (clusterType === 'none') return MISSING;
  if (type !== clusterType) return mismatch('type', type, clusterType);
  if (expiries.some(({ atMs }) => atMs === GONE)) throw keyChanged();
  const difference = await (compareCollections === undefined
    ? compareStrings(pair, valueBytes, ignoresSiblings)
    : valueBytes.run(PAGE_BYTES, () => compareCollections(pair, ttlToleranceMs)));
  if (difference !== undefined) return difference;
  return isSameExpiry(...expiries, ttlToleranceMs) ? undefined : expiryMismatch('expiry', ...expiries);
}
