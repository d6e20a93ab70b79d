/**
 * Wire format of pub/sub traffic between nodes: the bodies of `QUERY_KIND.messages`. Little-endian; append-only.
 *
 * ```
 *   update    u8 1 | process u32 | part u8 | (kind u8 | clients u32 | name length u32, name) × n     response: one byte
 *   greet     u8 2                                                                                  response: process u32
 *   publish   u8 3 | (kind u8 | channel length u32 | message length u32 | channel | message) × n     response: one byte
 *   update    u8 4 | epoch u64, then as code 1, from a node that registers its shard channels
 * ```
 *
 * `process` identifies the node's incarnation. An empty response means that the request was rejected.
 */

import { MalformedFields } from '../../bytes/byte-fields.js';
import { decode, encode, enumOf, fieldsOf, prefixed, restOf, TEXT, U32, U64 } from '../../bytes/codecs.js';
import { readU32, writeU32 } from '../../bytes/words.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { BATCH_BYTES_KEPT } from './limits.js';
import { type ChannelKind, TOPIC_KINDS, type TopicCount } from './topics.js';

const CODES = { update: 1, greet: 2, publish: 3, updateInEpoch: 4 } as const;
/**
 * Append-only. The parts `first` to `last` form a full snapshot. A `change` is an incremental update, sent during or
 * after the snapshot.
 */
const PARTS = ['change', 'first', 'further', 'last'] as const;
const ENTRY_BYTES = 9;
/** The query kind and the message code. */
const HEADER = Buffer.of(QUERY_KIND.messages, CODES.publish);

export type Part = (typeof PARTS)[number];

/** A node's subscriber counts, by topic. */
export interface SubscriptionUpdate {
  /** Set if the node registers its shard channels at their homes. */
  readonly epoch?: number;
  readonly process: number;
  readonly part: Part;
  readonly topics: readonly TopicCount[];
}

/** Receives the messages of a batch in order. `message` is valid only during the call. */
export type MessageHandler = (kind: ChannelKind, channel: string, message: Buffer) => void;

const TOPIC = fieldsOf<TopicCount>({ kind: enumOf(TOPIC_KINDS), count: U32, name: TEXT });
const FIELDS = { process: U32, part: enumOf(PARTS), topics: restOf(TOPIC) };
const UPDATE = prefixed(CODES.update, fieldsOf<Omit<SubscriptionUpdate, 'epoch'>>(FIELDS));
const UPDATE_IN_EPOCH = prefixed(
  CODES.updateInEpoch,
  fieldsOf<Required<SubscriptionUpdate>>({ epoch: U64, ...FIELDS }),
);

export const GREETING = Buffer.of(CODES.greet);

export function encodeUpdate(update: SubscriptionUpdate): Buffer {
  const { epoch } = update;
  return epoch ? encode(UPDATE_IN_EPOCH, { ...update, epoch }) : encode(UPDATE, update);
}

/**
 * Returns the decoded subscription update, or else the type of the request. Published messages are passed to
 * `onMessage`. Throws `MalformedFields`.
 */
export function readMessage(body: Buffer, onMessage: MessageHandler): SubscriptionUpdate | 'greeting' | 'messages' {
  const code = body[0];
  if (code === CODES.greet) return 'greeting';
  if (code === CODES.publish) {
    readBatch(body, onMessage);
    return 'messages';
  }
  return code === CODES.updateInEpoch ? decode(UPDATE_IN_EPOCH, body) : decode(UPDATE, body);
}

/** HOT PATH. */
function readBatch(body: Buffer, onMessage: MessageHandler): void {
  for (let at = 1; at < body.length;) {
    if (at + ENTRY_BYTES > body.length) throw new MalformedFields('a message is truncated');
    const kind = TOPIC_KINDS[body[at] ?? 0];
    const channelEnd = at + ENTRY_BYTES + readU32(body, at + 1);
    const end = channelEnd + readU32(body, at + 5);
    if (end > body.length) throw new MalformedFields('a message is truncated');
    if (kind === undefined || kind === 'pattern') throw new MalformedFields('a message has an invalid channel kind');
    onMessage(kind, body.toString('latin1', at + ENTRY_BYTES, channelEnd), body.subarray(channelEnd, end));
    at = end;
  }
}

/** HOT PATH. Encodes published messages into one query for a peer. */
export class MessageBatch {
  #bytes = Buffer.allocUnsafe(HEADER.length);
  #length = HEADER.length;

  constructor() {
    HEADER.copy(this.#bytes);
  }

  get isEmpty(): boolean {
    return this.#length === HEADER.length;
  }

  get length(): number {
    return this.#length;
  }

  add(kind: ChannelKind, channel: string, message: Buffer): void {
    const at = this.#length;
    const end = at + ENTRY_BYTES + channel.length + message.length;
    if (end > this.#bytes.length) this.#grow(end);
    const bytes = this.#bytes;
    bytes[at] = TOPIC_KINDS.indexOf(kind);
    writeU32(bytes, at + 1, channel.length);
    writeU32(bytes, at + 5, message.length);
    bytes.write(channel, at + ENTRY_BYTES, 'latin1');
    bytes.set(message, end - message.length);
    this.#length = end;
  }

  /** Returns the encoded query and empties the batch. The buffer is valid until the next `add`. */
  take(): Buffer {
    const query = this.#bytes.subarray(0, this.#length);
    this.#length = HEADER.length;
    if (this.#bytes.length > BATCH_BYTES_KEPT) {
      this.#bytes = Buffer.allocUnsafe(HEADER.length);
      HEADER.copy(this.#bytes);
    }
    return query;
  }

  #grow(needed: number): void {
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, 2 * this.#bytes.length));
    this.#bytes.copy(larger, 0, 0, this.#length);
    this.#bytes = larger;
  }
}
