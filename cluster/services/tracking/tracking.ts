/** Tells which keys are written, wherever that is. The clients that want to know are the server's. */

import type { PeerSet } from '../../membership/peers.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { isElement, ownerOf } from '../../ring/address.js';
import type { WrittenRow } from '../../storage/replica/record-writer.js';
import type { Replica } from '../../storage/replica/replica.js';
import type { Peer } from '../../wire/peer.js';
import { ask } from '../../wire/peer-calls.js';
import { type AnswerQuery, QUERY_KIND } from '../../wire/queries.js';
import { Askers } from './askers.js';
import { ASK_AGAIN_MS } from './limits.js';
import { ASK_ME, readNews, WHAT_IS_NEW } from './news.js';

const NOTHING = Buffer.alloc(0);
const DONE = Buffer.of(0);

export interface WriteListener {
  /**
   * A key was written, of whatever database: its name, with one character for each byte. Each replica tells. `version`: the
   * same from all that hold the same; 0: not known.
   */
  written(name: string, version: number): void;
  /** Any key may have been: databases were flushed or swapped here, or what another node had to tell is lost. */
  allWritten(cause: 'flush' | 'doubt'): void;
}

export class Tracking {
  readonly #askers: Askers;
  #listener: WriteListener | undefined;
  #heard: Promise<unknown> = Promise.resolve();
  #asksAgain: Timer | undefined;

  /**
   * To be made before all that asks peers for keys when a link comes up: so a peer tells of each write that comes after
   * the first answer of it.
   */
  constructor(
    private readonly timers: Timers,
    private readonly replica: Pick<Replica, 'onKeyWritten'>,
    private readonly peers: PeerSet,
  ) {
    this.#askers = new Askers(
      timers,
      (node) => {
        const peer = peers.get(node);
        if (peer?.reachable() === true) void ask(peer, QUERY_KIND.written, Buffer.of(ASK_ME));
      },
      () => this.#listen(),
    );
    peers.onAdded((peer) => {
      peer.onReachableChange((reachable) => {
        if (this.#listener === undefined) return;
        if (reachable) void this.#ask(peer);
        else this.#listener.allWritten('doubt');
      });
    });
    peers.onRemoved(() => this.#listener?.allWritten('doubt'));
  }

  /** Resolves when `listener` hears of all writes from now on, at any node that can be reached. */
  begin(listener: WriteListener): Promise<unknown> {
    if (this.#listener !== undefined) return this.#heard;
    this.#listener = listener;
    this.#listen();
    this.#asksAgain = this.timers.every(ASK_AGAIN_MS, () => void this.#askAll());
    this.#heard = this.#askAll(true);
    return this.#heard;
  }

  /** Resolves when the listener was notified of every write that a reachable node had applied before this call. */
  catchUp(): Promise<unknown> {
    return this.#listener === undefined ? Promise.resolve() : this.#askAll();
  }

  /** Nobody wants to know any more. */
  end(): void {
    this.#listener = undefined;
    this.#asksAgain?.stop();
    this.#asksAgain = undefined;
    this.#listen();
  }

  /** Databases were flushed or swapped here. */
  allWritten(): void {
    this.#listener?.allWritten('flush');
    this.#askers.allWritten();
  }

  readonly answer: AnswerQuery = (from, body, answer) => {
    if (body[0] === WHAT_IS_NEW) return answer(this.#askers.answer(from));
    const peer = this.peers.get(from);
    if (body[0] === ASK_ME && peer !== undefined && this.#listener !== undefined) void this.#ask(peer);
    answer(body[0] === ASK_ME ? DONE : NOTHING);
  };

  stop(): void {
    this.end();
    this.#askers.stop();
  }

  #listen(): void {
    const isWanted = this.#listener !== undefined || !this.#askers.isEmpty;
    this.replica.onKeyWritten('tracking', isWanted ? this.#written : undefined);
  }

  /** HOT PATH while somebody wants to know. */
  readonly #written = (row: WrittenRow, isSameVersion: boolean): void => {
    const name = isElement(row) ? ownerOf(row).key : row.key;
    // Who has written a key hears nothing of that version, but it hears that the key has expired.
    const version = isSameVersion ? 0 : row.fingerprint >>> 0;
    this.#listener?.written(name, version);
    this.#askers.written(name, version);
  };

  #askAll(isBeginning = false): Promise<unknown> {
    const reachable = [...this.peers.values()].filter((peer) => peer.reachable());
    return Promise.all(reachable.map((peer) => this.#ask(peer, isBeginning)));
  }

  /** What gets lost with an answer may be anything. `isBeginning`: what was written before does not matter. */
  async #ask(peer: Peer, isBeginning = false): Promise<void> {
    const answer = await ask(peer, QUERY_KIND.written, Buffer.of(WHAT_IS_NEW));
    const keys = typeof answer === 'string' ? undefined : readNews(answer);
    if (keys === undefined) {
      if (!isBeginning) this.#listener?.allWritten('doubt');
      return;
    }
    for (const [name, version] of keys) this.#listener?.written(name, version);
  }
}
