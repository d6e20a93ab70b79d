/** Measures a large collection by paging through its local rows, without loading the collection. */

import { elementsIn } from '../../../cluster/collections/element-rows.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Summary } from '../../../cluster/storage/counts/tally.js';
import { objectLength } from '../../../cluster/versioning/encoded.js';
import type { LargeHeader } from '../../../cluster/versioning/large-collection.js';
import { isQueue, type KeySize, lengthOf } from './key-size.js';
import { RECOUNT_MS_PER_ROW, ROWS_PER_PAGE, SAMPLED_ROWS, US_PER_MS } from './limits.js';

/** Totals over the rows that were read. */
export interface RowTally {
  readonly rows: number;
  readonly bytes: number;
  readonly elements: number;
  /** Whether all rows were read, rather than a sample. */
  readonly isComplete: boolean;
  /** The replica's summary of the collection when the count started, and the start time. */
  readonly summary: Summary | undefined;
  readonly atUs: number;
}

/**
 * Charges for the rows and bytes just read, and waits until reading may continue. Resolves to false to stop the read.
 */
export type ReadThrottle = (rows: number, bytes: number) => Promise<boolean>;

/**
 * Reads all rows of a list or stream, which pack several elements into a row, and samples the first rows of other
 * types. Returns undefined if `throttle` stops the read. Rejects with `StoreError`.
 */
export async function tallyRows(
  { replica, clock }: Pick<ClusterNode, 'replica' | 'clock'>,
  owner: Address,
  header: LargeHeader,
  throttle: ReadThrottle,
): Promise<RowTally | undefined> {
  const summary = replica.elements.knownSummary(owner);
  const tally = { rows: 0, bytes: 0, elements: 0, isComplete: false, summary, atUs: clock.monotonicUs() };
  const rowsMax = isQueue(header.type) || summary === undefined ? Number.POSITIVE_INFINITY : SAMPLED_ROWS;
  for (let from = ''; !tally.isComplete && tally.rows < rowsMax;) {
    const page = await replica.elements.read(owner, { from, limit: ROWS_PER_PAGE });
    const nowMs = clock.nowMs();
    let pageBytes = 0;
    for (const { name, object } of page) {
      const { elements } = elementsIn(name, object, header, nowMs);
      const bytes = name.length + objectLength(object);
      pageBytes += bytes;
      if (elements.length === 0) continue;
      tally.rows++;
      tally.bytes += bytes;
      tally.elements += lengthOf(header.type, elements);
    }
    if (!(await throttle(page.length, pageBytes))) return undefined;
    tally.isComplete = page.length < ROWS_PER_PAGE;
    from = `${page.at(-1)?.name}\0`;
  }
  return tally;
}

/** Adds the element rows to `size`, scaling the tally to the replica's `current` row count. */
export function withRows(size: KeySize, tally: RowTally | undefined, current: Summary | undefined): KeySize {
  if (tally === undefined || tally.rows === 0) return { ...size, elements: current?.count ?? 0 };
  const isExact = current === undefined || (tally.isComplete && isSame(tally.summary, current));
  const scale = isExact ? 1 : current.count / tally.rows;
  return { ...size, bytes: size.bytes + Math.round(tally.bytes * scale), elements: Math.round(tally.elements * scale) };
}

/** Whether a recount is due. Larger collections are recounted less often. */
export function isOutdated(tally: RowTally | undefined, current: Summary | undefined, nowUs: number): boolean {
  if (tally === undefined) return true;
  if (isSame(tally.summary, current)) return false;
  const [before, rows] = [tally.summary?.count ?? tally.rows, current?.count ?? tally.rows];
  return rows > 2 * before || before > 2 * rows || nowUs - tally.atUs >= tally.rows * RECOUNT_MS_PER_ROW * US_PER_MS;
}

function isSame(a: Summary | undefined, b: Summary | undefined): boolean {
  return a !== undefined && a.count === b?.count && a.sum === b.sum;
}
