/** HOT PATH. Outgoing messages for one peer, batched into one frame per tick and sent at most once. */
import type { Timers } from '../../ports/timers.js';
import type { Peer, QueryHandler } from '../../wire/peer.js';
import { BATCH_BYTES_MAX, UNACKED_BYTES_MAX } from './limits.js';
import { MessageBatch } from './message.js';
import type { ChannelKind } from './topics.js';

export class Outbox implements QueryHandler {
  readonly #batch = new MessageBatch();
  #isScheduled = false;
  /** Lengths of the unacknowledged frames. Acknowledgements arrive in send order. */
  readonly #unacked: number[] = [];
  #unackedBytes = 0;
  readonly #atEndOfTick = (): void => {
    this.#isScheduled = false;
    this.#send();
  };

  /** `onAck` is called when the outbox may have capacity again. */
  constructor(
    private readonly peer: Pick<Peer, 'query'>,
    private readonly timers: Pick<Timers, 'endOfTick'>,
    private readonly onAck: () => void,
  ) {}

  /** Whether the peer has fallen too far behind. */
  get isFull(): boolean {
    return this.#unackedBytes + this.#batch.length > UNACKED_BYTES_MAX;
  }

  add(kind: ChannelKind, channel: string, message: Buffer): void {
    this.#batch.add(kind, channel, message);
    if (this.#batch.length >= BATCH_BYTES_MAX) this.#send();
    else if (!this.#isScheduled) {
      this.#isScheduled = true;
      this.timers.endOfTick(this.#atEndOfTick);
    }
  }

  forwardReplied(): void {
    this.#unackedBytes -= this.#unacked.shift() ?? 0;
    this.onAck();
  }

  /** The messages may or may not have arrived. They are not resent, because delivery is at most once. */
  failed(): void {
    this.forwardReplied();
  }

  #send(): void {
    if (this.#batch.isEmpty) return;
    const query = this.#batch.take();
    this.#unacked.push(query.length);
    this.#unackedBytes += query.length;
    this.peer.query(this, query);
  }
}
