import type { NodeReply } from '../../client/node-client.js';

const BULK_BYTES_DEFAULT = 512 * 1024 * 1024;
/** A server cannot set its limits lower. */
export const BULK_BYTES_MIN = 1024 * 1024;
const OPTIONS = ['proto-max-bulk-len', 'client-query-buffer-limit'];

/** Returns the size of the largest argument that a server accepts. Hosted servers may refuse to tell. */
export async function bulkBytesMax(
  call: (...words: string[]) => Promise<NodeReply>,
  fallback: number = BULK_BYTES_DEFAULT,
): Promise<number> {
  const replies = await Promise.all(OPTIONS.map((option) => call('CONFIG', 'GET', option)));
  const limits = replies.flatMap((reply) => (Array.isArray(reply) && reply.length === 2 ? Number(`${reply[1]}`) : []));
  return limits.length === 0 ? fallback : Math.min(...limits);
}
