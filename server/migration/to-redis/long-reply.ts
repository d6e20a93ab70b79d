import type { ClientConnection } from '../../net/connection/connection.js';
import type { ReplySlot } from '../../net/connection/reply-line.js';

/** More is made when no more than this waits for the client. */
const WAITING_BYTES_MAX = 256 * 1024;
const PIECE_BYTES = 128 * 1024;

/** A reply that is sent while it is made, as fast as the client takes it. */
export class LongReply {
  readonly #connection: ClientConnection;
  readonly #slot: ReplySlot;
  #last: Promise<void> = Promise.resolve();

  /** `slot`: that of a command that runs alone. */
  constructor(connection: ClientConnection, slot: ReplySlot) {
    this.#connection = connection;
    this.#slot = slot;
  }

  get isClientGone(): boolean {
    return this.#connection.hasGone;
  }

  /** Resolves when the client can take more. Rejects if the client has gone. */
  write(bytes: Buffer): Promise<void> {
    const written = this.#last.then(() => this.#write(bytes));
    this.#last = written.catch(() => undefined);
    return written;
  }

  async #write(bytes: Buffer): Promise<void> {
    const connection = this.#connection;
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      if (connection.hasGone) throw new Error('the client has gone');
      this.#slot.out.raw(bytes.subarray(at, at + PIECE_BYTES));
      connection.replies.flushSoon();
      while (connection.queuedBytes > WAITING_BYTES_MAX && !connection.hasGone) {
        await new Promise<void>((resolve) => {
          connection.whenSent = resolve;
        });
      }
    }
  }
}
