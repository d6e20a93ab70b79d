/**
 * What nodes send each other for publish and subscribe: the bodies of `QUERY_KIND.messages`. Little-endian; append-only.
 *
 * ```
 *   tell      u8 1 | process u32 | part u8 | (kind u8 | clients u32 | name length u32, name) × n     answer: one byte
 *   greet     u8 2                                                                                  answer: process u32
 *   publish   u8 3 | (kind u8 | channel length u32 | message length u32 | channel | message) × n     answer: one byte
 * ```
 *
 * `process` is another number in each life of a node. An empty answer says that the question could not be taken.
 */

import { MalformedFields } from '../../bytes/byte-fields.js';
import { decode, encode, enumOf, fieldsOf, prefixed, restOf, TEXT, U32 } from '../../bytes/codecs.js';
import { readU32, writeU32 } from '../../bytes/words.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { BATCH_BYTES_KEPT } from './limits.js';
import { type ChannelKind, TOPIC_KINDS, type TopicCount } from './topics.js';

const CODES = { tell: 1, greet: 2, publish: 3 } as const;
/** Append-only. `first` to `last`: all that there is. `change`: since then, or meanwhile. */
const PARTS = ['change', 'first', 'further', 'last'] as const;
const ENTRY_BYTES = 9;
/** The kind of the question, and the code. */
const HEAD = Buffer.of(QUERY_KIND.messages, CODES.publish);

export type Part = (typeof PARTS)[number];

/** What a node has subscribers for. */
export interface Told {
  readonly process: number;
  readonly part: Part;
  readonly topics: readonly TopicCount[];
}

/** Takes the messages of a batch, in their order. `message` is good only during the call. */
export type TakeMessage = (kind: ChannelKind, channel: string, message: Buffer) => void;

const TOPIC = fieldsOf<TopicCount>({ kind: enumOf(TOPIC_KINDS), count: U32, name: TEXT });
const TOLD = prefixed(CODES.tell, fieldsOf<Told>({ process: U32, part: enumOf(PARTS), topics: restOf(TOPIC) }));

export const GREETING = Buffer.of(CODES.greet);

export function encodeTold(told: Told): Buffer {
  return encode(TOLD, told);
}

/** Returns what was told, or what else it was. Messages go to `take`. Throws `MalformedFields`. */
export function readMessage(body: Buffer, take: TakeMessage): Told | 'greeting' | 'messages' {
  const code = body[0];
  if (code === CODES.greet) return 'greeting';
  if (code === CODES.publish) {
    readBatch(body, take);
    return 'messages';
  }
  return decode(TOLD, body);
}

/** HOT PATH. */
function readBatch(body: Buffer, take: TakeMessage): void {
  for (let at = 1; at < body.length; ) {
    if (at + ENTRY_BYTES > body.length) throw new MalformedFields('a message is cut off');
    const kind = TOPIC_KINDS[body[at] ?? 0];
    const channelEnd = at + ENTRY_BYTES + readU32(body, at + 1);
    const end = channelEnd + readU32(body, at + 5);
    if (end > body.length) throw new MalformedFields('a message is cut off');
    if (kind === undefined || kind === 'pattern') throw new MalformedFields('a message is for no channel');
    take(kind, body.toString('latin1', at + ENTRY_BYTES, channelEnd), body.subarray(channelEnd, end));
    at = end;
  }
}

/** HOT PATH. Collects messages as a question to a node. */
export class MessageBatch {
  #bytes = Buffer.allocUnsafe(HEAD.length);
  #length = HEAD.length;

  constructor() {
    HEAD.copy(this.#bytes);
  }

  get isEmpty(): boolean {
    return this.#length === HEAD.length;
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

  /** The question. It is good until the next call of `add`, and the batch is empty. */
  take(): Buffer {
    const question = this.#bytes.subarray(0, this.#length);
    this.#length = HEAD.length;
    if (this.#bytes.length > BATCH_BYTES_KEPT) {
      this.#bytes = Buffer.allocUnsafe(HEAD.length);
      HEAD.copy(this.#bytes);
    }
    return question;
  }

  #grow(needed: number): void {
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, 2 * this.#bytes.length));
    this.#bytes.copy(larger, 0, 0, this.#length);
    this.#bytes = larger;
  }
}
