/**
 * Script sources by SHA-1. A node fetches unknown scripts from its peers. Scripts are kept only in memory: as in Redis,
 * the client resends a script that no node has.
 *
 * ```
 *   request:  u8 1 | SHA-1, 20 bytes      response: the source, or empty
 *             u8 2                        flush all scripts
 * ```
 */

import type { Peer } from '../wire/peer.js';
import { isLinked, queryPeer } from '../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';

const FIND = 1;
const FLUSH = 2;
const SHA_BYTES = 20;
/** Beyond these limits, the least recently used scripts are evicted. */
const BYTES_MAX = 64 * 1024 * 1024;
const COUNT_MAX = 100_000;

export class ScriptRegistry {
  /** Number of scripts evicted because of the limits. */
  evicted = 0;
  /** Called after a flush through any node. */
  onFlush: (() => void) | undefined;
  readonly #peers: { values(): Iterable<Peer> };
  /** In LRU order, most recently used last. */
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

  /** Returns the script if this node has it. `sha` must be in lower case. */
  get(sha: string): Buffer | undefined {
    const text = this.#texts.get(sha);
    // Skip the LRU update while the registry is far from its limits.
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
      this.evicted++;
    }
  }

  /** Returns the script if any reachable node has it. Never rejects. */
  async find(sha: string): Promise<Buffer | undefined> {
    const known = this.get(sha);
    if (known !== undefined) return known;
    const request = Buffer.concat([Buffer.of(FIND), Buffer.from(sha, 'hex')]);
    for (const answer of await this.#queryAll(request)) {
      if (answer.length === 0) continue;
      this.add(sha, answer);
      return answer;
    }
    return undefined;
  }

  /** Removes all scripts from all reachable nodes. */
  async flush(): Promise<void> {
    this.#clear();
    await this.#queryAll(Buffer.of(FLUSH));
  }

  readonly answer: QueryResponder = (_from, body, answer) => {
    if (body[0] === FLUSH) this.#clear();
    const isLookup = body[0] === FIND && body.length === 1 + SHA_BYTES;
    answer((isLookup && this.get(body.toString('hex', 1))) || Buffer.alloc(0));
  };

  async #queryAll(request: Buffer): Promise<Buffer[]> {
    const peers = [...this.#peers.values()].filter(isLinked);
    const answers = await Promise.all(peers.map((peer) => queryPeer(peer, QUERY_KIND.scripts, request)));
    return answers.filter((answer): answer is Buffer => typeof answer !== 'string');
  }

  #clear(): void {
    this.#texts.clear();
    this.#bytes = 0;
    this.onFlush?.();
  }
}
