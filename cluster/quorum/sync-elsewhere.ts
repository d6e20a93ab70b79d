import type { Peer, ReplyHandler } from '../wire/peer.js';

/**
 * For `fsync-one`, if the coordinator's local store has failed: has another replica sync the object. It tries one replica after the
 * other. They receive the same object again, which is idempotent.
 */
export class SyncElsewhere implements ReplyHandler {
  readonly #peers: readonly Peer[];
  readonly #ask: (peer: Peer, handler: ReplyHandler) => void;
  readonly #done: (synced: boolean) => void;
  #next = 0;

  /** `ask` sends the object to a peer, to be synced. */
  constructor(
    peers: readonly Peer[],
    ask: (peer: Peer, handler: ReplyHandler) => void,
    done: (synced: boolean) => void,
  ) {
    this.#peers = peers;
    this.#ask = ask;
    this.#done = done;
  }

  start(): void {
    const peer = this.#peers[this.#next++];
    if (peer === undefined) this.#done(false);
    else this.#ask(peer, this);
  }

  putReplied(_peer: Peer, status: number): void {
    if (status === 0) this.#done(true);
    else this.start();
  }

  failed(): void {
    this.start();
  }

  getReplied(): void {
    throw new Error('a put was answered as a get');
  }

  forwardReplied(): void {
    throw new Error('a put was answered as a forwarded request');
  }
}
