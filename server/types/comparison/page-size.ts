import type { NodeReply } from '../../protocol/resp/node-reply.js';

/** The intended size of one page of a collection or a long string. */
export const PAGE_BYTES = 256 * 2 ** 10;
/** The first page is small because the size of the elements is not known yet. */
const PAGE_ELEMENTS_FIRST = 16;
export const PAGE_ELEMENTS_MAX = 1000;
const GROWTH_MAX = 8;

/** The number of elements to request next, adapted so that a page has about `PAGE_BYTES`. */
export class PageSize {
  count: number = PAGE_ELEMENTS_FIRST;

  /** Adjusts `count`, given the page that the current `count` produced. */
  adapt(replies: NodeReply): void {
    const factor = Math.min(GROWTH_MAX, PAGE_BYTES / Math.max(1, bytesOf(replies)));
    this.count = Math.max(1, Math.min(PAGE_ELEMENTS_MAX, Math.floor(this.count * factor)));
  }
}

function bytesOf(reply: NodeReply): number {
  if (Buffer.isBuffer(reply)) return reply.length;
  return Array.isArray(reply) ? reply.reduce((sum: number, part) => sum + bytesOf(part), 0) : 0;
}
