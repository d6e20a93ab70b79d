/** Replies as values. */

import type { ReplySlot } from '../net/reply-line.js';
import type { ReplyBuffer } from '../resp/reply-buffer.js';

/**
 * Numbers are integers, strings and buffers are bulk strings, `undefined` is null, and a plain object is a map. A function writes any other
 * reply itself.
 */
export type Reply =
  | number
  | bigint
  | string
  | Buffer
  | undefined
  | readonly Reply[]
  | { readonly [field: string]: Reply }
  | ((out: ReplyBuffer) => void);

export const OK: Reply = (out) => out.ok();
export const NULL_ARRAY: Reply = (out) => out.nullArray();

export function simple(text: string): Reply {
  return (out) => out.simple(text);
}

/** A reply that is encoded already. */
export function encoded(bytes: Buffer): Reply {
  return (out) => out.raw(bytes);
}

export function writeReply(out: ReplyBuffer, reply: Reply): void {
  if (typeof reply === 'function') reply(out);
  else if (typeof reply === 'number' || typeof reply === 'bigint') out.integer(reply);
  else if (typeof reply === 'string') out.bulkText(reply);
  else if (reply === undefined) out.nullBulk();
  else if (Buffer.isBuffer(reply)) out.bulk(reply);
  else if (Array.isArray(reply)) {
    out.array(reply.length);
    for (const item of reply) writeReply(out, item);
  } else {
    const fields = Object.entries(reply);
    out.map(fields.length);
    for (const item of fields.flat()) writeReply(out, item);
  }
}

/** Writes the reply and completes the slot. */
export function respond(slot: ReplySlot, reply: Reply): void {
  writeReply(slot.out, reply);
  slot.complete();
}
