/** HOT PATH. Commands that are functions of one key, in the form in which the executor runs them and nodes forward them. */

import { getHeapStatistics } from 'node:v8';
import { FieldReader, FieldWriter, MalformedFields } from '../../cluster/bytes/byte-fields.js';
import { binaryText } from '../../cluster/bytes/short-bytes.js';
import type { DataType } from '../../cluster/collections/data-type.js';
import type { CommandSet, KeyCommand, KeyContext, Need, Work } from '../../cluster/collections/key-command.js';
import type { LiveValue } from '../../cluster/collections/live-value.js';
import { TOO_MANY } from '../../cluster/collections/row-loader.js';
import { WRONG_TYPE } from '../../cluster/updates/held.js';
import type { ActorId } from '../../cluster/versioning/actor.js';
import type { Element } from '../../cluster/versioning/collection.js';
import { encodeCollection } from '../../cluster/versioning/collection.js';
import { ReplyBuffer, type RespVersion } from '../protocol/resp/reply-buffer.js';
import { BufferPool } from '../protocol/resp/reply-memory.js';
import { dumpOpen } from './dumped-key.js';
import { askingFacts, CHANGED, IS_MISSING, REMOVED, TOLD, WAS_MISSING } from './key-facts.js';
import type { KeyFunction } from './key-type.js';
import { elementsNeeded, goesByNames, onlyAdds } from './named-elements.js';
import { encodeSample, MOMENT, SAMPLE } from './sample.js';
import { eachOf, joined } from './work.js';

/** A collection that is read as one value becomes objects of up to 400 bytes each. V8 ends a process whose heap is full. */
const AS_OBJECTS_MAX = (0.7 * getHeapStatistics().heap_size_limit) / 400;
const NOTHING = Buffer.alloc(0);
/** What an encoded element takes beside its name and value. */
const ELEMENT_BYTES = 14;
const WORDS_MAX = 2 ** 21;
/** Longer than any name of a command or an option. */
const WORD_SHOWN_MAX = 32;
/**
 * Not the name of a command. Its answer is the encoded collection. The next word, if there is one, is how many bytes that may have: the answer is
 * empty if it has more. With one more word the answer is that of `dumpOpen`. It is an error reply if this node does not have all elements.
 */
export const ALL_ELEMENTS = '';

/** `words` as `KeyCall.args`. The answer is a reply, which may be an error, and facts if they are asked for (`key-facts.ts`). */
export function encodeRequest(words: readonly Buffer[], resp: RespVersion): Buffer {
  let size = 5;
  for (const word of words) size += 4 + word.length;
  const writer = new FieldWriter(size).u8(resp).u32(words.length);
  for (const word of words) writer.bytes(word);
  return writer.finish();
}

/** The first words of a request that `encodeRequest` has written, at most `count`, and of long ones the beginning. */
export function firstWords(request: Buffer, count: number): string[] {
  const reader = new FieldReader(request);
  reader.u8();
  const length = Math.min(reader.u32(), count);
  return Array.from({ length }, () => reader.bytes().toString('latin1', 0, WORD_SHOWN_MAX));
}

/** What makes lists, streams and arrays longer, and needs all their elements. */
const LENGTHENS: ReadonlySet<string> = new Set(['lpush', 'rpush', 'lpushx', 'rpushx', 'linsert', 'xadd', 'arinsert']);

/** Replies are written here and copied out. A command that pauses takes the buffer with it. */
let replies = new ReplyBuffer(new BufferPool());

/** What the function of a command has in common with all of its calls. */
export interface NamedFunction extends KeyFunction {
  /** In lower case. */
  readonly name: string;
  readonly visitsAll: boolean;
}

export function namedFunction(name: string, called: KeyFunction): NamedFunction {
  const { type, run, scanIn } = called;
  return { type, run, scanIn, name, visitsAll: scanIn === undefined && !goesByNames(name) };
}

/** A call of a function. With `tellsFacts` the answer ends with the facts of `key-facts.ts`. */
export class KeyRequest implements KeyCommand {
  constructor(
    private readonly called: NamedFunction,
    private readonly args: readonly Buffer[],
    private readonly resp: RespVersion,
    private readonly tellsFacts = false,
  ) {}

  get bytes(): Buffer {
    const bytes = encodeRequest(this.args, this.resp);
    return this.tellsFacts ? askingFacts(bytes) : bytes;
  }

  get argumentCount(): number {
    return this.args.length;
  }

  get type(): DataType {
    return this.called.type;
  }

  get merges(): boolean {
    return onlyAdds(this.called.name, this.args);
  }

  get visitsAll(): boolean {
    return this.called.visitsAll;
  }

  need(): Need {
    const { name, scanIn } = this.called;
    return scanIn === undefined ? elementsNeeded(name, this.args) : { kind: 'scan', ...scanIn(this.args) };
  }

  run(live: LiveValue | undefined, { nowMs, place }: KeyContext): Buffer | Work<Buffer> {
    if (live === undefined) return errorReply(WRONG_TYPE);
    if (live.isFull && LENGTHENS.has(this.called.name)) return errorReply(`OOM ${TOO_MANY.reason}`);
    const out = replies;
    const { length } = live.log;
    const wasMissing = this.tellsFacts && live.isMissing;
    // A command that has met a gap leaves a part of its reply behind.
    if (out.length > 0) out.clear();
    out.resp = this.resp;
    const result = this.called.run(live.value, { args: this.args, out, nowMs, place, scans: live.scans });
    if (typeof result !== 'object') return this.#answer(live, out, result, length, wasMissing);
    const first = result.next();
    if (first.done === true) return this.#answer(live, out, first.value, length, wasMissing);
    replies = new ReplyBuffer(new BufferPool());
    return this.#goOn(live, out, result, length, wasMissing);
  }

  *#goOn(
    live: LiveValue,
    out: ReplyBuffer,
    work: Work<string | undefined>,
    length: number,
    wasMissing: boolean,
  ): Work<Buffer> {
    yield;
    return this.#answer(live, out, yield* work, length, wasMissing);
  }

  /** `length` is that of the log before the command. */
  #answer(live: LiveValue, out: ReplyBuffer, error: string | undefined, length: number, wasMissing: boolean): Buffer {
    const { log } = live;
    if (error !== undefined) {
      if (log.length > length) live.rollback(length);
      return errorReply(error);
    }
    if (this.tellsFacts) {
      const missing = (wasMissing ? WAS_MISSING : 0) | (live.isMissing ? IS_MISSING : 0);
      const changed = (log.length > length ? CHANGED : 0) | (log.hasDeleted ? REMOVED : 0);
      out.raw(Buffer.of(TOLD | missing | changed | log.marks));
    }
    return out.takeAll();
  }
}

function errorReply(text: string): Buffer {
  replies.clear();
  replies.error(text, 'latin1');
  return replies.takeAll();
}

/** The functions by the names of their commands, for the executor. */
export function commandSetOf(functions: ReadonlyMap<string, NamedFunction>): CommandSet {
  return {
    types: new Map(Array.from(functions.values(), ({ type }) => [type.name, type])),
    decode(bytes) {
      const reader = new FieldReader(bytes);
      const resp = reader.u8() === 3 ? 3 : 2;
      const count = reader.u32();
      if (count > WORDS_MAX) throw new MalformedFields('a command has too many words');
      const args: Buffer[] = [];
      while (args.length < count) args.push(reader.bytes());
      const tellsFacts = !reader.isAtEnd();
      const name = args.length === 0 ? '' : binaryText(args[0]).toLowerCase();
      const called = functions.get(name);
      return called ? new KeyRequest(called, args, resp, tellsFacts) : inspection(name, args, bytes, tellsFacts);
    },
  };
}

/** A request about a collection as a whole, whatever its type: `ALL_ELEMENTS`, `SAMPLE` or `MOMENT`. */
function inspection(name: string, args: readonly Buffer[], bytes: Buffer, tellsFacts: boolean): KeyCommand {
  const common = { bytes, argumentCount: args.length, type: undefined, merges: false, visitsAll: false };
  // The last byte of an answer may be anything, so a request for facts always gets some.
  const facts = tellsFacts ? [Buffer.of(TOLD)] : [];
  if (name === ALL_ELEMENTS) {
    return { ...common, need: () => ({ kind: 'any' }), run: (live, { nowMs }) => whole(live, args, nowMs, facts) };
  }
  const answer = (live: LiveValue | undefined, key: KeyContext): Buffer => {
    if (!key.isManyRows) return NOTHING;
    if (args[0].equals(MOMENT)) return Buffer.from(`:${key.nextDot().counter}\r\n`);
    return live?.type.name === undefined || live.isMissing
      ? NOTHING
      : encodeSample(live.type.name, live.size, live.each());
  };
  const isKnown = args[0].equals(SAMPLE) || args[0].equals(MOMENT);
  return {
    ...common,
    need: () => ({ kind: args[0].equals(SAMPLE) ? 'sample' : 'clock' }),
    run: (live, key) =>
      isKnown ? Buffer.concat([answer(live, key), ...facts]) : errorReply(`ERR this node does not know ${name}`),
  };
}

function* whole(
  live: LiveValue | undefined,
  [, most, form]: readonly Buffer[],
  nowMs: number,
  facts: Buffer[],
): Work<Buffer> {
  const type = live?.type.name;
  if (live === undefined || type === undefined || live.isMissing) return Buffer.concat(facts);
  if (form === undefined && live.size > AS_OBJECTS_MAX) return errorReply(`ERR ${TOO_MANY.reason}`);
  if (most !== undefined && isLonger(live.each(), Number(most))) return Buffer.concat(facts);
  if (form !== undefined) {
    const open = { collection: live.value, each: () => live.each() };
    return yield* joined([...(yield* dumpOpen(type, open, form.toString('latin1'), nowMs)), ...facts]);
  }
  const elements: Element[] = [];
  const clock = new Map<ActorId, number>();
  yield* eachOf(live.each(), (element) => {
    elements.push(element);
    clock.set(element.dot.actor, element.dot.counter);
  });
  return yield* joined([encodeCollection({ type, clock, elements }), ...facts]);
}

function isLonger(elements: Iterable<Element>, bytesMax: number): boolean {
  if (bytesMax === Number.POSITIVE_INFINITY) return false;
  let bytes = 0;
  for (const { name, value } of elements) {
    bytes += ELEMENT_BYTES + name.length + value.length;
    if (bytes > bytesMax) return true;
  }
  return false;
}
