/** HOT PATH. The messages for one other node: those of a turn are one frame, and each is sent once. */
import type { Timers } from '../../ports/timers.js';
import type { Peer, QueryHandler } from '../../wire/peer.js';
import { BATCH_BYTES_MAX, UNANSWERED_BYTES_MAX } from './limits.js';
import { MessageBatch } from './message.js';
import type { ChannelKind } from './topics.js';

export class Outbox implements QueryHandler {
  readonly #batch = new MessageBatch();
  #isScheduled = false;
  /** The lengths of frames that are not answered yet. Answers come in the order of the frames. */
  readonly #unanswered: number[] = [];
  #unansweredBytes = 0;
  readonly #atEndOfTurn = (): void => {
    this.#isScheduled = false;
    this.#send();
  };

  /** `answered` is called when there may be room again. */
  constructor(
    private readonly peer: Pick<Peer, 'query'>,
    private readonly timers: Pick<Timers, 'endOfTurn'>,
    private readonly answered: () => void,
  ) {}

  /** Whether the node does not keep up. */
  get isFull(): boolean {
    return this.#unansweredBytes + this.#batch.length > UNANSWERED_BYTES_MAX;
  }

  add(kind: ChannelKind, channel: string, message: Buffer): void {
    this.#batch.add(kind, channel, message);
    if (this.#batch.length >= BATCH_BYTES_MAX) this.#send();
    else if (!this.#isScheduled) {
      this.#isScheduled = true;
      this.timers.endOfTurn(this.#atEndOfTurn);
    }
  }

  forwardReplied(): void {
    this.#unansweredBytes -= this.#unanswered.shift() ?? 0;
    this.answered();
  }

  /** The messages are lost, or nobody knows. They are not sent again: nobody is to get one twice. */
  failed(): void {
    this.forwardReplied();
  }

  #send(): void {
    if (this.#batch.isEmpty) return;
    const question = this.#batch.take();
    this.#unanswered.push(question.length);
    this.#unansweredBytes += question.length;
    this.peer.query(this, question);
  }
}
