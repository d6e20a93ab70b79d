/** Tells the other nodes for which topics this one has subscribers: all when a link comes up, then each change. */

import type { Timers } from '../../ports/timers.js';
import type { Peer } from '../../wire/peer.js';
import { ask, type CallFault } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { TELL_AGAIN_MS, TOLD_BYTES } from './limits.js';
import { encodeTold, type Part } from './message.js';
import type { TopicCount } from './topics.js';

interface Round {
  readonly changes: Map<string, TopicCount>;
  readonly done: (() => void)[];
}

export class Telling {
  /** Who is told of changes, and the telling of all that began it. */
  readonly #told = new Map<Peer, symbol>();
  #next: Round | undefined;
  #isStopped = false;

  /** `process`: another number in each life of this node. `topics` gives all that has subscribers now. */
  constructor(
    private readonly timers: Timers,
    private readonly process: number,
    private readonly topics: () => Iterable<TopicCount>,
  ) {}

  /**
   * Tells the other nodes of changes, together with all others of this turn. `done` is called when each node that can be reached
   * knows of them, at once if there is none.
   */
  change(topics: readonly TopicCount[], done: () => void): void {
    if (this.#told.size === 0 || topics.length === 0) {
      done();
      return;
    }
    let round = this.#next;
    if (round === undefined) {
      round = { changes: new Map(), done: [] };
      this.#next = round;
      this.timers.endOfTurn(() => void this.#tellChanges());
    }
    for (const topic of topics) round.changes.set(`${topic.kind} ${topic.name}`, topic);
    round.done.push(done);
  }

  /** The peer can be reached, and knows nothing yet. */
  async tellAll(peer: Peer): Promise<void> {
    const telling = Symbol();
    this.#told.set(peer, telling);
    const tell = async (part: Part, topics: readonly TopicCount[]): Promise<boolean> => {
      const answer = await this.#tell(peer, part, topics);
      if (this.#told.get(peer) !== telling) return false;
      if (failed(answer)) this.#tellAgain(peer);
      return !failed(answer);
    };
    let part: Part = 'first';
    // Changes can come between two pieces. Each piece has the numbers of its time, so the last word is right.
    for (const topics of inPieces(this.topics())) {
      if (!(await tell(part, topics))) return;
      part = 'further';
    }
    if (part === 'further' || (await tell('first', []))) await tell('last', []);
  }

  /** The link to the peer is lost. */
  forget(peer: Peer): void {
    this.#told.delete(peer);
  }

  stop(): void {
    this.#isStopped = true;
    this.#told.clear();
  }

  async #tellChanges(): Promise<void> {
    const round = this.#next;
    this.#next = undefined;
    if (round === undefined) return;
    const peers = [...this.#told.keys()];
    await Promise.all(peers.map((peer) => this.#tellChangesTo(peer, round.changes.values())));
    for (const done of round.done) done();
  }

  async #tellChangesTo(peer: Peer, changes: Iterable<TopicCount>): Promise<void> {
    const telling = this.#told.get(peer);
    const answers = await Promise.all([...inPieces(changes)].map((topics) => this.#tell(peer, 'change', topics)));
    if (answers.some(failed) && telling !== undefined && this.#told.get(peer) === telling) this.#tellAgain(peer);
  }

  #tell(peer: Peer, part: Part, topics: readonly TopicCount[]): Promise<Buffer | CallFault> {
    return ask(peer, QUERY_KIND.messages, encodeTold({ process: this.process, part, topics }));
  }

  /** Something was not told although the link stands, or may not have been. */
  #tellAgain(peer: Peer): void {
    this.#told.delete(peer);
    this.timers.after(TELL_AGAIN_MS, () => {
      if (!this.#isStopped && peer.reachable() && !this.#told.has(peer)) void this.tellAll(peer);
    });
  }
}

function failed(answer: Buffer | CallFault): boolean {
  return typeof answer === 'string' || answer.length === 0;
}

function* inPieces(topics: Iterable<TopicCount>): Generator<TopicCount[], void> {
  let piece: TopicCount[] = [];
  let bytes = 0;
  for (const topic of topics) {
    piece.push(topic);
    bytes += topic.name.length;
    if (bytes < TOLD_BYTES) continue;
    yield piece;
    piece = [];
    bytes = 0;
  }
  if (piece.length > 0) yield piece;
}
