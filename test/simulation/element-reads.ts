import type { Elements } from '../../cluster/storage/replica/elements.js';

/** How many rows each read of these elements gives from now on. */
export function readsOf(elements: Elements): number[] {
  const reads: number[] = [];
  const read = elements.read.bind(elements);
  elements.read = async (owner, range) => {
    const rows = await read(owner, range);
    reads.push(rows.length);
    return rows;
  };
  return reads;
}
