import type { Elements } from '../../cluster/storage/replica/elements.js';

/** Instruments `elements.read`. Returns a live array with the number of rows that each later read returns. */
export function recordReads(elements: Elements): number[] {
  const reads: number[] = [];
  const read = elements.read.bind(elements);
  elements.read = async (owner, range) => {
    const rows = await read(owner, range);
    reads.push(rows.length);
    return rows;
  };
  return reads;
}
