/**
 * Replies that are too large for a frame, such as all fields of a large hash, or slow to produce. The leader keeps the
 * reply and returns a handle, with which the origin node fetches it in chunks.
 *
 * ```
 *   handle:  counter u64 | u32 0xffffffff | node 20 | id u64 | length u64
 *            length 0: the reply is not ready, and fetching returns a single placeholder byte until it is
 * ```
 */

import { FieldReader, FieldWriter } from '../bytes/byte-fields.js';
import { encode } from '../bytes/codecs.js';
import { REST_QUERY } from '../collections/summary-message.js';
import { sleep, type Timers } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { queryOrRelay } from '../quorum/eligibility/relay.js';
import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import { QUERY_KIND } from '../wire/queries.js';
import { bareReply, encodeReply, type ForwardedReply, type ReplyContent } from './forward-message.js';
import { POLL_MS_MIN, REPLIES_KEPT_BYTES_MAX, REPLY_CHUNK_BYTES, REPLY_KEPT_MS, RESEND_MS } from './limits.js';

const COUNTER_BYTES = 8;
const NODE_ID_BYTES = 20;
const HANDLE_TAG = 0xffffffff;
const HANDLE_BYTES = COUNTER_BYTES + 4 + NODE_ID_BYTES + 16;
const LENGTH_BYTES = 8;
const NOT_YET = Buffer.of(0);
const NO_COUNTER = Buffer.alloc(COUNTER_BYTES);

export const TOO_MANY_LARGE_REPLIES = 'too many large responses in flight';

export class DeferredReplies {
  readonly #kept = new Map<number, Buffer>();
  #lastId = 0;
  #bytes = 0;

  constructor(
    private readonly timers: Timers,
    private readonly self: NodeId,
  ) {}

  /** Sends a pending handle through `respond`. Call the returned function once with the real reply. */
  defer(respond: (reply: ForwardedReply) => void): (reply: ForwardedReply) => void {
    const id = ++this.#lastId;
    this.#kept.set(id, NOT_YET);
    this.#bytes += NOT_YET.length;
    respond({ ...bareReply(undefined), content: { kind: 'handle', bytes: this.#handle(id, NO_COUNTER, 0) } });
    return (reply) => {
      this.#drop(id);
      this.#keep(id, Buffer.from(encodeReply(reply)));
    };
  }

  /**
   * Returns small replies unchanged. Stores large ones and returns a handle, or undefined if the memory limit is
   * reached.
   */
  inlineOrHandle(replies: Buffer): Buffer | undefined {
    if (replies.length <= REPLY_CHUNK_BYTES) return replies;
    if (this.#bytes + replies.length > REPLIES_KEPT_BYTES_MAX) return undefined;
    const id = ++this.#lastId;
    this.#keep(id, replies);
    return this.#handle(id, replies, replies.length);
  }

  #keep(id: number, replies: Buffer): void {
    this.#kept.set(id, replies);
    this.#bytes += replies.length;
    this.timers.after(REPLY_KEPT_MS, () => this.#drop(id));
  }

  #handle(id: number, replies: Buffer, length: number): Buffer {
    const writer = new FieldWriter(HANDLE_BYTES).raw(replies.subarray(0, COUNTER_BYTES)).u32(HANDLE_TAG);
    return writer.hex(this.self, NODE_ID_BYTES).u64(id).u64(length).finish();
  }

  /** Returns a chunk of a stored reply, or an empty buffer if the reply is gone. */
  chunk(id: number, from: number): Buffer {
    const replies = this.#kept.get(id);
    const to = from + REPLY_CHUNK_BYTES;
    if (replies !== undefined && replies !== NOT_YET && to >= replies.length) this.#drop(id);
    return replies?.subarray(from, to) ?? Buffer.alloc(0);
  }

  #drop(id: number): void {
    this.#bytes -= this.#kept.get(id)?.length ?? 0;
    this.#kept.delete(id);
  }
}

/** HOT PATH. Whether the bytes are a handle rather than the replies themselves. */
export function isReplyHandle(replies: Buffer): boolean {
  return replies.length === HANDLE_BYTES && replies.readUInt32LE(COUNTER_BYTES) === HANDLE_TAG;
}

/** HOT PATH. The content of the reply to a list of commands. */
export function commandsContent(bytes: Buffer): ReplyContent {
  return { kind: isReplyHandle(bytes) ? 'handle' : 'replies', bytes };
}

/** Whether the bytes are the handle of a reply that is not ready yet. */
export function isPendingHandle(replies: Buffer): boolean {
  return isReplyHandle(replies) && replies.readBigUInt64LE(HANDLE_BYTES - LENGTH_BYTES) === 0n;
}

/**
 * Fetches deferred replies from `peer`, polling until they are ready. Returns undefined if the replies or the peer are
 * gone.
 */
export async function fetchReplies(
  handle: Buffer,
  peer: Peer,
  node: Pick<QuorumDependencies, 'leaders' | 'world'>,
): Promise<Buffer | undefined> {
  const reader = new FieldReader(handle, COUNTER_BYTES + 4 + NODE_ID_BYTES);
  const [id, length] = [reader.u64(), reader.u64()];
  const isSlow = length === 0;
  const chunks: Buffer[] = [];
  let from = 0;
  let pauseMs = POLL_MS_MIN;
  while (!isSlow || peer.reachable() || node.leaders.via(peer.id) !== undefined) {
    const chunk = await queryOrRelay(
      node.leaders,
      peer,
      QUERY_KIND.collection,
      encode(REST_QUERY, { kind: 'rest', id, from }),
    );
    if (chunk === 'timeout' && isSlow) continue;
    if (typeof chunk === 'string' || (chunk.length === 0 && (from === 0 || !isSlow))) return undefined;
    if (from === 0 && chunk.equals(NOT_YET)) {
      await sleep(node.world.timers, pauseMs);
      pauseMs = Math.min(RESEND_MS, 2 * pauseMs);
      continue;
    }
    chunks.push(chunk);
    from += chunk.length;
    if (isSlow ? chunk.length < REPLY_CHUNK_BYTES : from >= length) return Buffer.concat(chunks);
  }
  return undefined;
}
