/** Represents RESP replies as plain JavaScript values. */

import type { ReplySlot } from '../net/connection/reply-queue.js';
import { ReplyBuffer, type RespVersion } from '../protocol/resp/reply-buffer.js';
import { BufferPool } from '../protocol/resp/reply-memory.js';

/**
 * Numbers are integers, strings and buffers are bulk strings, `undefined` is null, and an object or a `Map` is a map. A
 * function writes any other reply itself.
 */
export type Reply =
  | number
  | bigint
  | boolean
  | string
  | Buffer
  | undefined
  | readonly Reply[]
  | Fields
  | Map<Reply, Reply>
  | ((out: ReplyBuffer) => void);

export type Fields = { readonly [name: string]: Reply };

export const OK: Reply = (out) => out.ok();
export const NULL_ARRAY: Reply = (out) => out.nullArray();

export function simple(text: string): Reply {
  return (out) => out.simple(text);
}

/** Converts a binary (latin1) string to a bulk string reply. */
export function binary(text: string): Buffer {
  return Buffer.from(text, 'latin1');
}

/** A verbatim string, for human-readable text. */
export function verbatim(text: string): Reply {
  return (out) => out.verbatim('txt', text);
}

export function double(value: number): Reply {
  return (out) => out.double(value);
}

export function setOf(items: readonly Reply[]): Reply {
  return (out) => {
    out.set(items.length);
    for (const item of items) writeReply(out, item);
  };
}

/** Wraps bytes that are already RESP-encoded. */
export function encoded(bytes: Buffer): Reply {
  return (out) => out.raw(bytes);
}

/** For a large reply that never changes. It is built and encoded once per RESP version, on first use. */
export function encodedOnce(build: () => Reply): Reply {
  const encodings = new Map<RespVersion, Buffer>();
  return (out) => {
    let bytes = encodings.get(out.resp);
    if (bytes === undefined) {
      const buffer = new ReplyBuffer(new BufferPool());
      buffer.resp = out.resp;
      writeReply(buffer, build());
      bytes = buffer.takeAll();
      encodings.set(out.resp, bytes);
    }
    out.raw(bytes);
  };
}

export function writeReply(out: ReplyBuffer, reply: Reply): void {
  if (typeof reply === 'function') reply(out);
  else if (typeof reply === 'number' || typeof reply === 'bigint') out.integer(reply);
  else if (typeof reply === 'string') out.bulkText(reply);
  else if (typeof reply === 'boolean') out.boolean(reply);
  else if (reply === undefined) out.nullBulk();
  else if (Buffer.isBuffer(reply)) out.bulk(reply);
  else if (Array.isArray(reply)) {
    out.array(reply.length);
    for (const item of reply) writeReply(out, item);
  } else {
    const fields = reply instanceof Map ? [...reply] : Object.entries(reply);
    out.map(fields.length);
    for (const item of fields.flat()) writeReply(out, item);
  }
}

/** Writes the reply into its reply slot and marks the slot complete. */
export function respond(slot: ReplySlot, reply: Reply): void {
  writeReply(slot.out, reply);
  slot.complete();
}
