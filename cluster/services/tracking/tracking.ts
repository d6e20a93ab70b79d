/** Reports the keys written on any node, for `CLIENT TRACKING`. The server layer manages the tracking clients. */

import type { PeerSet } from '../../membership/peers.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { isElement, ownerOf } from '../../ring/address.js';
import type { WrittenRow } from '../../storage/replica/record-writer.js';
import type { Replica } from '../../storage/replica/replica.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import { POLL_MS } from './limits.js';
import { WriteSubscribers } from './write-subscribers.js';
import { decodeWrittenKeys, NOTIFY, POLL } from './written-keys.js';

const NOTHING = Buffer.alloc(0);
const DONE = Buffer.of(0);

export interface WriteListener {
  /**
   * Called by each replica when a key (binary string) is written in any database. Replicas with the same data report
   * the same `version`; 0 means unknown.
   */
  written(name: string, version: number): void;
  /** Called when any key may have changed: databases were flushed or swapped locally, or a peer's updates were lost. */
  allWritten(cause: 'flush' | 'doubt'): void;
}

export class Tracking {
  readonly #subscribers: WriteSubscribers;
  #listener: WriteListener | undefined;
  #subscribed: Promise<unknown> = Promise.resolve();
  #pollTimer: Timer | undefined;

  /**
   * Construct this before any component that reads keys from a peer when its link comes up. The subscription then
   * reaches the peer first, so no write after such a read is missed.
   */
  constructor(
    private readonly timers: Timers,
    private readonly replica: Pick<Replica, 'onKeyWritten'>,
    private readonly peers: PeerSet,
  ) {
    this.#subscribers = new WriteSubscribers(
      timers,
      (node) => {
        const peer = peers.get(node);
        if (peer?.reachable() === true) void queryPeer(peer, QUERY_KIND.written, Buffer.of(NOTIFY));
      },
      () => this.#listen(),
    );
    peers.onAdded((peer) => {
      peer.onReachableChange((reachable) => {
        if (this.#listener === undefined) return;
        if (reachable) void this.#poll(peer);
        else this.#listener.allWritten('doubt');
      });
    });
    peers.onRemoved(() => this.#listener?.allWritten('doubt'));
  }

  /** Resolves once `listener` is subscribed to writes on all reachable nodes. */
  begin(listener: WriteListener): Promise<unknown> {
    if (this.#listener !== undefined) return this.#subscribed;
    this.#listener = listener;
    this.#listen();
    this.#pollTimer = this.timers.every(POLL_MS, () => void this.#pollAll());
    this.#subscribed = this.#pollAll(true);
    return this.#subscribed;
  }

  /** Resolves when the listener was notified of every write that a reachable node had applied before this call. */
  catchUp(): Promise<unknown> {
    return this.#listener === undefined ? Promise.resolve() : this.#pollAll();
  }

  /** Removes the listener and stops polling. */
  end(): void {
    this.#listener = undefined;
    this.#pollTimer?.stop();
    this.#pollTimer = undefined;
    this.#listen();
  }

  /** Whether a client of this node tracks keys. */
  get isActive(): boolean {
    return this.#listener !== undefined;
  }

  /** See `field-deadlines.ts`. */
  fieldExpired(name: string): void {
    this.#listener?.written(name, 0);
  }

  /** Called when databases are flushed or swapped locally. */
  allWritten(): void {
    this.#listener?.allWritten('flush');
    this.#subscribers.allWritten();
  }

  readonly answer: QueryResponder = (from, body, answer) => {
    if (body[0] === POLL) return answer(this.#subscribers.respond(from));
    const peer = this.peers.get(from);
    if (body[0] === NOTIFY && peer !== undefined && this.#listener !== undefined) void this.#poll(peer);
    answer(body[0] === NOTIFY ? DONE : NOTHING);
  };

  stop(): void {
    this.end();
    this.#subscribers.stop();
  }

  #listen(): void {
    const isWanted = this.#listener !== undefined || !this.#subscribers.isEmpty;
    this.replica.onKeyWritten('tracking', isWanted ? this.#written : undefined);
  }

  /** HOT PATH while tracking is active. */
  readonly #written = (row: WrittenRow, isSameVersion: boolean): void => {
    const name = isElement(row) ? ownerOf(row).key : row.key;
    // A client is not notified of a version that it wrote itself. Expiry keeps the version, so report 0 to notify that
    // client too.
    const version = isSameVersion ? 0 : row.fingerprint >>> 0;
    this.#listener?.written(name, version);
    this.#subscribers.written(name, version);
  };

  #pollAll(isInitial = false): Promise<unknown> {
    const reachable = [...this.peers.values()].filter((peer) => peer.reachable());
    return Promise.all(reachable.map((peer) => this.#poll(peer, isInitial)));
  }

  /** A lost response invalidates all keys, except on the initial poll, when earlier writes do not matter. */
  async #poll(peer: Peer, isInitial = false): Promise<void> {
    const answer = await queryPeer(peer, QUERY_KIND.written, Buffer.of(POLL));
    const keys = typeof answer === 'string' ? undefined : decodeWrittenKeys(answer);
    if (keys === undefined) {
      if (!isInitial) this.#listener?.allWritten('doubt');
      return;
    }
    for (const [name, version] of keys) this.#listener?.written(name, version);
  }
}
