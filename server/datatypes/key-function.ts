/** HOT PATH. Single-key commands, in the form that the executor runs and that nodes forward to each other. */

import { getHeapStatistics } from 'node:v8';
import { FieldReader, FieldWriter, MalformedFields } from '../../cluster/bytes/byte-fields.js';
import { binaryText } from '../../cluster/bytes/short-bytes.js';
import type { DataType } from '../../cluster/collections/data-type.js';
import type {
  CommandRequest,
  CommandSet,
  KeyCommand,
  KeyContext,
  Need,
  Work,
} from '../../cluster/collections/key-command.js';
import { requestBytes } from '../../cluster/collections/key-command.js';
import type { LiveValue } from '../../cluster/collections/live-value.js';
import { type MayTake, type PopTurn, takesOldEnough } from '../../cluster/collections/pop-turn.js';
import { TOO_MANY } from '../../cluster/collections/row-reader.js';
import type { ClientKeyCommand } from '../../cluster/executor/run-command.js';
import { COST_MS, expectWork } from '../../cluster/ports/long-work.js';
import { WRONG_TYPE } from '../../cluster/updates/update-kind.js';
import type { ActorId } from '../../cluster/versioning/actor.js';
import type { Element } from '../../cluster/versioning/collection.js';
import { encodeCollection } from '../../cluster/versioning/collection.js';
import { ReplyBuffer, type RespVersion } from '../protocol/resp/reply-buffer.js';
import { BufferPool } from '../protocol/resp/reply-memory.js';
import { DUMP_PIECE, pieceNeed } from './dump-pieces.js';
import { dumpLoaded } from './dumped-key.js';
import {
  CHANGED,
  encodeFields,
  HAS_FACTS,
  IS_MISSING,
  REMOVED,
  REQUESTED,
  requestingFacts,
  WAS_MISSING,
} from './key-facts.js';
import { type KeyFunction, NOT_NEXT } from './key-type.js';
import { fieldsCommand, LARGE_FIELDS } from './large-fields.js';
import { ANY_ELEMENT, type NeededElements } from './needed-elements.js';
import { CHECKSUM, encodeSample, MOMENT, SAMPLE } from './sample.js';
import { eachOf, joined } from './work.js';

/**
 * Maximum elements in a collection that is read as one value. Each becomes an object of up to 400 bytes, and V8 aborts
 * when its heap is full.
 */
const AS_OBJECTS_MAX = (0.7 * getHeapStatistics().heap_size_limit) / 400;
const EMPTY = Buffer.alloc(0);
/** Encoding overhead per element, excluding name and value. */
const ELEMENT_BYTES = 14;
/** The highest `proto-max-multibulk-len`. */
const WORDS_MAX = 2 ** 24;
/** Longer than any name of a command or an option. */
const WORD_SHOWN_MAX = 32;
/**
 * Pseudo-command that returns the encoded collection. An optional first argument limits the size in bytes; the response
 * is empty if the collection is larger. A second argument requests the `dumpLoaded` format instead. Returns an error
 * reply if this node lacks some elements.
 */
export const ALL_ELEMENTS = '';

/**
 * Encodes a command for forwarding. `words` is laid out like `KeyCall.args`. The response is a RESP reply, followed by
 * key facts if requested (`key-facts.ts`).
 */
export function encodeRequest(words: readonly Buffer[], resp: RespVersion): Buffer {
  let size = 5;
  for (const word of words) size += 4 + word.length;
  const writer = new FieldWriter(size).u8(resp).u32(words.length);
  for (const word of words) writer.bytes(word);
  return writer.finish();
}

/** Returns up to `count` words from the start of a request, truncating long ones. */
export function firstWords(request: CommandRequest, count: number): string[] {
  const shown = (word: Buffer): string => binaryText(word, 0, Math.min(word.length, WORD_SHOWN_MAX));
  if (request instanceof KeyRequest) return request.args.slice(0, count).map(shown);
  const reader = new FieldReader(requestBytes(request));
  reader.u8();
  return Array.from({ length: Math.min(reader.u32(), count) }, () => shown(reader.bytes()));
}

/** Returns the request so that its response includes key facts. A decoded request stays decoded. */
export function withFacts(request: CommandRequest, requested: number): CommandRequest {
  return request instanceof KeyRequest
    ? request.requesting(requested)
    : requestingFacts(requestBytes(request), requested);
}

/** Shared scratch buffer for replies. A command that yields keeps the buffer, and a new one is allocated. */
let replies = new ReplyBuffer(new BufferPool());

/** A command's function, with metadata computed once for all calls. */
export interface NamedFunction extends KeyFunction {
  /** The lower-case command name. */
  readonly name: string;
  readonly needs: NeededElements;
  readonly visitsAll: boolean;
  readonly readsOrder: boolean;
  readonly selectsPages: boolean;
}

export function namedFunction(name: string, fn: KeyFunction): NamedFunction {
  const { type, run, needs = ANY_ELEMENT, onlyAdds, isWrite, wrongType } = fn;
  return {
    type,
    run,
    needs,
    onlyAdds,
    isWrite,
    wrongType,
    name,
    visitsAll: needs.kind === 'any',
    readsOrder: needs.kind === 'order',
    selectsPages: needs.kind === 'pages',
  };
}

/** One invocation of a command. `requested` selects what the response includes from `key-facts.ts`. */
export class KeyRequest implements ClientKeyCommand {
  constructor(
    private readonly fn: NamedFunction,
    readonly args: readonly Buffer[],
    private readonly resp: RespVersion,
    readonly turn: PopTurn | undefined = undefined,
    private readonly requested: number = REQUESTED.nothing,
  ) {}

  get bytes(): Buffer {
    const bytes = encodeRequest(this.args, this.resp);
    return this.requested !== REQUESTED.nothing ? requestingFacts(bytes, this.requested) : bytes;
  }

  get argumentCount(): number {
    return this.args.length;
  }

  get type(): DataType {
    return this.fn.type;
  }

  get merges(): boolean {
    return this.fn.onlyAdds?.(this.args) === true;
  }

  get isWrite(): boolean {
    return this.fn.isWrite === true;
  }

  get visitsAll(): boolean {
    return this.fn.visitsAll;
  }

  get readsOrder(): boolean {
    return this.fn.readsOrder;
  }

  get selectsPages(): boolean {
    return this.fn.selectsPages;
  }

  requesting(requested: number): KeyRequest {
    return new KeyRequest(this.fn, this.args, this.resp, this.turn, requested);
  }

  need(): Need {
    return this.fn.needs.of(this.args);
  }

  run(
    live: LiveValue | undefined,
    { nowMs, random, position, valueBytesMax, keyAndNameBytesMax }: KeyContext,
    mayTake = this.turn && takesOldEnough(this.turn),
  ): Buffer | Work<Buffer> {
    if (live === undefined) return this.#wrongTypeReply();
    const out = replies;
    const { length } = live.log;
    const wasMissing = this.requested !== REQUESTED.nothing && live.isMissing;
    // A command that was aborted on reaching unloaded elements may have left a partial reply.
    if (out.length > 0) out.clear();
    out.resp = this.resp;
    let started = this.fn.run(live.value, {
      args: this.args,
      out,
      nowMs,
      random,
      position,
      valueBytesMax,
      scans: live.scans,
      mayTake,
    });
    if (keyAndNameBytesMax !== undefined)
      started = checkNames(started, live, length, keyAndNameBytesMax - this.args[1].length);
    // A consumer group removes no entries, and calls `mayTake` itself.
    const result =
      mayTake === undefined || live.type.name === 'stream' ? started : checkRemovals(started, live, length, mayTake);
    if (typeof result !== 'object') return this.#respond(live, out, result, length, wasMissing);
    const first = result.next();
    if (first.done === true) return this.#respond(live, out, first.value, length, wasMissing);
    replies = new ReplyBuffer(new BufferPool());
    return this.#resume(live, out, result, length, wasMissing);
  }

  #wrongTypeReply(): Buffer {
    const { wrongType = WRONG_TYPE } = this.fn;
    if (typeof wrongType === 'string') return errorReply(wrongType);
    replies.clear();
    replies.resp = this.resp;
    wrongType(this.args, replies);
    return replies.takeAll();
  }

  *#resume(
    live: LiveValue,
    out: ReplyBuffer,
    work: Work<string | undefined>,
    length: number,
    wasMissing: boolean,
  ): Work<Buffer> {
    yield;
    return this.#respond(live, out, yield* work, length, wasMissing);
  }

  /** Builds the response. On error, rolls the change log back to `length`, its length before the command. */
  #respond(live: LiveValue, out: ReplyBuffer, error: string | undefined, length: number, wasMissing: boolean): Buffer {
    const { log } = live;
    if (error !== undefined) {
      if (log.length > length) live.rollback(length);
      return errorReply(error);
    }
    if (this.requested !== REQUESTED.nothing) {
      const missing = (wasMissing ? WAS_MISSING : 0) | (live.isMissing ? IS_MISSING : 0);
      const changed = (log.length > length + log.unchanged ? CHANGED : 0) | (log.hasDeleted ? REMOVED : 0);
      if (this.requested === REQUESTED.fields) out.raw(encodeFields(log.namesSince(length), out.length));
      out.raw(Buffer.of(HAS_FACTS | missing | changed | log.eventFlags));
    }
    return out.takeAll();
  }
}

/** Finishes a pop, and fails it unless it may take what it has removed since the log had `length` writes. */
function* checkRemovals(
  started: ReturnType<KeyFunction['run']>,
  { log }: LiveValue,
  length: number,
  mayTake: MayTake,
): Work<string | undefined> {
  const error = typeof started === 'object' ? yield* started : started;
  if (error !== undefined || log.length === length) return error;
  const newest = log.writes.slice(length).reduce((max, { before }) => Math.max(max, before?.dot.counter ?? 0), 0);
  return mayTake(newest) ? undefined : NOT_NEXT;
}

/** Finishes a command, and fails it if it has added an element whose name an earlier release cannot replicate. */
function* checkNames(
  started: ReturnType<KeyFunction['run']>,
  { log }: LiveValue,
  length: number,
  bytesMax: number,
): Work<string | undefined> {
  const error = typeof started === 'object' ? yield* started : started;
  const isTooLong = log.writes.slice(length).some(({ name, before }) => !before && name.length > bytesMax);
  if (error !== undefined || !isTooLong) return error;
  return `ERR a member or field name may have at most ${bytesMax} bytes until all nodes and linked sites are upgraded`;
}

function errorReply(text: string): Buffer {
  replies.clear();
  replies.error(text, 'latin1');
  return replies.takeAll();
}

/** Builds the executor's command set from functions keyed by command name. */
export function commandSetOf(functions: ReadonlyMap<string, NamedFunction>): CommandSet {
  return {
    types: new Map(Array.from(functions.values(), ({ type }) => [type.name, type])),
    decode(bytes) {
      const reader = new FieldReader(bytes);
      const resp = reader.u8() === 3 ? 3 : 2;
      const count = reader.u32();
      if (count > WORDS_MAX) throw new MalformedFields('a command has too many arguments');
      expectWork(count * COST_MS.argument);
      const args: Buffer[] = [];
      while (args.length < count) args.push(reader.bytes());
      const requested = reader.isAtEnd() ? REQUESTED.nothing : reader.u8();
      const name = args.length === 0 ? '' : binaryText(args[0]).toLowerCase();
      if (name === LARGE_FIELDS) return fieldsCommand(args, bytes);
      const fn = functions.get(name);
      return fn
        ? new KeyRequest(fn, args, resp, undefined, requested)
        : inspection(name, args, bytes, requested !== REQUESTED.nothing);
    },
  };
}

/**
 * Builds a pseudo-command that inspects a collection of any type: `ALL_ELEMENTS`, `DUMP_PIECE`, `SAMPLE`, `MOMENT` or
 * `CHECKSUM`.
 */
function inspection(name: string, args: readonly Buffer[], bytes: Buffer, includesFacts: boolean): KeyCommand {
  const common = { bytes, argumentCount: args.length, type: undefined, merges: false, visitsAll: false };
  // These responses can end in any byte, so a requested facts byte must always be appended to avoid ambiguity.
  const facts = includesFacts ? [Buffer.of(HAS_FACTS)] : [];
  if (args[0]?.equals(DUMP_PIECE) === true) {
    const need = pieceNeed(args);
    const run = (_live: unknown, { pieces }: KeyContext): Buffer =>
      Buffer.concat([pieces?.get(need.id)?.bytes ?? EMPTY, ...facts]);
    return { ...common, need: () => need, run };
  }
  if (name === ALL_ELEMENTS) {
    return { ...common, need: () => ({ kind: 'any' }), run: (live, { nowMs }) => readAll(live, args, nowMs, facts) };
  }
  const respond = (live: LiveValue | undefined, key: KeyContext): Buffer => {
    if (!key.isManyRows) return EMPTY;
    if (args[0].equals(CHECKSUM)) return Buffer.from(`:${key.rowChecksum ?? -1}\r\n`);
    if (args[0].equals(MOMENT)) return Buffer.from(`:${key.nextDot().counter}\r\n`);
    return live?.type.name === undefined || live.isMissing
      ? EMPTY
      : encodeSample(live.type.name, live.size, live.each());
  };
  const isKnown = [SAMPLE, MOMENT, CHECKSUM].some((known) => args[0].equals(known));
  return {
    ...common,
    need: () => ({ kind: args[0].equals(SAMPLE) ? 'sample' : 'clock' }),
    run: (live, key) =>
      isKnown ? Buffer.concat([respond(live, key), ...facts]) : errorReply(`ERR this node does not know ${name}`),
  };
}

function* readAll(
  live: LiveValue | undefined,
  [, limit, form]: readonly Buffer[],
  nowMs: number,
  facts: Buffer[],
): Work<Buffer> {
  const type = live?.type.name;
  if (live === undefined || type === undefined || live.isMissing) return Buffer.concat(facts);
  if (form === undefined && live.size > AS_OBJECTS_MAX) return errorReply(`ERR ${TOO_MANY.reason}`);
  if (limit !== undefined && exceedsBytes(live.each(), Number(limit))) return Buffer.concat(facts);
  if (form !== undefined) {
    const open = { loaded: live.value, each: () => live.each() };
    return yield* joined([...(yield* dumpLoaded(type, open, form.toString('latin1'), nowMs)), ...facts]);
  }
  const elements: Element[] = [];
  const clock = new Map<ActorId, number>();
  yield* eachOf(live.each(), (element) => {
    elements.push(element);
    clock.set(element.dot.actor, element.dot.counter);
  });
  return yield* joined([encodeCollection({ type, clock, elements }), ...facts]);
}

function exceedsBytes(elements: Iterable<Element>, bytesMax: number): boolean {
  if (bytesMax === Number.POSITIVE_INFINITY) return false;
  let bytes = 0;
  for (const { name, value } of elements) {
    bytes += ELEMENT_BYTES + name.length + value.length;
    if (bytes > bytesMax) return true;
  }
  return false;
}
