/** The size of a large collection, from its rows at this node. They pass by a page at a time: the collection is not opened. */

import { elementsIn } from '../../../cluster/collections/element-rows.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Summary } from '../../../cluster/storage/counts/tally.js';
import { objectLength } from '../../../cluster/versioning/encoded.js';
import type { LargeHead } from '../../../cluster/versioning/large-collection.js';
import { isQueue, type KeySize, lengthOf } from './key-size.js';
import { RECOUNT_MS_PER_ROW, ROWS_A_PAGE, SAMPLED_ROWS, US_PER_MS } from './limits.js';

/** What was found in the rows that were read. */
export interface RowTally {
  readonly rows: number;
  readonly bytes: number;
  readonly elements: number;
  /** Whether these were all rows. */
  readonly isWhole: boolean;
  /** What the replica knew of all rows before they were read, and when that was. */
  readonly summary: Summary | undefined;
  readonly atUs: number;
}

/** Waits until more may be read after so many rows of so many bytes. False: nothing more is to be read. */
export type Pay = (rows: number, bytes: number) => Promise<boolean>;

/**
 * Reads all rows of a list or a stream, whose elements share rows, and the first ones of other types. Undefined: `pay` has ended it.
 * Rejects with `StoreError`.
 */
export async function tallyRows(
  { replica, clock }: Pick<ClusterNode, 'replica' | 'clock'>,
  owner: Address,
  head: LargeHead,
  pay: Pay,
): Promise<RowTally | undefined> {
  const summary = replica.elements.knownSummary(owner);
  const tally = { rows: 0, bytes: 0, elements: 0, isWhole: false, summary, atUs: clock.monotonicUs() };
  const rowsMax = isQueue(head.type) || summary === undefined ? Number.POSITIVE_INFINITY : SAMPLED_ROWS;
  for (let from = ''; !tally.isWhole && tally.rows < rowsMax; ) {
    const page = await replica.elements.read(owner, { from, most: ROWS_A_PAGE });
    const nowMs = clock.nowMs();
    let pageBytes = 0;
    for (const { name, object } of page) {
      const { elements } = elementsIn(name, object, head, nowMs);
      const bytes = name.length + objectLength(object);
      pageBytes += bytes;
      if (elements.length === 0) continue;
      tally.rows++;
      tally.bytes += bytes;
      tally.elements += lengthOf(head.type, elements);
    }
    if (!(await pay(page.length, pageBytes))) return undefined;
    tally.isWhole = page.length < ROWS_A_PAGE;
    from = `${page.at(-1)?.name}\0`;
  }
  return tally;
}

/** The size with its rows. The replica always knows how many there are `now`; what was counted is scaled to that. */
export function withRows(size: KeySize, tally: RowTally | undefined, now: Summary | undefined): KeySize {
  if (tally === undefined || tally.rows === 0) return { ...size, elements: now?.count ?? 0 };
  const isExact = now === undefined || (tally.isWhole && isSame(tally.summary, now));
  const scale = isExact ? 1 : now.count / tally.rows;
  return { ...size, bytes: size.bytes + Math.round(tally.bytes * scale), elements: Math.round(tally.elements * scale) };
}

/** Whether the rows should be read again. The longer the collection, the longer an estimate has to do. */
export function isOutdated(tally: RowTally | undefined, now: Summary | undefined, nowUs: number): boolean {
  if (tally === undefined) return true;
  if (isSame(tally.summary, now)) return false;
  const [before, rows] = [tally.summary?.count ?? tally.rows, now?.count ?? tally.rows];
  return rows > 2 * before || before > 2 * rows || nowUs - tally.atUs >= tally.rows * RECOUNT_MS_PER_ROW * US_PER_MS;
}

function isSame(a: Summary | undefined, b: Summary | undefined): boolean {
  return a !== undefined && a.count === b?.count && a.sum === b.sum;
}
