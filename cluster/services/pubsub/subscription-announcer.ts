/** Announces this node's subscriptions to its peers: a full snapshot when a link comes up, then each change. */

import type { Timers } from '../../ports/timers.js';
import type { Peer } from '../../wire/peer.js';
import { type CallError, queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { RETRY_MS, UPDATE_CHUNK_BYTES } from './limits.js';
import { encodeUpdate, type Part } from './message.js';
import type { TopicCount } from './topics.js';

interface Round {
  readonly changes: Map<string, TopicCount>;
  readonly done: (() => void)[];
}

export class SubscriptionAnnouncer {
  /** Peers that receive changes, each with a token that identifies its latest snapshot. */
  readonly #peers = new Map<Peer, symbol>();
  #next: Round | undefined;
  #isStopped = false;

  /**
   * `process` identifies this node's incarnation. `topics` returns the topics that currently have subscribers. Every
   * update carries the current `epoch`.
   */
  constructor(
    private readonly timers: Timers,
    private readonly process: number,
    private readonly topics: () => Iterable<TopicCount>,
    private readonly epoch: () => number,
  ) {}

  /**
   * Sends changes to the peers, batched per tick. Calls `done` once every reachable peer has them, or immediately if
   * there are no peers.
   */
  change(topics: readonly TopicCount[], done: () => void): void {
    if (topics.length === 0) done();
    else this.#enqueue(topics, done);
  }

  /** Like `change`, for a new epoch. */
  announceEpoch(done: () => void): void {
    this.#enqueue([], done);
  }

  #enqueue(topics: readonly TopicCount[], done: () => void): void {
    if (this.#peers.size === 0) {
      done();
      return;
    }
    let round = this.#next;
    if (round === undefined) {
      round = { changes: new Map(), done: [] };
      this.#next = round;
      this.timers.endOfTick(() => void this.#sendChanges());
    }
    for (const topic of topics) round.changes.set(`${topic.kind} ${topic.name}`, topic);
    round.done.push(done);
  }

  /** Sends all subscriptions to a newly reachable peer. */
  async sendSnapshot(peer: Peer): Promise<void> {
    const token = Symbol();
    this.#peers.set(peer, token);
    const send = async (part: Part, topics: readonly TopicCount[]): Promise<boolean> => {
      const response = await this.#send(peer, part, topics);
      if (this.#peers.get(peer) !== token) return false;
      if (failed(response)) this.#scheduleResync(peer);
      return !failed(response);
    };
    let part: Part = 'first';
    // Changes may interleave with chunks. Each chunk carries the counts at its send time, so the latest message is
    // always correct.
    for (const topics of inChunks(this.topics())) {
      if (!(await send(part, topics))) return;
      part = 'further';
    }
    if (part === 'further' || (await send('first', []))) await send('last', []);
  }

  /** Called when the link to the peer is lost. */
  removePeer(peer: Peer): void {
    this.#peers.delete(peer);
  }

  stop(): void {
    this.#isStopped = true;
    this.#peers.clear();
  }

  async #sendChanges(): Promise<void> {
    const round = this.#next;
    this.#next = undefined;
    if (round === undefined) return;
    const peers = [...this.#peers.keys()];
    await Promise.all(peers.map((peer) => this.#sendChangesTo(peer, round.changes.values())));
    for (const done of round.done) done();
  }

  async #sendChangesTo(peer: Peer, changes: Iterable<TopicCount>): Promise<void> {
    const token = this.#peers.get(peer);
    const [first = [], ...others] = inChunks(changes);
    const responses = await Promise.all([first, ...others].map((topics) => this.#send(peer, 'change', topics)));
    if (responses.some(failed) && token !== undefined && this.#peers.get(peer) === token) this.#scheduleResync(peer);
  }

  #send(peer: Peer, part: Part, topics: readonly TopicCount[]): Promise<Buffer | CallError> {
    return queryPeer(
      peer,
      QUERY_KIND.messages,
      encodeUpdate({ epoch: this.epoch(), process: this.process, part, topics }),
    );
  }

  /** Resends the snapshot after a delay, because an update may have been lost while the link stayed up. */
  #scheduleResync(peer: Peer): void {
    this.#peers.delete(peer);
    this.timers.after(RETRY_MS, () => {
      if (!this.#isStopped && peer.reachable() && !this.#peers.has(peer)) void this.sendSnapshot(peer);
    });
  }
}

function failed(response: Buffer | CallError): boolean {
  return typeof response === 'string' || response.length === 0;
}

function* inChunks(topics: Iterable<TopicCount>): Generator<TopicCount[], void> {
  let chunk: TopicCount[] = [];
  let bytes = 0;
  for (const topic of topics) {
    chunk.push(topic);
    bytes += topic.name.length;
    if (bytes < UPDATE_CHUNK_BYTES) continue;
    yield chunk;
    chunk = [];
    bytes = 0;
  }
  if (chunk.length > 0) yield chunk;
}
