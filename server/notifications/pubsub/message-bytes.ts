/** HOT PATH. A message as its subscribers get it. It is made once for each version of the protocol, however many they are. */
import type { RespVersion } from '../../protocol/resp/reply-buffer.js';

const END_OF_LINE = '\r\n';
const END_BYTES = 2;

export class MessageBytes {
  readonly #words: readonly string[];
  readonly #message: Buffer;
  readonly #made: [Buffer | undefined, Buffer | undefined] = [undefined, undefined];

  /** `words`: what comes before the message, such as `message` and the channel. One character for each byte. */
  constructor(words: readonly string[], message: Buffer) {
    this.#words = words;
    this.#message = message;
  }

  /** The same bytes each time. They must not be changed. */
  in(resp: RespVersion): Buffer {
    const at = resp === 2 ? 0 : 1;
    const made = this.#made[at] ?? this.#make(resp);
    this.#made[at] = made;
    return made;
  }

  #make(resp: RespVersion): Buffer {
    const words = this.#words;
    const message = this.#message;
    let head = `${resp === 2 ? '*' : '>'}${words.length + 1}${END_OF_LINE}`;
    for (const word of words) head += `$${word.length}${END_OF_LINE}${word}${END_OF_LINE}`;
    head += `$${message.length}${END_OF_LINE}`;
    const bytes = Buffer.allocUnsafe(head.length + message.length + END_BYTES);
    bytes.write(head, 'latin1');
    bytes.set(message, head.length);
    bytes.write(END_OF_LINE, head.length + message.length, 'latin1');
    return bytes;
  }
}
