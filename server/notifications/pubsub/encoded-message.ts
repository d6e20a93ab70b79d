/** HOT PATH. A pub/sub message, encoded once per RESP version and shared by all subscribers. */
import type { RespVersion } from '../../protocol/resp/reply-buffer.js';

const END_OF_LINE = '\r\n';
const END_BYTES = 2;

export class EncodedMessage {
  readonly #words: readonly string[];
  readonly #message: Buffer;
  readonly #encoded: [Buffer | undefined, Buffer | undefined] = [undefined, undefined];

  /** `words` are the elements before the payload, such as `message` and the channel, as latin1 strings. */
  constructor(words: readonly string[], message: Buffer) {
    this.#words = words;
    this.#message = message;
  }

  /** Returns a shared buffer, which must not be modified. */
  bytesFor(resp: RespVersion): Buffer {
    const at = resp === 2 ? 0 : 1;
    const encoded = this.#encoded[at] ?? this.#encode(resp);
    this.#encoded[at] = encoded;
    return encoded;
  }

  #encode(resp: RespVersion): Buffer {
    const words = this.#words;
    const message = this.#message;
    let header = `${resp === 2 ? '*' : '>'}${words.length + 1}${END_OF_LINE}`;
    for (const word of words) header += `$${word.length}${END_OF_LINE}${word}${END_OF_LINE}`;
    header += `$${message.length}${END_OF_LINE}`;
    const bytes = Buffer.allocUnsafe(header.length + message.length + END_BYTES);
    bytes.write(header, 'latin1');
    bytes.set(message, header.length);
    bytes.write(END_OF_LINE, header.length + message.length, 'latin1');
    return bytes;
  }
}
