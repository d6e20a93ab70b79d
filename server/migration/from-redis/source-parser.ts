/**
 * What a Redis sends to a replica, in any pieces. Pure.
 *
 * ```
 *   replies          +OK …, at last one to PSYNC:   +FULLRESYNC id offset   or   +CONTINUE [id]
 *   file             $length   or   $EOF:mark of 40 bytes; then an RDB file, and the mark again      only after FULLRESYNC
 *   commands         *3 $3 SET …, each counted by the offset
 * ```
 *
 * A source that is not ready yet sends empty lines between them.
 */

export type SourceEvent =
  | { readonly kind: 'reply'; readonly text: string }
  /** The next bytes of the file. */
  | { readonly kind: 'file'; readonly bytes: Buffer }
  | { readonly kind: 'file ended' }
  | SourceCommand;

export interface SourceCommand {
  readonly kind: 'command';
  /** In lower case. */
  readonly name: string;
  /** As it came, which is how clients send it. */
  readonly bytes: Buffer;
  /** The offset behind it in all that the source has written. */
  readonly end: number;
}

/** What the source sends is no replication. The message says what was expected. */
class UnknownStream extends Error {}

const LF = 10;
const CR = 13;
const STAR = 42;
const DOLLAR = 36;
const ZERO = 48;
const MARK_BYTES = 40;
const END_MARK = '$EOF:';
const LINE_BYTES_MAX = 64 * 1024;

export class SourceParser {
  #part: 'replies' | 'head' | 'file' | 'commands' = 'replies';
  #pieces: Buffer[] = [];
  #held = 0;
  /** With fewer bytes nothing further is complete. */
  #wanted = 1;
  #fileLeft = 0;
  #mark: Buffer | undefined;
  #end: number;

  /** `offset`: where commands go on, if the source does not begin anew. */
  constructor(offset = 0) {
    this.#end = offset;
  }

  push(chunk: Buffer): SourceEvent[] {
    this.#pieces.push(chunk);
    this.#held += chunk.length;
    if (this.#held < this.#wanted) return [];
    const bytes = this.#pieces.length === 1 ? chunk : Buffer.concat(this.#pieces);
    const events: SourceEvent[] = [];
    let at = 0;
    this.#wanted = 1;
    for (;;) {
      const next = this.#step(bytes, at, events);
      if (next === at) break;
      at = next;
    }
    const rest = bytes.subarray(at);
    this.#pieces = rest.length === 0 ? [] : [rest];
    this.#held = rest.length;
    return events;
  }

  /** Returns where the next thing begins; `at` if it is not complete. */
  #step(bytes: Buffer, at: number, events: SourceEvent[]): number {
    if (at === bytes.length) return at;
    if (this.#part === 'file') return this.#readFile(bytes, at, events);
    if (this.#part === 'commands') return this.#readCommand(bytes, at, events);
    const end = bytes.indexOf(LF, at);
    if (end < 0) {
      if (bytes.length - at > LINE_BYTES_MAX) throw new UnknownStream('the source sends no lines');
      return at;
    }
    const text = bytes.toString('latin1', at, end).trimEnd();
    if (text !== '') this.#takeLine(text, events);
    return end + 1;
  }

  #takeLine(text: string, events: SourceEvent[]): void {
    if (this.#part === 'replies') {
      events.push({ kind: 'reply', text });
      if (text.startsWith('+FULLRESYNC')) {
        this.#part = 'head';
        this.#end = Number(text.split(' ')[2]);
      } else if (text.startsWith('+CONTINUE')) {
        this.#part = 'commands';
      }
      return;
    }
    if (text.startsWith('-')) throw new UnknownStream(`the source sends no copy: ${text.slice(1)}`);
    if (!text.startsWith('$')) throw new UnknownStream(`expected the length of a file, not ${text.slice(0, 40)}`);
    this.#part = 'file';
    this.#mark = text.startsWith(END_MARK) ? Buffer.from(text.slice(END_MARK.length), 'latin1') : undefined;
    this.#fileLeft = this.#mark === undefined ? Number(text.slice(1)) : Number.POSITIVE_INFINITY;
    if (Number.isNaN(this.#fileLeft) || (this.#mark && this.#mark.length !== MARK_BYTES)) {
      throw new UnknownStream(`${text} is no length of a file`);
    }
  }

  #readFile(bytes: Buffer, at: number, events: SourceEvent[]): number {
    const marked = this.#mark === undefined ? -1 : bytes.indexOf(this.#mark, at);
    // The mark may have begun in the last bytes.
    const known = this.#mark === undefined ? bytes.length : bytes.length - MARK_BYTES + 1;
    const end = marked >= 0 ? marked : Math.max(at, Math.min(at + this.#fileLeft, known));
    if (end > at) events.push({ kind: 'file', bytes: bytes.subarray(at, end) });
    this.#fileLeft -= end - at;
    if (marked < 0 && this.#fileLeft > 0) return end;
    events.push({ kind: 'file ended' });
    this.#part = 'commands';
    return marked < 0 ? end : end + MARK_BYTES;
  }

  #readCommand(bytes: Buffer, at: number, events: SourceEvent[]): number {
    if (bytes[at] === LF || bytes[at] === CR) {
      this.#end++;
      return at + 1;
    }
    if (bytes[at] !== STAR) throw new UnknownStream('the source sends no commands in the form of Redis');
    let next = bytes.indexOf(LF, at) + 1;
    if (next === 0) return at;
    let name = '';
    for (let left = numberAt(bytes, at + 1); left > 0; left--) {
      const begin = bytes.indexOf(LF, next) + 1;
      if (begin === 0) return at;
      if (bytes[next] !== DOLLAR) throw new UnknownStream('the source sends a command without the length of a word');
      const end = begin + numberAt(bytes, next + 1);
      next = end + 2;
      if (next > bytes.length) {
        this.#wanted = next - at;
        return at;
      }
      if (name === '') name = bytes.toString('latin1', begin, end).toLowerCase();
    }
    this.#end += next - at;
    events.push({ kind: 'command', name, bytes: bytes.subarray(at, next), end: this.#end });
    return next;
  }
}

/** The words of a command. */
export function wordsOf({ bytes }: Pick<SourceCommand, 'bytes'>): Buffer[] {
  const words: Buffer[] = [];
  let at = bytes.indexOf(LF) + 1;
  while (at < bytes.length) {
    const begin = bytes.indexOf(LF, at) + 1;
    const end = begin + numberAt(bytes, at + 1);
    words.push(bytes.subarray(begin, end));
    at = end + 2;
  }
  return words;
}

/** The number that ends at the next CR. */
function numberAt(bytes: Buffer, from: number): number {
  let number = 0;
  for (let at = from; bytes[at] !== CR; at++) {
    const digit = bytes[at] - ZERO;
    if (!(digit >= 0 && digit <= 9)) throw new UnknownStream('the source sends a length that is no number');
    number = number * 10 + digit;
  }
  return number;
}
