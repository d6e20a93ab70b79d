/**
 * Questions for all nodes, over the links between them. The body of `QUERY_KIND.insight` is the JSON `[name, request]`, and its answer
 * the JSON `[answer]`. A node that does not know the kind or the name answers nothing.
 */

import type { ClusterNode } from '../../../cluster/node.js';
import type { Log } from '../../../cluster/ports/log.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { Peer } from '../../../cluster/wire/peer.js';
import { ask } from '../../../cluster/wire/peer-calls.js';
import { QUERY_KIND } from '../../../cluster/wire/queries.js';

/** How long a node has for its answer. */
const ANSWER_MS = 1500;
/** Well below the shortest limit of a frame. */
const ANSWER_BYTES_MAX = 8 * 2 ** 20;
const NOTHING = Buffer.alloc(0);

export interface AllAnswers<Answer> {
  /** By the ids of the nodes, this one first. */
  readonly answers: ReadonlyMap<NodeId, Answer>;
  /** The nodes without an answer. */
  readonly silent: readonly NodeId[];
  /** Those among them that are there, and do not know the question. */
  readonly older: readonly NodeId[];
}

/** Asks all nodes the same question. Nodes trust each other: a request or an answer is what its name says. */
export class AllNodes {
  readonly #answerers = new Map<string, (request: never) => unknown>();

  constructor(
    private readonly node: Pick<ClusterNode, 'queries' | 'peers' | 'membership'>,
    private readonly timers: Timers,
    private readonly log: Log,
  ) {
    node.queries.on(QUERY_KIND.insight, (_from, body, reply) => void this.#answerPeer(body.toString()).then(reply));
  }

  /** From now on this node answers the question `name`. Requests and answers are what JSON can hold. */
  answer<Request>(name: string, answerer: (request: Request) => unknown): void {
    this.#answerers.set(name, answerer);
  }

  /** Asks this node and all others. Rejects only if this node's own answer does. */
  async ask<Answer>(name: string, request: unknown = null): Promise<AllAnswers<Answer>> {
    const body = Buffer.from(JSON.stringify([name, request]));
    const peers = [...this.node.peers.values()];
    const asked = Promise.all(peers.map((peer) => this.#askPeer(peer, body)));
    const answers = new Map([[this.node.membership.self.id, (await this.#own(name, request)) as Answer]]);
    const replies = await asked;
    const older: NodeId[] = [];
    for (const [at, { id }] of peers.entries()) {
      const reply = replies[at];
      if (reply?.length === 0) older.push(id);
      else if (reply !== undefined) answers.set(id, ...(JSON.parse(reply.toString()) as [Answer]));
    }
    return { answers, silent: peers.map(({ id }) => id).filter((id) => !answers.has(id)), older };
  }

  #own(name: string, request: unknown): unknown {
    return this.#answerers.get(name)?.(request as never);
  }

  #askPeer(peer: Peer, body: Buffer): Promise<Buffer | undefined> {
    return new Promise((resolve) => {
      const late = this.timers.after(ANSWER_MS, () => resolve(undefined));
      void ask(peer, QUERY_KIND.insight, body).then((reply) => {
        late.stop();
        resolve(typeof reply === 'string' ? undefined : reply);
      });
    });
  }

  async #answerPeer(question: string): Promise<Buffer> {
    try {
      const [name, request] = JSON.parse(question) as [string, unknown];
      if (!this.#answerers.has(name)) return NOTHING;
      const reply = Buffer.from(JSON.stringify([await this.#own(name, request)]));
      return reply.length > ANSWER_BYTES_MAX ? NOTHING : reply;
    } catch (error) {
      this.log.debug({ reason: String(error) }, 'a question of another node could not be answered');
      return NOTHING;
    }
  }
}
