/**
 * An incremental parser for the data that Redis sends to a replica. Does no I/O.
 *
 * ```
 *   replies     +OK …, then the PSYNC reply:   +FULLRESYNC id offset   or   +CONTINUE [id]
 *   file        $length or $EOF:<40-byte mark>, the RDB file, then the mark if one was given     only after FULLRESYNC
 *   commands    *3 $3 SET …, whose bytes advance the offset
 * ```
 *
 * A source that is not ready yet sends empty lines as keepalives.
 */

export type SourceEvent =
  | { readonly kind: 'reply'; readonly text: string }
  /** The next chunk of the RDB snapshot. */
  | { readonly kind: 'file'; readonly bytes: Buffer }
  | { readonly kind: 'file ended' }
  | SourceCommand;

export interface SourceCommand {
  readonly kind: 'command';
  /** The lower-case command name. */
  readonly name: string;
  /** The raw RESP command, which can be forwarded unchanged. */
  readonly bytes: Buffer;
  /** The replication offset just after this command. */
  readonly end: number;
}

/** The source sent data that violates the replication protocol. */
class ReplicationProtocolError extends Error {}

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
  #bufferedBytes = 0;
  /** Minimum bytes to buffer before parsing can make progress. */
  #neededBytes = 1;
  #fileLeft = 0;
  #mark: Buffer | undefined;
  #end: number;

  /** `offset` is the starting offset if the source accepts a partial resynchronization. */
  constructor(offset = 0) {
    this.#end = offset;
  }

  push(chunk: Buffer): SourceEvent[] {
    this.#pieces.push(chunk);
    this.#bufferedBytes += chunk.length;
    if (this.#bufferedBytes < this.#neededBytes) return [];
    const bytes = this.#pieces.length === 1 ? chunk : Buffer.concat(this.#pieces);
    const events: SourceEvent[] = [];
    let at = 0;
    this.#neededBytes = 1;
    for (;;) {
      const next = this.#step(bytes, at, events);
      if (next === at) break;
      at = next;
    }
    const rest = bytes.subarray(at);
    this.#pieces = rest.length === 0 ? [] : [rest];
    this.#bufferedBytes = rest.length;
    return events;
  }

  /** Parses one item and returns the index after it, or `at` if it is incomplete. */
  #step(bytes: Buffer, at: number, events: SourceEvent[]): number {
    if (at === bytes.length) return at;
    if (this.#part === 'file') return this.#readFile(bytes, at, events);
    if (this.#part === 'commands') return this.#readCommand(bytes, at, events);
    const end = bytes.indexOf(LF, at);
    if (end < 0) {
      if (bytes.length - at > LINE_BYTES_MAX)
        throw new ReplicationProtocolError('the source sent a line that is too long');
      return at;
    }
    const text = bytes.toString('latin1', at, end).trimEnd();
    if (text !== '') this.#handleLine(text, events);
    return end + 1;
  }

  #handleLine(text: string, events: SourceEvent[]): void {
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
    if (text.startsWith('-'))
      throw new ReplicationProtocolError(`the source refused to send a snapshot: ${text.slice(1)}`);
    if (!text.startsWith('$'))
      throw new ReplicationProtocolError(`expected the length of a file, not ${text.slice(0, 40)}`);
    this.#part = 'file';
    this.#mark = text.startsWith(END_MARK) ? Buffer.from(text.slice(END_MARK.length), 'latin1') : undefined;
    this.#fileLeft = this.#mark === undefined ? Number(text.slice(1)) : Number.POSITIVE_INFINITY;
    if (Number.isNaN(this.#fileLeft) || (this.#mark && this.#mark.length !== MARK_BYTES)) {
      throw new ReplicationProtocolError(`invalid snapshot length ${text}`);
    }
  }

  #readFile(bytes: Buffer, at: number, events: SourceEvent[]): number {
    const marked = this.#mark === undefined ? -1 : bytes.indexOf(this.#mark, at);
    // Hold back the last bytes, which may be the start of the end mark.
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
    if (bytes[at] !== STAR) throw new ReplicationProtocolError('the source sent a command that is not a RESP array');
    let next = bytes.indexOf(LF, at) + 1;
    if (next === 0) return at;
    let name = '';
    for (let left = numberAt(bytes, at + 1); left > 0; left--) {
      const begin = bytes.indexOf(LF, next) + 1;
      if (begin === 0) return at;
      if (bytes[next] !== DOLLAR)
        throw new ReplicationProtocolError('the source sent an argument that is not a bulk string');
      const end = begin + numberAt(bytes, next + 1);
      next = end + 2;
      if (next > bytes.length) {
        this.#neededBytes = next - at;
        return at;
      }
      if (name === '') name = bytes.toString('latin1', begin, end).toLowerCase();
    }
    this.#end += next - at;
    events.push({ kind: 'command', name, bytes: bytes.subarray(at, next), end: this.#end });
    return next;
  }
}

/** Splits a raw command into its name and arguments. */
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

/** Parses the decimal number between `from` and the next CR. */
function numberAt(bytes: Buffer, from: number): number {
  let number = 0;
  for (let at = from; bytes[at] !== CR; at++) {
    const digit = bytes[at] - ZERO;
    if (!(digit >= 0 && digit <= 9))
      throw new ReplicationProtocolError('the source sent a length that is not a number');
    number = number * 10 + digit;
  }
  return number;
}
