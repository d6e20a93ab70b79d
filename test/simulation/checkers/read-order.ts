/**
 * Detects stale reads. Every write has a unique value, so a read identifies the write that it saw. The read is stale if
 * another write began after that one completed, and itself completed before the read began:
 *
 * ```
 *   SET a  |----|
 *   SET b          |---|
 *   GET                   |---|  returns a: stale
 * ```
 *
 * An unanswered write may take effect at any later time, but only once. It counts as completed as soon as a read has
 * seen it.
 */
export interface Access {
  readonly kind: 'write' | 'read';
  readonly key: string;
  /** The value written or read, unique per write. `ABSENT` for a deletion or a missing key. */
  readonly value: string;
  readonly startUs: number;
  /** Undefined if the request failed or was never answered. */
  readonly endUs: number | undefined;
  /**
   * The write was retried by another coordinator after the first was lost, so it is complete only once it is answered.
   */
  readonly wasRetried?: boolean;
  /** The client and node, for violation messages. */
  readonly by: string;
}

export const ABSENT = '';

/**
 * Returns a violation for each stale read. Writes within `toleranceUs` of each other may take effect in either order.
 */
export function checkReadOrder(accesses: readonly Access[], toleranceUs = 0): string[] {
  const byKey = new Map<string, Access[]>();
  for (const access of accesses) byKey.set(access.key, [...(byKey.get(access.key) ?? []), access]);
  return [...byKey.values()].flatMap((ofKey) => checkReads(ofKey, toleranceUs));
}

function checkReads(accesses: readonly Access[], toleranceUs: number): string[] {
  const writes = accesses.filter(({ kind }) => kind === 'write');
  const reads = accesses
    .filter(({ kind, endUs }) => kind === 'read' && endUs !== undefined)
    .sort((one, other) => (one.endUs ?? 0) - (other.endUs ?? 0));
  const firstReadUs = new Map<string, number>();
  for (const { value, endUs = 0 } of reads) if (!firstReadUs.has(value)) firstReadUs.set(value, endUs);
  const completedUs = (write: Access): number =>
    Math.min(
      write.endUs ?? Number.POSITIVE_INFINITY,
      // Deletions are indistinguishable, so a read does not show which one completed.
      (write.value === ABSENT || write.wasRetried ? undefined : firstReadUs.get(write.value)) ??
        Number.POSITIVE_INFINITY,
    );
  const found: string[] = [];
  for (const read of reads) {
    const seen = writes.filter(({ value }) => value === read.value).map(completedUs);
    if (read.value === ABSENT) seen.push(Number.NEGATIVE_INFINITY);
    const latestUs = Math.max(...seen);
    const later = writes.find(({ startUs, endUs, value }) => {
      return value !== read.value && startUs > latestUs + toleranceUs && endUs !== undefined && endUs < read.startUs;
    });
    if (later !== undefined) {
      found.push(`wrong order: ${describe(read)} came after ${describe(later)}, which came after what it saw`);
    }
  }
  return found;
}

function describe({ kind, key, value, startUs, endUs, by }: Access): string {
  return `${kind} ${value || 'nothing'} of ${key} by ${by} from ${Math.round(startUs)} to ${Math.round(endUs ?? Number.NaN)} µs`;
}
