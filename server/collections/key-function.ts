/**
 * Commands that are functions of one key. Those that write run at the node that coordinates the key, one after the other, and the answer
 * travels back as it is. Those that only read run here, on what R replicas hold. In a transaction or a script all run on its view.
 */

import { getHeapStatistics } from 'node:v8';
import { requestBytes } from '../../cluster/coordinator/changes/command.js';
import { WRONG_TYPE } from '../../cluster/coordinator/changes/held.js';
import { TOO_MANY } from '../../cluster/coordinator/collections/large-collections.js';
import { inParts } from '../../cluster/in-parts.js';
import type { CommandRequest, KeyHeld, OpenKey, OpenWith } from '../../cluster/ports/commands.js';
import { binaryText } from '../../cluster/short-bytes.js';
import type { ActorId } from '../../cluster/version/actor.js';
import {
  type CollectionType,
  collectionTypeOf,
  decodeSeen,
  type Element,
  encodeCollection,
} from '../../cluster/version/collection.js';
import type { Written } from '../../cluster/version/encoded.js';
import { keyExpiryMs } from '../../cluster/version/key-expiry.js';
import { COLLECTION, LARGE } from '../../cluster/version/kinds.js';
import { decodeHead } from '../../cluster/version/large-collection.js';
import { FieldReader, FieldWriter, MalformedFields } from '../../cluster/wire/byte-fields.js';
import { ReplyBuffer, type RespVersion } from '../resp/reply-buffer.js';
import { BufferPool } from '../resp/reply-memory.js';
import { dumpOpen } from './dumped-key.js';
import { CHANGED, IS_MISSING, TOLD, WAS_MISSING } from './key-facts.js';
import { type Changes, type KeyType, Writing } from './key-type.js';
import { List } from './list.js';
import { namesLookedAt, onlyAdds } from './named-elements.js';
import { encodeSample, MOMENT, SAMPLE } from './sample.js';
import { eachOf, ITEMS_A_STEP, joined, type Work, workNow } from './work.js';

/** What a function gets besides the key. */
export interface KeyCall {
  /** As the client has sent them: `args[0]` is the command's name, and `args[1]` the key. */
  readonly args: readonly Buffer[];
  /** Takes the reply. */
  readonly out: ReplyBuffer;
  readonly nowMs: number;
  /** See `KeyHeld.place`. */
  readonly place: number;
}

/** A type, and what a command does with a key of it. */
export interface KeyFunction<T = unknown> {
  readonly type: KeyType<T>;
  /**
   * Writes one reply to `asked.out`, or returns the text of an error. What it has changed before is undone then, if the type has `take`: others
   * must not have changed anything. Where it may take long, it is work that comes to that: others have their turn between, if they can.
   */
  run(held: T, asked: KeyCall): string | undefined | Work<string | undefined>;
}

/** A collection that is read as one value becomes objects of up to 400 bytes each. V8 ends a process whose heap is full. */
const AS_OBJECTS_MAX = (0.7 * getHeapStatistics().heap_size_limit) / 400;
const WORDS_MAX = 2 ** 21;
/** Longer than any name of a command or an option. */
const WORD_SHOWN_MAX = 32;
/**
 * Not the name of a command. Its answer is the encoded collection. The next word, if there is one, is how many bytes that may have: the answer is
 * empty if it has more. With one more word the answer is that of `dumpOpen`, unless the node is of an earlier release. It is an error reply if this node does not have all elements.
 */
export const ALL_ELEMENTS = '';
/** What an encoded element takes beside its name and value. */
const ELEMENT_BYTES = 14;

/** `words` as `KeyCall.args`. The answer is a reply, which may be an error, and facts if they are asked for (`key-facts.ts`). */
export function encodeRequest(words: readonly Buffer[], resp: RespVersion): Buffer {
  let size = 5;
  for (const word of words) size += 4 + word.length;
  const writer = new FieldWriter(size).u8(resp).u32(words.length);
  for (const word of words) writer.bytes(word);
  return writer.finish();
}

/** The same, for a node that may run it itself: then nobody needs the bytes. */
export class KeyRequest {
  readonly tellsFacts = false;

  constructor(
    readonly args: readonly Buffer[],
    readonly resp: RespVersion,
  ) {}

  get bytes(): Buffer {
    return encodeRequest(this.args, this.resp);
  }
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

/** Opens keys for what `encodeRequest` has written. */
export function openKeysWith(functions: ReadonlyMap<string, KeyFunction>): OpenWith {
  const out = new ReplyBuffer(new BufferPool());
  const types = new Map(Array.from(functions.values(), ({ type }) => [type.name, type]));
  const open = (held: KeyHeld): OpenKey => new FunctionsOnKey(functions, types, held, out);
  return Object.assign(open, {
    namesIn: (request: CommandRequest) => namesLookedAt(readRequest(request).args),
    takesSample: (request: CommandRequest) =>
      [SAMPLE, MOMENT].some((name) => readRequest(request).args[0]?.equals(name)),
    isMerged: (request: CommandRequest) => onlyAdds(readRequest(request).args),
  });
}

function readRequest(request: CommandRequest): Pick<Read, 'args' | 'resp' | 'tellsFacts'> {
  if (request instanceof KeyRequest) return request;
  const reader = new FieldReader(requestBytes(request));
  const resp = reader.u8() === 3 ? 3 : 2;
  const count = reader.u32();
  if (count > WORDS_MAX) throw new MalformedFields('a command has too many words');
  const args: Buffer[] = [];
  while (args.length < count) args.push(reader.bytes());
  return { args, resp, tellsFacts: !reader.isAtEnd() };
}

type Types = ReadonlyMap<KeyType<unknown>['name'], KeyType<unknown>>;

/** A request that was read. */
interface Read {
  readonly name: string;
  readonly args: readonly Buffer[];
  /** Undefined: this node does not know it. */
  readonly found: KeyFunction | undefined;
  readonly resp: RespVersion;
  readonly tellsFacts: boolean;
}

class FunctionsOnKey implements OpenKey {
  readonly #functions: ReadonlyMap<string, KeyFunction>;
  readonly #types: Types;
  readonly #key: OnceOpen;
  readonly #out: ReplyBuffer;
  #tellsFacts = false;
  room: OpenKey['room'] = 'enough';

  constructor(functions: ReadonlyMap<string, KeyFunction>, types: Types, held: KeyHeld, out: ReplyBuffer) {
    const { newest } = held;
    this.#functions = functions;
    this.#types = types;
    this.#key = new OnceOpen(held, newest?.kind === LARGE ? types.get(decodeHead(newest.value).type) : undefined);
    // Others may write while the reply of a large collection grows.
    this.#out = held.elements === undefined ? out : new ReplyBuffer(new BufferPool());
  }

  runInSteps(request: CommandRequest): Buffer | Promise<Buffer> {
    const answer = this.#answer(this.#read(request));
    if (Buffer.isBuffer(answer)) return answer;
    const first = answer.next();
    if (first.done === true) return first.value;
    return (async () => {
      for (;;) {
        await new Promise<void>((resolve) => void setImmediate(resolve));
        const { done, value } = answer.next();
        if (done === true) return value;
      }
    })();
  }

  run(request: CommandRequest): Buffer {
    return this.#answerNow(this.#read(request));
  }

  runOnSame(request: CommandRequest): Buffer | undefined {
    const asked = this.#read(request);
    return asked.found !== undefined && this.#key.staysOpenFor(asked.found.type) ? this.#answerNow(asked) : undefined;
  }

  #answerNow(asked: Read): Buffer {
    const answer = this.#answer(asked);
    return Buffer.isBuffer(answer) ? answer : workNow(answer);
  }

  #taken(): Buffer {
    if (this.#tellsFacts) this.#out.raw(Buffer.of(this.#key.facts));
    const answer = this.#out.takeAll();
    this.#out.clear();
    return answer;
  }

  #read(request: CommandRequest): Read {
    const { args, resp, tellsFacts } = readRequest(request);
    const name = args[0] === undefined ? '' : binaryText(args[0]).toLowerCase();
    return { name, args, found: this.#functions.get(name), resp, tellsFacts };
  }

  #answer({ name, args, found, resp, tellsFacts }: Read): Buffer | Work<Buffer> {
    const out = this.#out;
    out.resp = resp;
    this.#tellsFacts = tellsFacts;
    if (found === undefined && args[0]?.equals(SAMPLE)) return this.#told(this.#key.sample());
    if (found === undefined && args[0]?.equals(MOMENT)) return this.#told(this.#key.moment());
    if (this.room === 'part' && namesLookedAt(args) === undefined) return this.#ended(`ERR ${TOO_MANY.reason}`);
    if (this.room === 'full' && LENGTHENS.has(name)) return this.#ended(`OOM ${TOO_MANY.reason}`);
    const isTooMany = name === ALL_ELEMENTS && args[2] === undefined && this.#key.size > AS_OBJECTS_MAX;
    if (isTooMany) return this.#ended(`ERR ${TOO_MANY.reason}`);
    if (name === ALL_ELEMENTS) return this.#whole(args);
    const error = found === undefined ? `ERR this node does not know ${name}` : this.#key.begin(found, args, out);
    return typeof error === 'object' ? this.#endedLater(error) : this.#ended(error);
  }

  /** The last byte of an answer may be anything, so those who ask for facts always get some. */
  #told(answer: Buffer): Buffer {
    return this.#tellsFacts ? Buffer.concat([answer, Buffer.of(TOLD)]) : answer;
  }

  *#whole([, most, form]: Read['args']): Work<Buffer> {
    const pieces = yield* this.#key.whole(
      most === undefined ? Number.POSITIVE_INFINITY : Number(most),
      form !== undefined,
    );
    // As `#told`.
    return yield* joined(this.#tellsFacts ? [...pieces, Buffer.of(TOLD)] : pieces);
  }

  *#endedLater(work: Work<string | undefined>): Work<Buffer> {
    return this.#ended(yield* work);
  }

  #ended(error: string | undefined): Buffer {
    if (error !== undefined) {
      this.#tellsFacts = false;
      this.#out.clear();
      this.#out.error(error, 'latin1');
    }
    return this.#taken();
  }

  written(): Written | undefined {
    return this.#key.written();
  }

  changes(): ReadonlyMap<string, Element | undefined> | null {
    return this.#key.changes();
  }

  savepoint(): () => void {
    return this.#key.savepoint();
  }

  take(changes: Changes): boolean {
    return this.#key.take(changes);
  }

  elements(): readonly Element[] {
    return this.#key.elements();
  }

  each(): Iterable<Element> {
    return this.#key.each();
  }

  copy(elements: readonly Element[]): void {
    this.#key.copy(this.#types, elements);
  }

  copyLater(elements: Iterable<Element>): void {
    this.#key.copyLater(this.#types, elements);
  }

  takeLater(): Iterable<Element> | undefined {
    return this.#key.takeLater();
  }

  get type(): CollectionType | undefined {
    return this.#key.type;
  }

  get collection(): unknown {
    return this.#key.collection;
  }

  goOn(held: KeyHeld): void {
    this.#key.goOn(held);
  }

  get expiryMs(): number {
    return this.#key.expiryMs;
  }

  get isMissing(): boolean {
    return this.#key.isMissing;
  }

  get isWorn(): boolean {
    return this.#key.isWorn;
  }
}

/** The type of the last function, and what it has found. */
interface State {
  readonly held: KeyHeld;
  readonly type: KeyType<unknown> | undefined;
  readonly open: unknown;
  readonly isWorn: boolean;
}

/** A key that functions use, one after the other. */
export class OnceOpen {
  #held: KeyHeld;
  readonly #writing: Writing;
  #type: KeyType<unknown> | undefined;
  #open: unknown;
  #isSpoiled = false;
  /** See `OpenKey.copyLater`. */
  #later: Iterable<Element> | undefined;
  /** What the last function has found and done. */
  #wasMissing = false;
  #hasChanged = false;
  /** Whether functions of several types have used it, so that it should not stay open. */
  isWorn = false;

  /** `type`: that of a large collection, which gets more elements later. */
  constructor(held: KeyHeld, type?: KeyType<unknown>) {
    this.#held = held;
    this.#writing = new Writing(held.dot, held.newest?.kind === LARGE);
    this.#type = type;
    this.#open = type?.open(held, this.#writing);
  }

  /** Returns the text of an error. Then the key is as before. */
  run(called: KeyFunction, args: readonly Buffer[], out: ReplyBuffer): string | undefined {
    const error = this.begin(called, args, out);
    return typeof error === 'object' ? workNow(error) : error;
  }

  /** As `run`, or the work that comes to that. */
  begin(called: KeyFunction, args: readonly Buffer[], out: ReplyBuffer): string | undefined | Work<string | undefined> {
    this.#copyNow();
    const { type } = called;
    const before = this.#state;
    if (type !== this.#type || this.#isEmptied) {
      const held = this.#heldNow();
      const open = type.open(held, this.#writing);
      if (open === undefined) return WRONG_TYPE;
      this.isWorn = this.#type !== undefined;
      this.#held = held;
      this.#type = type;
      this.#open = open;
    }
    const { count, savepoint } = this.#writing;
    const { nowMs, place = 0 } = this.#held;
    this.#wasMissing = type.isMissing(this.#open);
    this.#writing.marks = 0;
    const ended = (error: string | undefined): string | undefined => {
      this.#hasChanged = count !== this.#writing.count;
      if (error !== undefined && this.#hasChanged) this.#takeBack(savepoint, before);
      else if (!this.#hasChanged) this.#leaveReplacing(before);
      return error;
    };
    const error = called.run(this.#open, { args, out, nowMs, place });
    return typeof error === 'object' ? endedLater(error, ended) : ended(error);
  }

  get #state(): State {
    return { held: this.#held, type: this.#type, open: this.#open, isWorn: this.isWorn };
  }

  /** What is there was not replaced after all. Whoever comes next must find it. */
  #leaveReplacing({ held, type, open, isWorn }: State): void {
    if (this.#type?.replaces !== true || type === this.#type) return;
    this.#held = held;
    this.#type = type;
    this.#open = open;
    this.isWorn = isWorn;
  }

  /** Whether functions of a type can be undone here. */
  staysOpenFor(type: KeyType<unknown>): boolean {
    return type.take !== undefined && (this.#type === undefined || this.#type === type);
  }

  /** Of the last function, which has succeeded: see `key-facts.ts`. */
  get facts(): number {
    const missing = (this.#wasMissing ? WAS_MISSING : 0) | (this.isMissing ? IS_MISSING : 0);
    return TOLD | missing | (this.#hasChanged ? CHANGED : 0) | this.#writing.marks;
  }

  /** Undefined also for a large collection, as long as its own rows are written. */
  written(): Written | undefined {
    this.#copyNow();
    if (!this.#writing.isChanged || this.#type === undefined || isLarge(this.#type, this.#held)) return undefined;
    return this.#type.close(this.#open, this.#held, this.#writing);
  }

  changes(): ReadonlyMap<string, Element | undefined> | null {
    this.#copyNow();
    return this.#isSpoiled ? null : this.#writing.changed;
  }

  /** All that is there, in pieces: as a value, or as `dumpOpen` gives it. None if that has more than `bytesMax`. */
  *whole(bytesMax: number, isDumped: boolean): Work<readonly Buffer[]> {
    const { newest } = this.#held;
    const type = this.#type?.name;
    if (newest === undefined) return [];
    if (newest.kind === COLLECTION && this.#type === undefined) return [newest.value];
    if (this.isMissing || type === undefined) return [];
    if (bytesMax < Number.POSITIVE_INFINITY && isLonger(this.each(), bytesMax)) return [];
    if (isDumped) return yield* dumpOpen(type, this.collection, this.each());
    const elements: Element[] = [];
    const clock = new Map<ActorId, number>();
    yield* eachOf(this.each(), (element) => {
      elements.push(element);
      clock.set(element.dot.actor, element.dot.counter);
    });
    return [encodeCollection({ type, clock, elements })];
  }

  /** How many elements a collection has. */
  get size(): number {
    return this.#type?.size?.(this.#open) ?? 0;
  }

  /** See `sample.ts`. Empty: the key holds no large collection. */
  moment(): Buffer {
    return Buffer.from(this.#held.newest?.kind === LARGE ? `:${this.#held.dot().counter}\r\n` : '');
  }

  /** As `moment`. */
  sample(): Buffer {
    const { newest, elements = [], others = 0 } = this.#held;
    const type = this.#type;
    if (newest?.kind !== LARGE || type?.name === undefined || this.isMissing) return Buffer.alloc(0);
    const count = Math.max(this.size, others === 0 ? 0 : elements.length + others);
    return encodeSample(type.name, count, this.each());
  }

  savepoint(): () => void {
    this.#copyNow();
    const { savepoint } = this.#writing;
    const before = this.#state;
    return () => {
      this.#later = undefined;
      this.#takeBack(savepoint, before);
    };
  }

  take(changes: Changes): boolean {
    if (this.#type?.take === undefined) return false;
    this.#type.take(this.#open, changes);
    return true;
  }

  #takeBack(savepoint: number, state: State): void {
    this.#leaveReplacing(state);
    const before = this.#writing.takeBack(savepoint);
    if (before.size > 0 && !this.take(before)) this.#isSpoiled = true;
    if (this.#type === state.type) this.#held = state.held;
  }

  elements(): readonly Element[] {
    this.#copyNow();
    return this.#type?.elements(this.#open) ?? [];
  }

  each(): Iterable<Element> {
    this.#copyNow();
    return this.#type?.each?.(this.#open) ?? this.elements();
  }

  /** For a collection. */
  copy(types: Types, elements: readonly Element[]): void {
    const { newest } = this.#held;
    if (this.#type === undefined && newest !== undefined) {
      this.#type = types.get(collectionTypeOf(newest.value));
      this.#open = this.#type?.open(this.#held, this.#writing);
    }
    this.#copyNow();
    if (elements.length > 0) this.#type?.copy?.(this.#open, elements);
  }

  copyLater(types: Types, elements: Iterable<Element>): void {
    this.copy(types, []);
    this.#later = this.#open instanceof List ? this.#open.placedBehind(elements) : elements;
  }

  takeLater(): Iterable<Element> | undefined {
    const later = this.#later;
    this.#later = undefined;
    return later;
  }

  /** Somebody looks at the collection, so it needs all its elements. */
  #copyNow(): void {
    if (this.#later === undefined) return;
    for (const some of inParts(this.takeLater() ?? [], ITEMS_A_STEP)) this.#type?.copy?.(this.#open, some);
  }

  get type(): CollectionType | undefined {
    return this.#type?.name;
  }

  get collection(): unknown {
    this.#copyNow();
    return this.#open;
  }

  get expiryMs(): number {
    const { newest } = this.#held;
    return newest === undefined ? 0 : keyExpiryMs(newest);
  }

  get isMissing(): boolean {
    return this.#type?.isMissing(this.#open) ?? false;
  }

  /** What is open stays so. */
  goOn(held: KeyHeld): void {
    this.#held = held;
    this.#writing.renew(held.dot);
  }

  /** Whether nothing is left of what was there. Then the key begins anew, without its expiry, and can be of any type. */
  get #isEmptied(): boolean {
    const type = this.#type;
    return this.#held.newest !== undefined && type?.replaces !== true && type?.isMissing(this.#open) === true;
  }

  /** What a function of another type finds. */
  #heldNow(): KeyHeld {
    const type = this.#type;
    const open = this.#open;
    const { newest } = this.#held;
    if (newest?.kind === LARGE && this.#isEmptied) return { ...this.#held, newest: undefined, elements: [] };
    if (type === undefined) return this.#held;
    if (isLarge(type, this.#held)) {
      // Only a function of the same type looks at them.
      const elements = (): readonly Element[] => type.elements(open);
      return {
        ...this.#held,
        get elements() {
          return elements();
        },
      };
    }
    const written = this.written();
    if (written === undefined) return this.#held;
    if (written.tombstone) {
      return { ...this.#held, newest: undefined, seen: decodeSeen(Buffer.from(written.value)) };
    }
    const value = Buffer.from(written.value);
    return { ...this.#held, newest: { ...newest, ...written, value, dot: this.#writing.dot } };
  }
}

function* endedLater<T>(work: Work<T>, ended: (result: T) => T): Work<T> {
  return ended(yield* work);
}

function isLonger(elements: Iterable<Element>, bytesMax: number): boolean {
  let bytes = 0;
  for (const { name, value } of elements) {
    bytes += ELEMENT_BYTES + name.length + value.length;
    if (bytes > bytesMax) return true;
  }
  return false;
}

function isLarge({ replaces = false }: KeyType<unknown>, { newest }: KeyHeld): boolean {
  return newest?.kind === LARGE && !replaces;
}
