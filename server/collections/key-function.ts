/**
 * Commands that are functions of one key. Those that write run at the node that coordinates the key, one after the other, and the answer
 * travels back as it is. Those that only read run here, on what R replicas hold. In a transaction or a script all run on its view.
 */

import { getHeapStatistics } from 'node:v8';
import { requestBytes } from '../../cluster/coordinator/changes/command.js';
import { TOO_MANY } from '../../cluster/coordinator/collections/opening.js';
import type { PackedElements } from '../../cluster/packed/packed-elements.js';
import type { CommandRequest, Gap, KeyHeld, OpenKey, OpenWith } from '../../cluster/ports/commands.js';
import { binaryText } from '../../cluster/short-bytes.js';
import type { CollectionType, Element } from '../../cluster/version/collection.js';
import type { Written } from '../../cluster/version/encoded.js';
import { LARGE } from '../../cluster/version/kinds.js';
import { decodeHead } from '../../cluster/version/large-collection.js';
import { FieldReader, FieldWriter, MalformedFields } from '../../cluster/wire/byte-fields.js';
import { ReplyBuffer, type RespVersion } from '../resp/reply-buffer.js';
import { BufferPool } from '../resp/reply-memory.js';
import { TOLD } from './key-facts.js';
import type { Changes, KeyFunction } from './key-type.js';
import { goesByNames, namesLookedAt, onlyAdds, onlyLooks } from './named-elements.js';
import { OnceOpen, type Types } from './once-open.js';
import { MOMENT, SAMPLE } from './sample.js';
import { joined, type Work, workNow } from './work.js';

/** A collection that is read as one value becomes objects of up to 400 bytes each. V8 ends a process whose heap is full. */
const AS_OBJECTS_MAX = (0.7 * getHeapStatistics().heap_size_limit) / 400;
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
    onlyLooks: (request: CommandRequest) => onlyLooks(readRequest(request).args),
    scanIn(request: CommandRequest) {
      const { args } = readRequest(request);
      return functions.get(nameIn(args))?.scanIn?.(args);
    },
    takesSample: (request: CommandRequest) =>
      [SAMPLE, MOMENT].some((name) => readRequest(request).args[0]?.equals(name)),
    isMerged: (request: CommandRequest) => onlyAdds(readRequest(request).args),
  });
}

function nameIn([name]: readonly Buffer[]): string {
  return name === undefined ? '' : binaryText(name).toLowerCase();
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
  isUsedWhole = false;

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
    const name = nameIn(args);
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
    this.isUsedWhole ||= found !== undefined && found.scanIn === undefined && !goesByNames(name);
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
      form?.toString('latin1'),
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

  lacks(gap: Gap | undefined): void {
    this.#key.lacks(gap);
  }

  packed(): PackedElements | undefined {
    return this.#key.packed();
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
