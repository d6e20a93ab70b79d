/**
 * The texts of scripts, by their SHA-1. A node that does not know one asks the others. They are kept in memory only: as in
 * Redis, clients send a script again when no node knows it.
 *
 * ```
 *   question:  u8 1 | SHA-1, 20 bytes      answer: the text, or nothing
 *              u8 2                        forget all scripts
 * ```
 */

import type { Peer } from '../wire/peer.js';
import { ask } from '../wire/peer-calls.js';
import { type AnswerQuery, QUERY_KIND } from '../wire/queries.js';

const FIND = 1;
const FORGET = 2;
const SHA_BYTES = 20;
/** Beyond this the oldest are forgotten. */
const BYTES_MAX = 64 * 1024 * 1024;
const COUNT_MAX = 100_000;

export class ScriptBook {
  readonly #peers: { values(): Iterable<Peer> };
  /** The text that was used last comes last. */
  readonly #texts = new Map<string, Buffer>();
  #bytes = 0;

  constructor(peers: { values(): Iterable<Peer> }) {
    this.#peers = peers;
  }

  get count(): number {
    return this.#texts.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The text, if this node knows it. `sha`: in lower case. */
  get(sha: string): Buffer | undefined {
    const text = this.#texts.get(sha);
    // The order only matters once texts may have to be dropped.
    if (text === undefined || (this.#bytes < BYTES_MAX / 2 && this.#texts.size < COUNT_MAX / 2)) return text;
    this.#texts.delete(sha);
    this.#texts.set(sha, text);
    return text;
  }

  add(sha: string, text: Buffer): void {
    if (this.get(sha) !== undefined) return;
    this.#texts.set(sha, text);
    this.#bytes += text.length;
    for (const [oldest, { length }] of this.#texts) {
      if (this.#bytes <= BYTES_MAX && this.#texts.size <= COUNT_MAX) break;
      this.#texts.delete(oldest);
      this.#bytes -= length;
    }
  }

  /** The text, if any node that can be reached knows it. Never rejects. */
  async find(sha: string): Promise<Buffer | undefined> {
    const known = this.get(sha);
    if (known !== undefined) return known;
    const question = Buffer.concat([Buffer.of(FIND), Buffer.from(sha, 'hex')]);
    for (const answer of await this.#askAll(question)) {
      if (answer.length === 0) continue;
      this.add(sha, answer);
      return answer;
    }
    return undefined;
  }

  /** Forgets all texts, on all nodes that can be reached. */
  async forget(): Promise<void> {
    this.#clear();
    await this.#askAll(Buffer.of(FORGET));
  }

  readonly answer: AnswerQuery = (_from, body, answer) => {
    if (body[0] === FORGET) this.#clear();
    const isQuestion = body[0] === FIND && body.length === 1 + SHA_BYTES;
    answer((isQuestion && this.get(body.toString('hex', 1))) || Buffer.alloc(0));
  };

  async #askAll(question: Buffer): Promise<Buffer[]> {
    const peers = [...this.#peers.values()].filter((peer) => peer.reachable());
    const answers = await Promise.all(peers.map((peer) => ask(peer, QUERY_KIND.scripts, question)));
    return answers.filter((answer): answer is Buffer => typeof answer !== 'string');
  }

  #clear(): void {
    this.#texts.clear();
    this.#bytes = 0;
  }
}
