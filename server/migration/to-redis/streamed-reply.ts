import type { ClientConnection } from '../../net/connection/connection.js';
import type { ReplySlot } from '../../net/connection/reply-queue.js';

/** Writing pauses while more than this is queued for the client. */
const QUEUED_BYTES_MAX = 256 * 1024;
const PIECE_BYTES = 128 * 1024;

/** A reply that is streamed as it is produced, with backpressure from the client. */
export class StreamedReply {
  readonly #connection: ClientConnection;
  readonly #slot: ReplySlot;
  #last: Promise<void> = Promise.resolve();

  /** `slot` must belong to the only command running on the connection. */
  constructor(connection: ClientConnection, slot: ReplySlot) {
    this.#connection = connection;
    this.#slot = slot;
  }

  get isClientGone(): boolean {
    return this.#connection.isDisconnected;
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
      if (connection.isDisconnected) throw new Error('the client has gone');
      this.#slot.out.raw(bytes.subarray(at, at + PIECE_BYTES));
      connection.replies.flushSoon();
      while (connection.queuedBytes > QUEUED_BYTES_MAX && !connection.isDisconnected) {
        await new Promise<void>((resolve) => {
          connection.onSent = resolve;
        });
      }
    }
  }
}
